/**
 * Tells the reducers of this package whether the log is upgraded at the current command. It is no
 * argument, because programs call these reducers from their own.
 */
interface Upgrade {
  readonly isDone: boolean;
  isWanted: boolean;
}

let current: Upgrade | null = null;

export function withUpgrade<T>(upgrade: Upgrade, reduce: () => T): T {
  current = upgrade;
  try {
    return reduce();
  } finally {
    current = null;
  }
}

/**
 * Asks the leader to upgrade the log, and returns whether it has. Until then the reducer must do
 * exactly what that of release 0.2 does. True outside of a node: observers get only the
 * commands that a node has accepted.
 */
export function claimUpgrade(): boolean {
  if (current === null) return true;
  current.isWanted = true;
  return current.isDone;
}
