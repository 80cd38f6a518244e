/** A feature is on in every other period of the clock, so that all nodes switch together. */

/** Equals the flush interval of a recording. */
export const periodMs = 200;

export const periodAt = (ms: number): number => Math.floor(ms / periodMs);

export const isEnabledPeriod = (period: number): boolean => period % 2 === 1;
