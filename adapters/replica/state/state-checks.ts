/**
 * Finds nodes whose state differs from that of the others, although all have applied the same log:
 * the reducer is not deterministic, or a node ran another program.
 *
 * The leader logs a check from time to time. Each node computes the checksum of its state at that
 * index, and compares it with those of the others.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  delayWhen,
  EMPTY,
  exhaustMap,
  filter,
  ignoreElements,
  last,
  map,
  merge,
  of,
  scheduled,
  Subject,
  switchMap,
  take,
  takeWhile,
  tap,
  timer,
} from 'rxjs';
import { uniqueNodes } from '../../../lib/cluster-config.js';
import type { LogIndex } from '../../../lib/position.js';
import { hasQuorum } from '../../../lib/quorum.js';
import { Fingerprint } from '../../codec/fingerprint.js';
import { StateDiffers } from '../../errors.js';
import type { VersionSwitchOptions } from '../duties/version-switch.js';
import { statusOf } from '../duties/version-switch.js';
import type { Application } from '../application.js';
import type { StateCheck } from '../requests/command-log.js';
import type { StatusTracker } from '../status.js';

export interface StateChecksum {
  readonly index: LogIndex;
  readonly checksum: number;
  /** Unlike the checksum, it ignores the order of keys. Nodes of earlier releases have none. */
  readonly fingerprint?: number | undefined;
}

export interface StateChecksOptions extends Pick<VersionSwitchOptions, 'connect'> {
  readonly application: Pick<Application, 'checksums' | 'warn' | 'versions' | 'replay'>;
  readonly tracker: Pick<StatusTracker, 'current' | 'whileLeader'>;
  /** Adds a check to the log. */
  readonly dispatch: (item: StateCheck) => Promise<unknown>;
  readonly scheduler: SchedulerLike;
}

/** `first`: the delay after an election. `next`: the interval after that. */
const checkMs = { first: 10_000, next: 3_600_000 };

/** The others may need more time for their checksums. */
const compareMs = 5000;
const maxComparisons = 60;

export class StateChecks {
  /** Of the last check. Null: it is not known yet, or there was none. */
  newest: StateChecksum | null = null;
  /** Runs the checks. Emits nothing. Errors with a StateDiffers if this node must end. */
  readonly run$: Observable<never>;
  private readonly begun$ = new Subject<Observable<StateChecksum | null>>();
  private begunIndex: LogIndex = 0;

  constructor(private readonly options: StateChecksOptions) {
    const compared$ = this.begun$.pipe(
      // A newer check replaces an older one.
      switchMap((checksum$) => checksum$),
      tap((newest) => (this.newest = newest)),
      switchMap((newest) => (newest === null ? EMPTY : this.compareOften(newest))),
    );
    this.run$ = merge(compared$, this.propose()).pipe(ignoreElements());
  }

  /** Begins with the state as it is now. */
  begin(index: LogIndex): void {
    const { application, scheduler } = this.options;
    this.begunIndex = index;
    this.newest = null;
    const checksums = application.checksums?.() ?? [];
    const fingerprint = application.versions && new Fingerprint(application.versions.state);
    const checksum$ = scheduled(after(fingerprint, checksums), scheduler).pipe(
      last(null, null),
      map((checksum) =>
        checksum === null
          ? null
          : { index, checksum, ...(fingerprint && { fingerprint: fingerprint.value >>> 0 }) },
      ),
      // The state of a wrong replay must not outvote a right one.
      delayWhen(() => application.replay?.passed$ ?? of(null)),
    );
    this.begun$.next(checksum$);
  }

  /** As the leader, and only if there are new entries. */
  private propose(): Observable<unknown> {
    const { application, tracker, dispatch, scheduler } = this.options;
    if (application.checksums === undefined) return EMPTY;
    return tracker.whileLeader(timer(checkMs.first, checkMs.next, scheduler)).pipe(
      filter(() => tracker.current.appliedIndex > this.begunIndex),
      exhaustMap(() => dispatch({ check: true }).catch(() => undefined)),
    );
  }

  private compareOften(own: StateChecksum): Observable<unknown> {
    return timer(0, compareMs, this.options.scheduler).pipe(
      take(maxComparisons),
      exhaustMap(() => this.compare(own)),
      takeWhile((isDone) => !isDone),
    );
  }

  /** Resolves with false if too few nodes know their checksum. Rejects with a StateDiffers. */
  private async compare(own: StateChecksum): Promise<boolean> {
    const { index } = own;
    const { application, connect, tracker } = this.options;
    const { id: self, config } = tracker.current;
    const checksums = new Map([[self, own]]);
    const ids = uniqueNodes(config);
    const ask = async (id: string): Promise<void> => {
      const state = (await statusOf(id, connect))?.state;
      if (state?.index === index) checksums.set(id, state);
    };
    await Promise.all(ids.filter((id) => id !== self).map(ask));
    const isCommon = (each: StateChecksum): boolean =>
      hasQuorum(config, (id) => isSameState(each, checksums.get(id)));
    if (isCommon(own)) return true;
    if ([...checksums.values()].some(isCommon)) throw new StateDiffers(index);
    if (!ids.every((id) => checksums.has(id))) return false;
    application.warn?.(
      `the nodes have different states at log entry ${index}, and no majority has the same: the ` +
        'reducer must give the same result on each node',
    );
    return true;
  }
}

/** Yields null for each slice of the fingerprint, and then the checksums. */
function* after(
  fingerprint: Fingerprint | undefined,
  checksums: Iterable<number | null>,
): Generator<number | null> {
  while (fingerprint?.advance() === true) yield null;
  yield* checksums;
}

function isSameState({ checksum, fingerprint }: StateChecksum, other?: StateChecksum): boolean {
  return (
    checksum === other?.checksum ||
    (fingerprint !== undefined && fingerprint === other?.fingerprint)
  );
}
