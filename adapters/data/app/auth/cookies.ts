/**
 * Keeps a page logged in when its cookie changes. A renewed cookie goes out with the handshake.
 *
 * A new password replaces the session before the browser has the new cookie. So a request that
 * creates a session leaves a note for its old one. While that note holds, a page with the old
 * cookie is told to try again instead of being refused. The note gives no right.
 */
import { createHash } from 'node:crypto';
import type { BetterAuthPlugin, GenericEndpointContext } from 'better-auth';
import { getCurrentAdapter } from 'better-auth';
import { createAuthMiddleware } from 'better-auth/api';
import { AppError, codes } from '../wire/errors.js';
import { loginTimes } from '../wire/time-limits.js';
import { currentRun, withinRun } from '../live/login-run.js';

const model = 'verification';

export function cookiePlugin(): BetterAuthPlugin {
  const handler = createAuthMiddleware(async (request) => {
    const { returned, responseHeaders } = request.context;
    const run = currentRun();
    if (run?.handshake === undefined) return;
    const { check, cookies } = run.handshake;
    // A refusal deletes the cookie, which may be the new one by then.
    if (!returned) run.isReplaced = await hasNote(request);
    else if (run.isRenewing && (await withinRun(check, () => isNewestSession(request)))) {
      cookies.push(...(responseHeaders?.getSetCookie() ?? []));
    }
  });
  return {
    id: 'rxraft-cookies',
    init: () => ({ options: { databaseHooks: { session: { create: { before: leaveNote } } } } }),
    hooks: { after: [{ matcher: ({ path }) => path === '/get-session', handler }] },
  };
}

async function leaveNote(_: unknown, request: GenericEndpointContext | null): Promise<void> {
  const identifier = request?.headers && (await noteOf(request));
  if (!identifier) return;
  const expiresAt = new Date(Date.now() + loginTimes.replacementMs);
  const adapter = await getCurrentAdapter(request.context.adapter);
  try {
    await adapter.create({ model, data: { identifier, value: '', expiresAt } });
  } catch (error) {
    // A full store refuses verifications before sessions, and the login works without its note.
    if (!(error instanceof AppError) || error.code !== codes.full) throw error;
  }
}

async function hasNote(request: GenericEndpointContext): Promise<boolean> {
  const identifier = await noteOf(request);
  if (identifier === null) return false;
  const note = await request.context.adapter.findOne({
    model,
    where: [
      { field: 'identifier', value: identifier },
      { field: 'expiresAt', operator: 'gt', value: new Date() },
    ],
  });
  return note !== null;
}

async function isNewestSession(request: GenericEndpointContext): Promise<boolean> {
  const where = [{ field: 'token', value: await tokenOf(request) }];
  const session = await request.context.adapter.findOne({ model: 'session', where });
  return session !== null && !(await hasNote(request));
}

/** The name of the verification that records that the request's session was replaced. */
async function noteOf(request: GenericEndpointContext): Promise<string | null> {
  const token = await tokenOf(request);
  return token && `rxraft-replaced:${createHash('sha256').update(token).digest('hex')}`;
}

async function tokenOf(request: GenericEndpointContext): Promise<string | null> {
  const { authCookies, secret } = request.context;
  // The context of a hook has no method for cookies.
  return (await request.getSignedCookie?.(authCookies.sessionToken.name, secret)) || null;
}
