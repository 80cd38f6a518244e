/** Finds the session of a page, and tells the run of `authenticate` how long it holds. */
import type { IncomingMessage } from 'node:http';
import { isAPIError } from 'better-auth/api';
import { fromNodeHeaders } from 'better-auth/node';
import { ConfigError } from '../../../lib/config.js';
import type { LoginRun } from '../live/login-run.js';
import { loginTimes } from '../wire/time-limits.js';
import { isWrite } from './operations.js';
import type { Run, Runner } from './runner.js';
import { readingSession, scope } from './scope.js';

/** What `betterAuth` returns. */
export type SessionSource<User> = CustomSessionSource<{ user: User; session: { id: string } }>;

/** The same, with any result of `getSession`. */
export interface CustomSessionSource<Found> {
  readonly api: {
    readonly getSession: (request: {
      headers: Headers;
      query: { disableCookieCache: boolean; disableRefresh: boolean };
    }) => Promise<Found | null>;
  };
}

/** A plugin may leave out any of these. */
export interface FoundSession {
  readonly user?: unknown;
  readonly session?: { readonly expiresAt?: Date | string };
  readonly needsRefresh?: boolean;
}

/** Rejects if the session can't be read, so that the page tries again. */
export async function findUser(
  auth: CustomSessionSource<FoundSession>,
  request: IncomingMessage,
  userOf: (found: FoundSession) => unknown = userOfSession,
): Promise<unknown> {
  const found = await findSession(auth, request);
  return found && userOf(found);
}

async function findSession(
  auth: CustomSessionSource<FoundSession>,
  request: IncomingMessage,
): Promise<FoundSession | null> {
  const run = scope.current();
  const ask = (more?: object): Promise<FoundSession | null> =>
    auth.api.getSession({
      headers: fromNodeHeaders(request.headers),
      // A cached session may be revoked. Outside of `attach`, no answer would get the new cookie.
      query: { disableCookieCache: true, disableRefresh: !run || run.purpose === 'check' },
      ...more,
    });
  if (run === undefined) return ask().catch(nullIfRefused);
  readingSession.add(run);
  try {
    let found = await ask();
    if (found?.needsRefresh === true) found = await ask({ method: 'POST' });
    const expiresAt = new Date(found?.session?.expiresAt ?? NaN).getTime();
    endAt(run, Math.max(expiresAt, Date.now() + loginTimes.shortestMs));
    return found;
  } catch (error) {
    return nullIfRefused(error);
  } finally {
    readingSession.delete(run);
  }
}

/** Plugins throw for a wrong or revoked key. */
function nullIfRefused(error: unknown): null {
  if (isAPIError(error) && [401, 403].includes(error.statusCode)) return null;
  throw error;
}

function userOfSession({ user }: FoundSession): unknown {
  if (user) return user;
  const text = 'return a user, or give login.authenticate a function that makes one';
  throw new ConfigError('customSession', text);
}

/**
 * Serves the adapter. A repeated run of `authenticate` stores nothing: a plugin that counts each
 * use of a key would otherwise cause the next run, until the key is used up.
 */
export function withinLogins(runner: Runner): Pick<Runner, 'run' | 'transaction'> {
  const rehearsals = new WeakMap<LoginRun, Run>();
  const rehearsal = (): Run | undefined => {
    const run = scope.current();
    if (run === undefined || run.purpose === 'connect') return undefined;
    if (!rehearsals.has(run)) rehearsals.set(run, runner.rehearsal());
    return rehearsals.get(run);
  };
  const run = observed((operation) => (rehearsal() ?? runner.run)(operation));
  return {
    run,
    transaction: (work) =>
      rehearsal() ? work(run) : runner.transaction((inner) => work(observed(inner))),
  };
}

function observed(perform: Run): Run {
  return async (operation) => {
    const run = scope.current();
    if (run === undefined) return perform(operation);
    run.hasWritten ||= isWrite(operation) && !readingSession.has(run);
    run.isRenewing ||= operation.model === 'session' && 'expiresAt' in (operation.set ?? {});
    const result = await perform(operation);
    if (operation.type !== 'find' || typeof result === 'number') return result;
    for (const row of result) endAt(run, Number(row['expiresAt']));
    return result;
  };
}

/** A record is still valid in the millisecond of its `expiresAt`. */
function endAt(run: LoginRun, expiresAt: number): void {
  if (expiresAt >= Date.now()) run.until = Math.min(run.until, expiresAt + 1);
}
