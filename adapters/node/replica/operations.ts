/** What the program of a replica does as its operator. A page of a room lacks this file. */
import { validateNodeId } from '../../../lib/internal.js';
import type { LogIndex, LogPosition, NodeId } from '../../../lib/index.js';
import { promiseOf } from '../../clock/internal.js';
import { packBackup } from '../../codec/internal.js';
import { CommandFailed, errorMessage, NotApplied, NotLeader, RequestError } from '../../errors.js';
import type { NodeAnswer, SnapshotUpdate } from './protocol.js';
import type { ReplicaNode } from './replica-node.js';
import { inNewHistory } from './state/new-history.js';

/** Plain data, which survives `structuredClone` and `v8.serialize`, but not JSON. */
export interface ReplicaBackup {
  /** The backup has all log entries up to this index. */
  readonly position: LogPosition;
  readonly data: Uint8Array;
}

export interface NodeOperations {
  /**
   * Takes a snapshot on this node, which needs no leader, and so shortens its log. Resolves with
   * the index of the snapshot's last entry when the store has it. Rejects with a RequestError, such
   * as a NotApplied if the state can't be saved; a retry is always safe.
   */
  readonly takeSnapshot: () => Promise<LogIndex>;
  /**
   * Makes the voter `to` the leader, from any node, and resolves with the leader. Commands wait
   * meanwhile. Without `to`, this node gives up its leadership to the most suitable voter, as it
   * does at `stop()`; a follower then changes nothing. A voter with a higher `priority` takes the
   * leadership back.
   *
   * Rejects with a ChangeRefused: 'unknownNode' if `to` is no member, and 'notTransferred' if it is
   * no voter, may not lead, or has not taken over in time. Without a leader it rejects with a
   * RequestError. A retry is always safe.
   */
  readonly transferLeadership: (to?: NodeId | null) => Promise<NodeId>;
  /**
   * A backup from any node, while commands go on. It has each command that was acknowledged before
   * the call: the state, the active `version`, and the results that a repeated `requestId` gets.
   * `seedStore` of `rxraft/storage` makes a new cluster from it, of `replica` or `customReplica`.
   * The backup is in memory as a whole. Rejects as `read` does, and with a NotApplied if the state
   * can't be saved. `data` is bytes, so save the backup with `serialize` of node:v8, not as JSON.
   */
  readonly backup: () => Promise<ReplicaBackup>;
}

export function operationsOf(node: ReplicaNode): NodeOperations {
  return {
    takeSnapshot: () => takeSnapshot(node),
    transferLeadership: (to = null) => (to === null ? stepDown(node) : transfer(node, to)),
    backup: () => backUp(node),
  };
}

async function takeSnapshot({ client }: ReplicaNode): Promise<LogIndex> {
  await promiseOf<null>((receiver) => client.readStale(receiver));
  try {
    const answer = await promiseOf<NodeAnswer>((each) => client.ask({ type: 'snapshot' }, each));
    return (answer as Extract<NodeAnswer, { type: 'snapshotTaken' }>).index;
  } catch (error) {
    // The protocol has one reason for a failed command and a failed snapshot.
    throw error instanceof CommandFailed ? new NotApplied(errorMessage(error.cause)) : error;
  }
}

async function transfer({ client }: ReplicaNode, to: NodeId): Promise<NodeId> {
  const fault = validateNodeId(to);
  if (fault !== null) throw new NotApplied(fault);
  await client.change({ type: 'transfer', to });
  return to;
}

async function stepDown({ client, tracker }: ReplicaNode): Promise<NodeId> {
  await client.change({ type: 'transfer', to: null }).catch((error: unknown) => {
    if (!(error instanceof NotLeader)) throw error;
  });
  const leader = tracker.leader$.value;
  if (leader === null || leader === tracker.current.id) throw new NotLeader(null);
  return leader;
}

/** Collects what `rxraft backup` would receive. */
async function backUp(node: ReplicaNode): Promise<ReplicaBackup> {
  const updates = node.watch({ type: 'backup' }, new AbortController().signal);
  const pieces: Uint8Array[] = [];
  let index = 0;
  try {
    for await (const update of updates as AsyncIterable<SnapshotUpdate>) {
      pieces.push(update.piece);
      index = update.index;
    }
  } catch (cause) {
    if (cause instanceof RequestError) throw cause;
    throw new NotApplied(`the state can't be saved: ${errorMessage(cause)}`, { cause });
  }
  const { term } = node.tracker.current;
  // All new voters need the same identity, so it is chosen here, not by each call of `seedStore`.
  return { position: { term, index }, data: await packBackup(inNewHistory(pieces, term + 1)) };
}
