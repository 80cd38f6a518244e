/** The clock for the history and the logs of a campaign. */

const origin = process.hrtime.bigint();

/** Nanoseconds since the start, by the monotonic clock of the system. */
export function now(): number {
  return Number(process.hrtime.bigint() - origin);
}

/** The same in seconds, as text. */
export function stamp(): string {
  return (now() / 1e9).toFixed(6);
}
