/**
 * Keeps the login of one connection true. When a record that `authenticate` has read changes, the
 * page is held, and `authenticate` runs again. With an equal user the page goes on. Otherwise it
 * connects again, because only a new handshake carries cookies.
 *
 *     changes  ------p-------r---     p: a new picture, r: a new role
 *     runs     r-|   r-|     r-|
 *     events   --v---h-v-----h-e      v: valid, h: held, e: ended
 *
 * If a record changes during a run, that run vouches only for the frames from before its start.
 * Those pass, so a page whose records keep changing is late, but never uses a right that it lost.
 */
import type { SchedulerLike, Subscriber } from 'rxjs';
import {
  defer,
  delayWhen,
  EMPTY,
  filter,
  finalize,
  map,
  merge,
  NEVER,
  Observable,
  of,
  repeat,
  switchMap,
  take,
  takeWhile,
  tap,
  timer,
} from 'rxjs';
import { ConfigError } from '../../../../lib/index.js';
import { toKey } from '../../store/internal.js';
import { closeCodes } from '../wire/frames.js';
import { loginTimes } from '../wire/time-limits.js';
import type { Caller } from '../model/users.js';
import type { Purpose } from './login-run.js';
import { LoginRun } from './login-run.js';

export type LoginEvent =
  | { readonly type: 'valid'; readonly caller: Caller }
  /** The login was valid at the last `held`. The page stays held. */
  | { readonly type: 'passed'; readonly caller: Caller }
  | { readonly type: 'held' }
  | { readonly type: 'ended'; readonly code: number; readonly reason: string };

export interface LoginSource {
  readonly authenticate: (run: LoginRun) => Observable<Caller | null>;
  /** The page calls a command, or opens a query. */
  readonly used$: Observable<unknown>;
  /** What `runPacer` returns. All connections share it. */
  readonly mayRun$: Observable<void>;
  readonly scheduler: SchedulerLike;
  /** The clock of `LoginRun.until`. */
  readonly now: () => number;
  readonly warnOnce: (subject: string, text: string) => void;
}

/** Runs in a row whose records have changed, until a warning. */
const suspectRuns = 100;

const busyWarning =
  'the records that authenticate reads change during each of its runs, which delays pages: keep ' +
  'counters and times of last use in records that it does not read';

/** Runs in a row that have written, and whose records have changed, until an error. */
const maxWritingRuns = 5;

const ifWriting =
  'it changes a record that it reads, so each run causes the next: instead of a read and a ' +
  'command, let one command check the session or ticket, change it and return the user';

/** A run takes a few milliseconds of CPU, so heartbeats fit between such groups. */
const runsPerTurn = 8;

/** Emits once to each subscriber, in order. One write may concern thousands of logins. */
export function runPacer(scheduler: SchedulerLike): Observable<void> {
  const waiting: Subscriber<void>[] = [];
  const takeTurn = (): void => {
    const group = waiting.splice(0, runsPerTurn);
    if (waiting.length > 0) scheduler.schedule(takeTurn, 1);
    for (const subscriber of group) subscriber.next();
  };
  return new Observable((subscriber) => {
    if (waiting.push(subscriber) === 1) scheduler.schedule(takeTurn);
  });
}

/** Completes after `ended`, and has the errors of `authenticate`. */
export function liveLogin(source: LoginSource): Observable<LoginEvent> {
  return defer(() => {
    const login = new LiveLogin(source);
    return defer(() => login.nextRun()).pipe(
      repeat({ delay: () => source.mayRun$ }),
      takeWhile(({ type }) => type !== 'ended', true),
    );
  });
}

function writingError(): ConfigError {
  return new ConfigError('authenticate', ifWriting);
}

class LiveLogin {
  private nextPurpose: Purpose = 'connect';
  private served: Caller | null = null;
  private outdatedRuns = 0;
  private writingRuns = 0;
  private renewalTriedAt = 0;

  constructor(private readonly source: LoginSource) {}

  /** The events of one run. They complete when another run is needed. */
  nextRun(): Observable<LoginEvent> {
    const run = new LoginRun(this.nextPurpose);
    if (run.purpose !== 'check') this.renewalTriedAt = this.source.now();
    this.nextPurpose = 'check';
    return this.source.authenticate(run).pipe(
      switchMap((caller) => this.onResult(run, caller)),
      finalize(() => run.watching.unsubscribe()),
    );
  }

  private onResult(run: LoginRun, caller: Caller | null): Observable<LoginEvent> {
    const { served } = this;
    const end = (code: number, reason: string): Observable<LoginEvent> =>
      of({ type: 'ended', code, reason });
    if (caller === null && run.purpose === 'connect') {
      if (run.isReplaced) return end(closeCodes.tryAgain, 'the session was replaced');
      return end(closeCodes.unauthenticated, 'log in first');
    }
    if (caller === null && served === null && this.writingRuns > 0) throw writingError();
    if (caller === null || (served && toKey(served.encodedUser) !== toKey(caller.encodedUser))) {
      return end(closeCodes.disconnected, 'the login has changed');
    }
    if (run.purpose === 'renewal' && run.isRenewing) {
      return end(closeCodes.disconnected, 'the login is due for renewal');
    }
    const isOutdated = run.hasChanged;
    this.writingRuns = isOutdated && run.hasWritten ? this.writingRuns + 1 : 0;
    if (this.writingRuns === maxWritingRuns) throw writingError();
    // A first run often changes its own records, as by a renewal, and no frame waits for it.
    if (isOutdated && run.purpose === 'connect') return EMPTY;
    if (this.writingRuns > 0 && served === null) return EMPTY;
    this.served = caller;
    this.outdatedRuns = isOutdated ? this.outdatedRuns + 1 : 0;
    if (this.outdatedRuns === suspectRuns) this.source.warnOnce('busy login', busyWarning);
    const changed$ = isOutdated ? timer(loginTimes.pauseMs, this.source.scheduler) : run.changed$;
    const held$ = merge(changed$, this.expiryOf(run), this.renewalOf(run)).pipe(
      take(1),
      map((): LoginEvent => ({ type: 'held' })),
    );
    // The frames that have waited run at this event, and count as use.
    return merge(held$, of<LoginEvent>({ type: isOutdated ? 'passed' : 'valid', caller }));
  }

  private expiryOf({ until }: LoginRun): Observable<unknown> {
    const { scheduler, now } = this.source;
    if (until === Infinity) return NEVER;
    return defer(() => timer(Math.min(until - now(), loginTimes.recheckMs), scheduler)).pipe(
      repeat(),
      filter(() => now() >= until),
    );
  }

  private renewalOf({ until }: LoginRun): Observable<unknown> {
    const { used$, scheduler, now } = this.source;
    const dueAt = this.renewalTriedAt + (until - this.renewalTriedAt) * loginTimes.renewalShare;
    return used$.pipe(
      filter(() => now() >= dueAt),
      take(1),
      tap(() => (this.nextPurpose = 'renewal')),
      delayWhen(() => timer(Math.min(loginTimes.renewalDelayMs, (until - now()) / 4), scheduler)),
    );
  }
}
