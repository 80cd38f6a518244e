/** Recording is on in every second period of the clock. */

/** As long as a node collects turns before it writes them. */
export const periodMs = 200;

export const periodAt = (ms: number): number => Math.floor(ms / periodMs);

export const isRecorded = (period: number): boolean => period % 2 === 1;
