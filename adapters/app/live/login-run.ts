/** One run of `authenticate`: what it has read, and how long its result holds. */
import type { Observable } from 'rxjs';
import { filter, merge, ReplaySubject, Subscription } from 'rxjs';

/** Only `connect` may store something. The other two repeat it for an open connection. */
export type Purpose = 'connect' | 'check' | 'renewal';

/** Carries a run across each `await`. An app with a login has one, as `app[loginScope]`. */
export interface LoginScope {
  enter<T>(run: LoginRun, work: () => T | Promise<T>): Promise<T>;
  current(): LoginRun | undefined;
}

export const loginScope: unique symbol = Symbol.for('rxraft.loginScope');

export function scopeOf(app: object): LoginScope | undefined {
  return Reflect.get(app, loginScope) as LoginScope | undefined;
}

/** The last run of each connection, for the option `forLogin` of `read`. */
export const runsOfRequests: WeakMap<object, LoginRun> = new WeakMap();

export interface Handshake {
  /** Values of `Set-Cookie`. */
  readonly cookies: string[];
  /** After a change of what this run has read, the cookies could overwrite newer ones. */
  readonly check: LoginRun;
}

export class LoginRun {
  /** Watches what the run has read. */
  readonly watching = new Subscription();
  /** The `Date.now()` at which the result may change without a write. */
  until = Infinity;
  /** Only the first run of a connection has one. */
  handshake: Handshake | undefined;
  isRunning = true;
  /** The run has prolonged the session. A repeated run has found that it could. */
  isRenewing = false;
  /** The session has ended, but a new cookie is on its way to the page. */
  isReplaced = false;
  /** The program has written during the run, and may so have changed what the run has read. */
  hasWritten = false;
  hasImplicitReads = false;
  private readonly explicit$ = new ReplaySubject<void>(1);
  private readonly implicit$ = new ReplaySubject<void>(1);

  constructor(readonly purpose: Purpose) {}

  /** Also emits for a change during the run. A run that followed its own writes would loop. */
  get changed$(): Observable<void> {
    return merge(this.explicit$, this.implicit$.pipe(filter(() => !this.hasWritten)));
  }

  get hasChanged(): boolean {
    let hasChanged = false;
    this.changed$.subscribe(() => (hasChanged = true)).unsubscribe();
    return hasChanged;
  }

  /** `isExplicit`: the read is one of `login.authenticate`, or has the option `forLogin`. */
  follow(change$: Observable<void>, isExplicit: boolean): void {
    const changes$ = isExplicit ? this.explicit$ : this.implicit$;
    this.hasImplicitReads ||= !isExplicit;
    this.watching.add(change$.subscribe(() => changes$.next()));
  }
}
