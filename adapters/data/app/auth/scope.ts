/** Finds the run of `authenticate` and the request of Better Auth to which a call belongs. */
import { createRequire } from 'node:module';
import type * as Context from '@better-auth/core/context';
import { currentRun } from '../live/login-run.js';
import type { AdapterReadOptions } from '../live/logins.js';

let loaded: Promise<typeof Context> | undefined;

/** Lets the current run, if there is one, follow a read of the adapter. */
export function followedRead(): AdapterReadOptions {
  const run = currentRun();
  return { adapterRead: run && { run } };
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
