/**
 * What `raft` adds to the actions of its node. Adapters and selectors get the state of the node
 * only as this data, so they also work with copies of the actions.
 */
import type { Action, CoreStart, LogReport, StatusReport, StorageAction } from './action.js';
import type { RaftConfig, StoreLink } from './config.js';
import { emptyEntries, lastPosition } from './entries.js';
import type { Term } from './position.js';
import { origin } from './position.js';
import type { State } from './state.js';
import { isSameStatus, statusOf } from './status.js';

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
      this.triedAfter === undefined ||
      (this.appliedTerm !== undefined &&
        (this.triedAfter !== (this.state.tried.after ?? null) || actions.some(needsLogReport)));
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
