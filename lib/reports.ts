/**
 * What `raft` adds to the actions of its node. Adapters and selectors get the state of the node
 * only as this data, so they also work with copies of the actions.
 */
import type { Action, CoreStart, LogReport, StatusReport, StorageAction } from './action.js';
import { isMember } from './cluster-config.js';
import type { RaftConfig, StoreLink } from './config.js';
import { isLeaderAlive } from './election.js';
import { emptyEntries, lastPosition } from './entries.js';
import { isJoining } from './own-data.js';
import type { Term } from './position.js';
import { origin } from './position.js';
import type { RaftStatus } from './raft-status.js';
import { isSameStatus } from './raft-status.js';
import { isDiskHung } from './stall.js';
import type { State } from './state.js';

export class Reports<C, S> {
  /** Undefined unless the state machine sends `termApplied`. */
  appliedTerm: Term | undefined;
  private readonly startedFrom: CoreStart;
  /** That of the last `logReported`. Undefined before the first one. */
  private triedAfter: Term | null | undefined;
  private last: StatusReport | undefined;

  constructor(
    private readonly state: State<C, S>,
    { entries, snapshot }: RaftConfig<C, S>,
    private readonly store: StoreLink | undefined,
  ) {
    const last = entries ? lastPosition(entries) : (snapshot?.position ?? origin);
    this.startedFrom = {
      currentTerm: state.currentTerm,
      votedFor: state.votedFor,
      entries: emptyEntries(last),
      ...(store && last.index > 0 && { source: store.source }),
    };
  }

  withStart(write: StorageAction<C, S>): StorageAction<C, S> {
    return write.sequence === 1 ? { ...write, startedFrom: this.startedFrom } : write;
  }

  /** The report that must precede the actions of a turn, if any. */
  logBefore(actions: readonly Action<C, S>[]): LogReport<C> | null {
    const isDue =
      this.triedAfter !== (this.state.tried.after ?? null) || actions.some(needsLogReport);
    return isDue ? this.logReport() : null;
  }

  private logReport(): LogReport<C> {
    const { role, currentTerm, log, tried, limits } = this.state;
    const triedAfter = tried.after ?? null;
    const isFirst = this.triedAfter === undefined;
    this.triedAfter = triedAfter;
    const { base, lastIndex } = log;
    let index = lastIndex;
    while (index > base.index && log.slice(index - 1, index).commands?.[0] === undefined) index--;
    return {
      type: 'logReported',
      role,
      currentTerm,
      lastIndex,
      lastCommandIndex: index,
      triedAfter,
      ...(isFirst && {
        start: {
          entries: triedAfter === null ? null : log.slice(base.index, lastIndex),
          uncommittedEntries: limits.uncommittedEntries,
          store: this.store?.number ?? null,
        },
      }),
    };
  }

  changedStatus(): StatusReport | null {
    const { state, last } = this;
    const status = statusOf(state);
    const isActiveLeader =
      state.role === 'leader' &&
      state.priority !== 0 &&
      (this.appliedTerm ?? state.log.termAt(state.appliedIndex)) === state.currentTerm;
    if (last?.isActiveLeader === isActiveLeader && isSameStatus(last.status, status)) return null;
    return (this.last = { type: 'statusChanged', status, isActiveLeader });
  }
}

/** A state machine can follow the end of the log only through its own accepted proposals. */
function needsLogReport({ type }: Action): boolean {
  return type === 'roleChanged' || type === 'configChanged' || type === 'rejected';
}

function statusOf<C, S>(state: State<C, S>): RaftStatus {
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
