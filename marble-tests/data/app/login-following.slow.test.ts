/** A login fails if the node can't follow its session, as a later Better Auth might cause. */
import { AsyncResource } from 'node:async_hooks';
import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { runWithRequestState } from '@better-auth/core/context';
import type { BetterAuthOptions } from 'better-auth';
import { betterAuth } from 'better-auth';
import { createAuthMiddleware } from 'better-auth/api';
import { customSession } from 'better-auth/plugins/custom-session';
import { describe, expect, it } from 'vitest';
import { ann, openPage, startLogins } from './logins.js';

type GetSession = (request: { headers: Headers; query: object }) => Promise<unknown>;

async function open(options: BetterAuthOptions, change: (real: GetSession) => GetSession) {
  const errors: string[] = [];
  const onError = (error: unknown) => void errors.push(String(error));
  const { login, cluster, a } = await startLogins(options, { onError });
  const { cookie } = await a.ask('sign-up/email', ann);
  const auth = betterAuth({ ...login.options, database: login.database(cluster.node('a')) });
  Object.assign(auth.api, { getSession: change(auth.api.getSession) });
  const authenticate = login.authenticate(auth);
  const page = openPage(await cluster.serve('a', { authenticate }), cookie);
  const request = Object.assign(new IncomingMessage(new Socket()), { headers: { cookie } });
  const logOut = () => a.ask('sign-out', {}, cookie);
  return { page, errors, logOut, outside: () => authenticate(request) };
}

const withOwnState =
  (real: GetSession): GetSession =>
  (request) =>
    runWithRequestState(new WeakMap(), () => real(request));
const withOwnContext = (real: GetSession): GetSession => AsyncResource.bind(real);
const withCache =
  (real: GetSession): GetSession =>
  (request) =>
    real({ ...request, query: {} });

describe('authenticate', () => {
  it.each([
    ['leaves its async context', {}, withOwnContext],
    ['answers from the cookie cache', {}, withCache],
    [
      'hides its reads, and a plugin hides the session',
      { plugins: [customSession(async ({ user }) => ({ user }))] },
      withOwnContext,
    ],
  ])('fails if getSession %s', async (_, options, change) => {
    const { page, errors, outside } = await open(options, change);
    await expect.poll(() => errors[0]).toContain('would miss a logout');
    expect(page.shown).toEqual([]);
    // A call for a single request follows nothing.
    expect(await outside()).toMatchObject({ name: ann.name });
  });

  it('follows a getSession that begins a request state of its own', async () => {
    const { page, logOut } = await open({}, withOwnState);
    await expect.poll(() => page.shown).toEqual([ann.name]);
    await logOut();
    await expect.poll(() => page.shown).toEqual([ann.name, 'rxraft/unauthenticated']);
  });

  it('accepts a session that a hook makes, and that is not stored', async () => {
    const made = { user: { id: 'guest', name: 'Guest' }, session: { id: 'made' } };
    const before = createAuthMiddleware(async ({ path }) =>
      path === '/get-session' ? made : undefined,
    );
    const { page, errors } = await open({ hooks: { before } }, (real) => real);
    await expect.poll(() => page.shown).toEqual(['Guest']);
    expect(errors).toEqual([]);
  });
});
