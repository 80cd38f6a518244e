/** The stream of changes that a node sends to one client: an observer, or a watch of keys. */
import type { LogIndex } from '../../../../lib/index.js';
import { Overloaded } from '../../../errors.js';
import type { RecentCommands } from '../recent-commands.js';

export interface ChangeSource {
  readonly recent: RecentCommands;
  readonly appliedIndex: LogIndex;
  readonly hasLeader: boolean;
  /** Resolves when the node has applied all that is committed now. Default: at once. */
  confirm?(): Promise<unknown>;
}

/** Makes the updates of a stream. `after`: the client has all changes up to this index. */
export interface ChangeEncoding<Update> {
  /** Whether the position of the client is beyond the log, and so of another history. */
  isAhead?(): boolean;
  first(after: LogIndex): Update | null;
  /** The state, and the backlog of changes meanwhile. Returns its index. Null: it is loading. */
  current(): AsyncGenerator<Update, LogIndex> | null;
  /** The next changes, up to `index`. No `update`: the client wants none of them. */
  changes(after: LogIndex): { readonly index: LogIndex; readonly update: Update | null } | null;
  /** Says that nothing has changed. */
  idle(after: LogIndex): Update | null;
}

/** A stream outlasts an election of this length. */
const maxLeaderlessMs = 1500;
const leaderCheckMs = 500;

/**
 * Yields the changes after an index, or the current state if the node no longer has them; -1 asks
 * for the state. Each update is made when it is taken, so a slow client needs no queue. Before the
 * first update and each idle one, the node confirms that it is up to date.
 *
 * Throws if the node is cut off, removed or stuck: the client should ask another one. Ends when the
 * signal aborts or the node stops.
 */
export async function* streamChanges<Update>(
  node: ChangeSource,
  encoding: ChangeEncoding<Update>,
  start: LogIndex,
  signal: AbortSignal,
  idleMs = 5000,
): AsyncGenerator<Update> {
  const wait = waiting(node, signal);
  if (!(await confirmStart(node, wait))) return;
  let after = encoding.isAhead?.() ? -1 : start;
  const first = encoding.first(after);
  if (first !== null) yield first;
  let sentAt = performance.now();
  while (!signal.aborted) {
    const isBehind = after < node.recent.startIndex;
    const current = isBehind ? encoding.current() : null;
    const next = isBehind ? null : encoding.changes(after);
    const remainingMs = sentAt + idleMs - performance.now();
    after = next?.index ?? after;
    if (current !== null) {
      after = yield* current;
    } else if (next !== null && next.update !== null) {
      yield next.update;
    } else if (remainingMs <= 0) {
      const outcome = await confirm(node, wait);
      if (outcome === 'ended') return;
      const idle = outcome === 'confirmed' ? encoding.idle(after) : null;
      if (idle !== null) yield idle;
    } else {
      if (next === null && !(await wait(remainingMs))) return;
      continue;
    }
    sentAt = performance.now();
  }
}

/** Waits for the next change, or less. False: the stream has ended. Rejects without a leader. */
type Wait = (withinMs: number) => Promise<boolean>;

function waiting(node: ChangeSource, signal: AbortSignal): Wait {
  let leaderlessSince: number | null = null;
  return async (withinMs) => {
    const now = performance.now();
    leaderlessSince = node.hasLeader ? null : (leaderlessSince ?? now);
    if (leaderlessSince !== null && now - leaderlessSince >= maxLeaderlessMs) {
      throw new Error('this node knows no leader: it is cut off from a majority, or removed');
    }
    return (await node.recent.next(signal, Math.min(withinMs, leaderCheckMs))) !== 'ended';
  };
}

/** False: the stream has ended. */
async function confirmStart(node: ChangeSource, wait: Wait): Promise<boolean> {
  for (;;) {
    const outcome = await confirm(node, wait);
    if (outcome !== 'overloaded') return outcome === 'confirmed';
    if (!(await wait(Infinity))) return false;
  }
}

/** `overloaded` does not end a stream: clients that reconnect would add to the load. */
type Confirmation = 'confirmed' | 'overloaded' | 'ended';

async function confirm(node: ChangeSource, wait: Wait): Promise<Confirmation> {
  while (!node.hasLeader) if (!(await wait(Infinity))) return 'ended';
  const confirmed = node.confirm?.().then(
    () => 'confirmed' as const,
    (error: unknown) => {
      if (error instanceof Overloaded) return 'overloaded' as const;
      throw error;
    },
  );
  if (confirmed === undefined) return 'confirmed';
  for (;;) {
    const outcome = await Promise.race([confirmed, wait(Infinity)]);
    if (outcome !== true) return outcome === false ? 'ended' : outcome;
  }
}
