/**
 * The members agree on the version of the reducer. This file awaits no promise, so it also runs in
 * a marble diagram.
 */
import type { Observable } from 'rxjs';
import {
  BehaviorSubject,
  catchError,
  defer,
  EMPTY,
  exhaustMap,
  finalize,
  ignoreElements,
  map,
  of,
  race,
  retry,
  switchMap,
  takeWhile,
  tap,
  timer,
} from 'rxjs';
import { uniqueNodes } from '../../../lib/index.js';
import { errorMessage } from '../../errors.js';
import type { Members } from '../replica/formats.js';
import { abilities, lacking } from '../replica/formats.js';
import type { Service } from '../replica/machine.js';
import type { NodeView } from '../replica/node-view.js';
import { holdWrites } from '../replica/requests/held-writes.js';
import type { VersionedState } from './state/versions.js';

type Versions = VersionedState<unknown, never, unknown>;

/** Between two rounds of questions. */
const intervalMs = 1000;

/** How long commands wait for the answers of the members. Requests time out after 5 seconds. */
const answerMs = 2000;

/**
 * While this node leads, it asks all members which versions they can run, and activates the newest
 * one that all have. The first commands of a new log wait for one such round:
 *
 *     commands   -1-2-------3-
 *     round      -q--a---------      q: the question, a: the last answer
 *     log        ----v-(12)-3-       v: the activation
 *
 * So do the first commands of a leader that is the only member, because it need not ask.
 */
export class VersionSwitch {
  /** Logs a command. */
  readonly write: Service['write'];
  /** The round for which the first commands of this leadership wait. */
  private readonly firstRound$ = new BehaviorSubject<'notBegun' | 'running' | 'done'>('notBegun');

  constructor(
    private readonly node: NodeView,
    private readonly versions: Versions,
    private readonly warn: (text: string) => void,
  ) {
    const { firstRound$ } = this;
    const log: Service['write'] = (command, receiver) =>
      node.log.requests.dispatch(command, receiver);
    const hold = holdWrites(node, () => this.mustWait, log, firstRound$);
    this.write = (command, receiver) => {
      hold(command, receiver);
      if (this.mustWait && firstRound$.value === 'notBegun') firstRound$.next('running');
    };
  }

  /** The duty. */
  run(): Observable<never> {
    const { firstRound$ } = this;
    const rounds$ = firstRound$.pipe(
      switchMap((round) => (round === 'running' ? this.firstRound() : this.regularRounds())),
      finalize(() => firstRound$.next('notBegun')),
    );
    return this.node.tracker.whileLeader(rounds$).pipe(ignoreElements());
  }

  private get isDue(): boolean {
    return this.versions.logged < this.versions.newest;
  }

  private get mustWait(): boolean {
    if (!this.isDue || this.firstRound$.value === 'done') return false;
    return this.versions.isUnused || uniqueNodes(this.node.tracker.current.config).length === 1;
  }

  private regularRounds(): Observable<unknown> {
    const { node } = this;
    const round$ = this.read().pipe(
      switchMap(() => node.askMembers()),
      switchMap((members) => this.activate(this.commonVersion(members) ?? 0)),
      catchError(() => EMPTY),
    );
    return (this.isDue ? timer(0, intervalMs, node.scheduler) : EMPTY).pipe(
      map(() => this.isDue),
      takeWhile(Boolean),
      exhaustMap(() => round$),
    );
  }

  private firstRound(): Observable<unknown> {
    const { node, versions } = this;
    const begin = (members: Members | null): Observable<unknown> =>
      // A log begins with version 1 unless it activates another, and this program may lack it.
      this.activate((members && this.commonVersion(members)) ?? versions.oldest).pipe(
        tap(() => this.warnOfOldVersion(members)),
      );
    const late$ = timer(answerMs, node.scheduler).pipe(map(() => null));
    return this.read().pipe(
      switchMap(() => race(node.askMembers(), late$)),
      switchMap(begin),
      retry({ delay: () => timer(intervalMs, node.scheduler) }),
      tap(() => this.firstRound$.next('done')),
    );
  }

  /** The log may have commands or an activation that are not applied yet. */
  private read(): Observable<unknown> {
    return defer(() => this.node.log.read());
  }

  /** Null: the members are not known to share a version of this program. */
  private commonVersion(members: Members): number | null {
    const { oldest, newest } = this.versions;
    const isCommon = (each: number): boolean =>
      lacking(members, abilities.version(each)).length === 0;
    let version = newest;
    while (version >= oldest && !isCommon(version)) version -= 1;
    return version < oldest ? null : version;
  }

  /** Emits when the version is active, or can't become so. Errors if the log does not take it. */
  private activate(version: number): Observable<unknown> {
    const { node, versions } = this;
    if (version <= versions.logged) return of(null);
    try {
      // If `migrate` throws, the trial would refuse each try, and held commands would wait.
      versions.migrated();
      versions.fault = null;
    } catch (error) {
      versions.fault = errorMessage(error);
      return of(null);
    }
    return defer(() => node.log.dispatch({ version }));
  }

  /** Null: the answers came too late. */
  private warnOfOldVersion(members: Members | null): void {
    const { active, newest, isUnused } = this.versions;
    if (!isUnused || active === newest) return;
    const causes = members
      ? lacking(members, abilities.version(newest)).map(
          (id) => `${id} ${members.get(id) ? 'lacks it' : 'does not answer'}`,
        )
      : [`not all have answered within ${answerMs} ms`];
    this.warn(
      `the new log begins with version ${active} of the reducer. Version ${newest} becomes ` +
        `active when all members report it, but ${causes.join(', and ')}. To begin with it, ` +
        'start all members with it before the first command',
    );
  }
}
