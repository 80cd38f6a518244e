/** A feature is on in every other period of the clock, so that all nodes switch together. */

/** As long as a node collects turns before it writes them. */
export const periodMs = 200;

export const periodAt = (ms: number): number => Math.floor(ms / periodMs);

export const isEnabledPeriod = (period: number): boolean => period % 2 === 1;
