/** Keeps a client in one history, and decides when another one has replaced it. */
import { isLaterRestore } from './history.js';

/** The part of one connection. */
export interface HistoryCheck {
  /** A node refuses all requests unless it has this history. Null: any. */
  readonly expected: string | null;
  /** The node has reported its history. An error ends the connection. */
  readonly onReported: (history: string) => void;
}

/** The limit of each set. */
const maxKept = 256;

/**
 * The client follows the first history that a node reports. It leaves that only for a later restore
 * or recovery of the same cluster, or when each address that had it reports another one. It never
 * returns, so a list of addresses with two histories can't make it alternate.
 */
export class FollowedHistory {
  current: string | null = null;
  /** How often another history has replaced the current one. */
  replacements = 0;
  private readonly addresses = new Set<string>();
  private readonly left = new Set<string>();

  /** `onReplaced` must drop all that the client has from the former history. */
  constructor(private readonly onReplaced?: () => void) {}

  /** For a new connection. `mayReplace`: whether its report may end the current history. */
  check(address: string, mayReplace = (): boolean => true): HistoryCheck {
    const expected = this.current;
    const onReported = (history: string): void => {
      if (this.accepts(address, history, expected !== null && mayReplace())) return;
      // The node can't refuse a connection that was opened before the client had a history.
      if (expected === null) throw new Error('it has another history than the other nodes');
    };
    return { expected, onReported };
  }

  /** Takes the report of a node, and returns whether the client follows that history now. */
  accepts(address: string, history: string, mayReplace = true): boolean {
    const current = (this.current ??= history);
    if (history !== current) {
      this.addresses.delete(address);
      const isReplaced = this.addresses.size === 0 || isLaterRestore(history, current);
      if (!mayReplace || !isReplaced || this.left.has(history)) return false;
      keep(this.left, current);
      this.addresses.clear();
      this.current = history;
      this.replacements += 1;
      this.onReplaced?.();
    }
    keep(this.addresses, address);
    return true;
  }
}

function keep(set: Set<string>, text: string): void {
  const [oldest = ''] = set.add(text);
  if (set.size > maxKept) set.delete(oldest);
}
