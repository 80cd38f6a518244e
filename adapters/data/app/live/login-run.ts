/** One run of `authenticate`: what it has read, and how long its result holds. */
import type { Observable } from 'rxjs';
import { filter, merge, ReplaySubject, Subscription, take } from 'rxjs';
import { shared } from '../../../shared.js';

/** Only `connect` may store something. The other two repeat it for an open connection. */
export type Purpose = 'connect' | 'check' | 'renewal';

/** Not imported: an `AppCluster` also runs in browsers, where nothing is attached. */
const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks');

/**
 * Carries a run across each `await`. The app may have the login of one copy of the package, and
 * `attach` that of another.
 */
const carrier = /* @__PURE__ */ shared('loginRuns', {
  storage: hooks && new hooks.AsyncLocalStorage<LoginRun>(),
});

export function withinRun<T>(run: LoginRun, work: () => T): T {
  return carrier.storage ? carrier.storage.run(run, work) : work();
}

/** Undefined: the caller is not a part of an `authenticate` that still runs. */
export function currentRun(): LoginRun | undefined {
  const run = carrier.storage?.getStore();
  return run?.isRunning ? run : undefined;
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
  /** The commands that the program has sent during the run. They do not reject. */
  readonly commands: Promise<unknown>[] = [];
  /** A read has the option `forLogin`. */
  hasNamedReads = false;
  private readonly followed$ = new ReplaySubject<void>(1);
  /** The changes during the run that concern its implicit reads. */
  private readonly early$ = new ReplaySubject<void>(1);

  constructor(readonly purpose: Purpose) {}

  get hasWritten(): boolean {
    return this.commands.length > 0;
  }

  /** Also emits for a change during the run. A run with `forLogin` may write its other reads. */
  get changed$(): Observable<void> {
    const early$ = this.early$.pipe(filter(() => !(this.hasWritten && this.hasNamedReads)));
    return merge(this.followed$, early$);
  }

  get hasChanged(): boolean {
    let hasChanged = false;
    this.changed$.subscribe(() => (hasChanged = true)).unsubscribe();
    return hasChanged;
  }

  /** `isExplicit`: the read is one of Better Auth, or has the option `forLogin`. */
  follow(change$: Observable<void>, isExplicit: boolean): void {
    const onChange = (): void =>
      (isExplicit || !this.isRunning ? this.followed$ : this.early$).next();
    this.watching.add(change$.pipe(take(1)).subscribe(onChange));
  }
}
