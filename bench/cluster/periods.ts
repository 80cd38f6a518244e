/** A feature is on in every second period of the clock, so that all nodes switch together. */

/** As long as a node collects turns before it writes them. */
export const periodMs = 200;

export const periodAt = (ms: number): number => Math.floor(ms / periodMs);

export const isOnIn = (period: number): boolean => period % 2 === 1;
