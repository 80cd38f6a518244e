/** Finds the session of a page, and tells `attach` how long it is valid. */
import type { IncomingMessage } from 'node:http';
import { isDeepStrictEqual } from 'node:util';
import { fromNodeHeaders } from 'better-auth/node';
import { ConfigError } from '../../../lib/config.js';
import type { ValidUntil } from '../live/logins.js';
import { loginsOfRequests } from '../live/logins.js';
import type { Fields } from './models.js';
import { tableOf } from './models.js';

/** What `betterAuth` returns. */
export interface SessionSource<User> {
  readonly api: {
    readonly getSession: (request: {
      headers: Headers;
      query: { disableCookieCache: boolean; disableRefresh: boolean };
    }) => Promise<{ user: User; session: { id: string } } | null>;
  };
}

/** Rejects if the session can't be read, so that the page tries again. */
export async function authenticate<User>(
  auth: SessionSource<User>,
  request: IncomingMessage,
): Promise<User | null> {
  const found = await auth.api.getSession({
    headers: fromNodeHeaders(request.headers),
    // A cached session may be revoked, and a WebSocket can't renew a cookie.
    query: { disableCookieCache: true, disableRefresh: true },
  });
  if (found === null) return null;
  if (typeof found.session?.id !== 'string' || !found.user) {
    throw new ConfigError('customSession', 'return the user and the session, with its id');
  }
  loginsOfRequests.set(request, validityOf(found.session.id, found.user));
  return found.user;
}

/** A connection also ends when a field of its user changes, such as a role. */
function validityOf(id: string, found: Fields): ValidUntil {
  let first: Fields | undefined;
  return (db, user) => {
    const session = tableOf(db, 'session').get(id);
    const stored = session && tableOf(db, 'user').get(String(session['userId']));
    if (session === undefined || stored === undefined) return 0;
    // Plugins may transform `found`, so it counts only if the record has changed since.
    const isChanged = Math.abs(Number(stored['updatedAt']) - Number(found['updatedAt'])) > 0;
    const before = (first ??= isChanged ? found : stored);
    const isCurrent = Object.keys(user ?? {}).every((field) =>
      isDeepStrictEqual(before[field] ?? null, stored[field] ?? null),
    );
    return isCurrent ? Number(session['expiresAt']) : 0;
  };
}
