/** The limits of the request ids that replicas keep: see `DispatchOptions`. */
export const limits = { commands: 10_000, bytes: 16 << 20 };

/** Lower limits, because `bytes` does not count whole results, nor commands that threw. */
const lowerLimits = { commands: 9000, bytes: 13 << 20 };

function isPast(limits, before, now) {
  return now.version - before.version >= limits.commands || now.bytes - before.bytes > limits.bytes;
}

/** Whether the id of a command that was applied at `before` or later may have been removed. */
export function mayBeRemoved(before, now) {
  return isPast(lowerLimits, before, now);
}

/** Whether the id of a command that was applied at `before` is kept only for its age. */
export function isPastLimits(before, now) {
  return isPast(limits, before, now);
}
