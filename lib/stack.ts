/** Needs 100 to 200 kB, a tenth to a fifth of the stack of Node, and takes some microseconds. */
const reservedCalls = 2500;

/**
 * Whether the call stack has room for a turn of a node and for its subscribers. RxJS loses an error
 * if the stack overflows again while it delivers that error.
 */
export function hasStackRoom(): boolean {
  try {
    return descend(reservedCalls) > 0;
  } catch {
    return false;
  }
}

function descend(calls: number): number {
  return calls === 0 ? 0 : 1 + descend(calls - 1);
}
