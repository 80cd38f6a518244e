/** Corrects the answers of Better Auth's routes when the cluster fails or a commit is refused. */
import type { BetterAuthPlugin } from 'better-auth';
import { createAuthMiddleware, isAPIError } from 'better-auth/api';
import { refusingOnError } from './limiter.js';
import { refusals } from './refusals.js';

/** A hook can replace the error of a route, but only `onResponse` can replace its status. */
const statusHeader = 'x-rxraft-status';

/**
 * Better Auth ignores errors while it reads or deletes a session. Without a leader, it would answer
 * 401, or confirm a logout that has not happened. Other routes turn the refusal of a trigger into a
 * 500.
 */
export function failurePlugin(): BetterAuthPlugin {
  /** By the `findSession` of a request, because other hooks may copy its context. */
  const failures = new WeakMap<object, unknown>();
  const before = createAuthMiddleware(async ({ context }) => {
    const inner = context.internalAdapter;
    const fail = (error: unknown): never => {
      if (!isAPIError(error) || error === refusals.get(findSession))
        failures.set(findSession, error);
      throw error;
    };
    const findSession: typeof inner.findSession = (...given) =>
      inner.findSession(...given).catch(fail);
    const deleteSession: typeof inner.deleteSession = async (token) => {
      if (failures.has(findSession)) throw failures.get(findSession);
      await inner.deleteSession(token).catch(fail);
      // It deletes nothing, without an error, if its own read has failed.
      if (await findSession(token)) await inner.deleteSession(token).catch(fail);
    };
    context.internalAdapter = { ...inner, findSession, deleteSession };
  });
  const after = createAuthMiddleware(async ({ context, setHeader }) => {
    const { internalAdapter, returned, newSession, responseHeaders } = context;
    const key: object = Reflect.get(internalAdapter, 'findSession');
    const refusal = refusals.get(key);
    const hasFailed = isAPIError(returned) && returned.statusCode >= 500;
    if (refusal && (hasFailed || failures.get(key) === refusal)) {
      // The session is still there, so the browser must keep its cookie.
      responseHeaders?.delete('set-cookie');
      if (isAPIError(returned) && returned !== refusal)
        setHeader(statusHeader, `${refusal.statusCode}`);
      throw refusal;
    }
    if (failures.has(key)) throw failures.get(key);
    if (!newSession || !isAPIError(returned) || returned.statusCode < 400) return;
    if (await internalAdapter.findSession(newSession.session.token)) return;
    // A sign-up sets its cookies before the commit, and a cookie cache would accept them.
    for (const headers of [responseHeaders, returned.headers]) {
      if (headers instanceof Headers) headers.delete('set-cookie');
    }
    context.setNewSession(null);
  });
  const matcher = (): boolean => true;
  return {
    id: 'rxraft',
    init: (context) => {
      const { rateLimit } = context.options;
      if (!rateLimit?.customStorage) return;
      // The options that a plugin returns are only defaults, so they can't replace this one.
      const customStorage = refusingOnError(rateLimit.customStorage, context);
      context.options.rateLimit = { ...rateLimit, customStorage };
    },
    onResponse: async (answer) => {
      const status = Number(answer.headers.get(statusHeader));
      if (!status) return;
      const headers = new Headers(answer.headers);
      headers.delete(statusHeader);
      return { response: new Response(answer.body, { status, headers }) };
    },
    hooks: { before: [{ matcher, handler: before }], after: [{ matcher, handler: after }] },
  };
}
