/** Keeps the run of `authenticate` in Better Auth's request state, which needs no further hook. */
import { createRequire } from 'node:module';
import type * as Context from '@better-auth/core/context';
import { shared } from '../../shared.js';
import type { LoginRun, LoginScope } from '../live/login-run.js';
import type { AdapterReadOptions } from '../live/logins.js';

type Storage = Awaited<ReturnType<typeof Context.getRequestStateAsyncLocalStorage>>;

let loaded: Promise<typeof Context> | undefined;
let storage: Storage | undefined;

/** The runs that are within `login.authenticate` now. */
export const readingSession: WeakSet<LoginRun> = /* @__PURE__ */ shared(
  'readingSession',
  new WeakSet(),
);

/** The app may have the login of one copy of the package, and `attach` that of another. */
export const scope: LoginScope = /* @__PURE__ */ shared<LoginScope>('loginScope', {
  enter: async (run, work) => {
    storage ??= await (await contextModule()).getRequestStateAsyncLocalStorage();
    return storage.run(new WeakMap([[scope, run]]), work);
  },
  current: () => {
    const run = storage?.getStore()?.get(scope) as LoginRun | undefined;
    return run?.isRunning ? run : undefined;
  },
});

/** Lets the current run, if there is one, follow a read of the adapter. */
export function followedRead(): AdapterReadOptions {
  const run = scope.current();
  return { adapterRead: run && { run, isExplicit: readingSession.has(run) } };
}

/** Undefined: neither a route of Better Auth nor a call of `auth.api` is running. */
export async function currentRequest(): Promise<Context.AuthEndpointContext | undefined> {
  return (await contextModule()).tryGetCurrentAuthEndpointContext();
}

function contextModule(): Promise<typeof Context> {
  return (loaded ??= import('@better-auth/core/context').catch(() => {
    // A strict package manager shows this package only to Better Auth.
    const betterAuth = createRequire(import.meta.url).resolve('better-auth');
    return createRequire(betterAuth)('@better-auth/core/context') as typeof Context;
  }));
}
