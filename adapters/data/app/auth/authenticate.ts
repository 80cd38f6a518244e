/** Finds the session of a page, and tells the run of `authenticate` how long it holds. */
import type { IncomingMessage } from 'node:http';
import type { AuthContext } from 'better-auth';
import { isAPIError } from 'better-auth/api';
import { fromNodeHeaders } from 'better-auth/node';
import { ConfigError } from '../../../../lib/index.js';
import { shared } from '../../../shared.js';
import type { LoginRun } from '../live/login-run.js';
import { currentRun } from '../live/login-run.js';
import { loginTimes } from '../wire/time-limits.js';
import type { Run, Runner } from './runner.js';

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
  readonly session?: { readonly id?: unknown; readonly expiresAt?: Date | string };
  readonly needsRefresh?: boolean;
}

/** The models of which each run follows a read. */
const followed = /* @__PURE__ */ shared('followedModels', new WeakMap<LoginRun, Set<string>>());

const ifNotFollowed =
  "rxraft can't follow how getSession reads this session, so a page would miss a logout: " +
  'let no hook or plugin answer getSession from a cache';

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
  const run = currentRun();
  const ask = (more?: object): Promise<FoundSession | null> =>
    auth.api.getSession({
      headers: fromNodeHeaders(request.headers),
      // A cached session may be revoked. Outside of `attach`, no answer would get the new cookie.
      query: { disableCookieCache: true, disableRefresh: !run || run.purpose === 'check' },
      ...more,
    });
  if (run === undefined) return ask().catch(nullIfRefused);
  try {
    let found = await ask();
    if (found?.needsRefresh === true) found = await ask({ method: 'POST' });
    if (found && (await missesLogout(auth, request, found, followed.get(run)))) {
      throw new ConfigError('better-auth', ifNotFollowed);
    }
    const expiresAt = new Date(found?.session?.expiresAt ?? NaN).getTime();
    endAt(run, Math.max(expiresAt, Date.now() + loginTimes.shortestMs));
    return found;
  } catch (error) {
    return nullIfRefused(error);
  }
}

/**
 * Whether Better Auth has found a session of this cluster without a read that the run follows.
 * A plugin may also make a session that is not stored, as for an API key.
 */
async function missesLogout(
  auth: object,
  { headers }: IncomingMessage,
  { session }: FoundSession,
  models: ReadonlySet<string> = new Set(),
): Promise<boolean> {
  if (models.has('session')) return false;
  const context = await (auth as { $context?: Promise<AuthContext> }).$context;
  if (context?.adapter?.id !== 'rxraft') return false;
  if (typeof session?.id === 'string') {
    const where = [{ field: 'id', value: session.id }];
    return (await context.adapter.count({ model: 'session', where })) > 0;
  }
  // A plugin has left the session out of the result.
  return models.size === 0 && !!headers.cookie?.includes(context.authCookies.sessionToken.name);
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
    const run = currentRun();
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
    const run = currentRun();
    if (run === undefined) return perform(operation);
    run.isRenewing ||= operation.model === 'session' && 'expiresAt' in (operation.set ?? {});
    const result = await perform(operation);
    if (operation.type !== 'find' || typeof result === 'number') return result;
    followed.set(run, (followed.get(run) ?? new Set<string>()).add(operation.model));
    for (const row of result) endAt(run, Number(row['expiresAt']));
    return result;
  };
}

/** A record is still valid in the millisecond of its `expiresAt`. */
function endAt(run: LoginRun, expiresAt: number): void {
  if (expiresAt >= Date.now()) run.until = Math.min(run.until, expiresAt + 1);
}
