/** The status of a node, for health checks and metrics. */
import type { MonoTypeOperatorFunction, OperatorFunction } from 'rxjs';
import { defer, distinctUntilChanged, map, pipe, tap } from 'rxjs';
import type { Action, Role } from './action.js';
import type { ClusterConfig } from './cluster-config.js';
import { isMember } from './cluster-config.js';
import { isLeaderAlive } from './election.js';
import { isJoining } from './own-data.js';
import type { LogIndex, NodeId, Term } from './position.js';
import { ofType } from './selectors.js';
import { isDiskHung } from './stall.js';
import type { State } from './state.js';

/** What a node knows about itself and its cluster. */
export interface RaftStatus {
  readonly role: Role;
  readonly term: Term;
  /** Null while the node knows no leader, or its leader has been silent for an election timeout. */
  readonly leaderId: NodeId | null;
  readonly commitIndex: LogIndex;
  /** The index of the last entry in this node's log, committed or not. */
  readonly lastIndex: LogIndex;
  /** The latest configuration in the log, committed or not (§6). */
  readonly config: ClusterConfig;
  /** False before the node is added to a cluster, and once it has learned of its removal. */
  readonly isMember: boolean;
  /**
   * The node is a member with a leader, its disk works, and it is not still getting its first data.
   * A voter that has rejoined is ready when it votes again. Use it for a load balancer, and before
   * you restart the next node.
   */
  readonly isReady: boolean;
  /** 1, or 2, 4 or 8 while slow links or disks make the node wait that many times as long. */
  readonly patience: number;
  /** The other members. The list is empty unless this node leads. */
  readonly peers: readonly PeerStatus[];
}

/** What a leader knows about another member. */
export interface PeerStatus {
  readonly id: NodeId;
  /**
   * The peer has the log up to this index on its disk, so it lags by `lastIndex - matchIndex`
   * entries. It is 0 until the peer has answered this leader.
   */
  readonly matchIndex: LogIndex;
  /** The whole heartbeat intervals that have passed since its last answer. */
  readonly silentHeartbeats: number;
}

/**
 * Emits the status of the node whenever it has changed. An idle cluster whose members answer emits
 * nothing. The node reports its status after each turn with actions, so a change without one,
 * such as the answer of a slower follower, shows with the next heartbeat. A node that has ended, or
 * whose timeouts `withoutCandidacy` holds back, has no actions, so its last status stays.
 * On `action$` of a replica it agrees with `status$`: the node is not ready while it loads its
 * state, and it ends as a follower without a leader.
 *
 *     -(F)--C----L--h--h--h--h-      F, C, L roleChanged, h a heartbeat, which c does not answer
 *     selectStatus()
 *     -f----c----l-----1--2--3-      1, 2, 3: silentHeartbeats of c
 *
 * It errors with a TypeError if it misses `roleChanged` or `statusChanged`. So use `shareNode()`
 * instead of `share()` if you subscribe later.
 *
 * @example
 * ```ts
 * import { distinctUntilChanged, map, type Observable } from 'rxjs';
 * import { selectStatus, type Action } from 'rxraft';
 *
 * declare const action$: Observable<Action>; // loop(core, adapters).pipe(shareNode())
 *
 * export const isReady$ = action$.pipe(
 *   selectStatus(),
 *   map(({ isReady }) => isReady),
 *   distinctUntilChanged(),
 * );
 * ```
 */
export function selectStatus(): OperatorFunction<Action, RaftStatus> {
  return pipe(
    requireStatus('selectStatus'),
    ofType<Action, 'statusChanged'>('statusChanged'),
    map(({ status }) => status),
    distinctUntilChanged(isSameStatus),
  );
}

/** Errors instead of waiting for a status that an idle node never reports again. */
export function requireStatus(name: string): MonoTypeOperatorFunction<Action> {
  return (action$) =>
    defer(() => {
      let hasStatus = false;
      let roles = 0;
      let timers = 0;
      return action$.pipe(
        tap(({ type }) => {
          hasStatus ||= type === 'statusChanged';
          if (type === 'roleChanged') roles += 1;
          else if (type === 'setElectionTimeout') timers += 1;
          else return;
          // The first turn of a node has one role, one timer and its status, in this order.
          if (roles > 0 && (hasStatus || (roles === 1 && timers <= 1))) return;
          throw new TypeError(
            `${name} needs the actions roleChanged and statusChanged: share the loop with ` +
              'shareNode() instead of share(), and pass it without an operator that filters them',
          );
        }),
      );
    });
}

export function statusOf<C, S>(state: State<C, S>): RaftStatus {
  const { role, log } = state;
  return {
    role,
    term: state.currentTerm,
    // A node that starts no election, such as a learner, never clears its `leaderId`.
    leaderId: isLeaderAlive(state) ? state.leaderId : null,
    commitIndex: state.commitIndex,
    lastIndex: log.lastIndex,
    config: log.latestConfig,
    isMember: isStillMember(state),
    isReady: isReady(state),
    patience: state.patience.factor,
    peers: (role === 'leader' ? state.peers : []).map(({ id, match, unanswered }) => ({
      id,
      matchIndex: match,
      // The answer to the latest heartbeat may still be on its way.
      silentHeartbeats: Math.max(unanswered - 1, 0),
    })),
  };
}

function isStillMember<C, S>({ removedAt, log, id }: State<C, S>): boolean {
  return removedAt === null && isMember(log.latestConfig, id);
}

/** See `RaftStatus`. */
export function isReady<C, S>(state: State<C, S>): boolean {
  const { id, log, commitIndex, lostPosition } = state;
  if (!isStillMember(state) || !isLeaderAlive(state) || isDiskHung(state)) return false;
  if (isJoining(state) || commitIndex < lostPosition.index) return false;
  // In a joint consensus, the cluster still needs a majority without a new voter.
  return !state.own.rejoins || (state.isVoter && log.configAt(commitIndex).voters.includes(id));
}

export function isSameStatus(a: RaftStatus, b: RaftStatus): boolean {
  return (
    a.commitIndex === b.commitIndex &&
    a.lastIndex === b.lastIndex &&
    a.role === b.role &&
    a.term === b.term &&
    a.leaderId === b.leaderId &&
    a.isMember === b.isMember &&
    a.isReady === b.isReady &&
    a.patience === b.patience &&
    // A snapshot or a restart brings an equal configuration as another object.
    (a.config === b.config || JSON.stringify(a.config) === JSON.stringify(b.config)) &&
    a.peers.every((peer, at) => isSamePeer(peer, b.peers[at]))
  );
}

function isSamePeer(a: PeerStatus, b: PeerStatus | undefined): boolean {
  return (
    a.id === b?.id && a.matchIndex === b.matchIndex && a.silentHeartbeats === b.silentHeartbeats
  );
}
