/** The work of the login goes on during a hold, and that of its triggers waits. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { defineLogin } from '../../../adapters/data/app/auth/index.js';
import { loginTimes } from '../../../adapters/data/app/wire/time-limits.js';
import { app, command, trigger } from './logins.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

it('deletes the sessions of a deleted user, and expired records', async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const login = defineLogin({});
  const program = app({
    note: command.internal(({ db }) => db.titles.set('noted', '')),
    ended: trigger('auth.session', ({ schedule }, { after }) => after ?? schedule({}, 'note')),
  });
  let skewMs = 0;
  const cluster: SteppedCluster<typeof program> = new SteppedCluster(login.addTo(program), {
    now: () => cluster.virtual.now() + skewMs,
  });
  const node = cluster.node('b');
  const admin = cluster.adminOfB();
  const add = (model: 'user' | 'session' | 'verification', fields: object) =>
    login.addRecord(node, model, {
      createdAt: new Date(0),
      updatedAt: new Date(0),
      ...fields,
    } as never);
  const session = (id: string) => ({ id, token: id, userId: 'u', expiresAt: new Date(1e12) });
  await cluster.settle(
    Promise.all([
      add('user', { id: 'u', name: 'U', email: 'u@example.com', emailVerified: true }),
      add('verification', { id: 'v', identifier: '', value: '', expiresAt: new Date(0) }),
      ...upTo(450).map((n) => add('session', session(`s${n}`))),
    ]),
  );

  await cluster.settle(admin.hold());
  await cluster.settle(admin.delete('auth.user', 'u'));
  skewMs = loginTimes.keepExpiredMs + loginTimes.sweepMs;
  await cluster.pass(5000);
  const left = await cluster.select((db) => {
    const { user, session, verification } = login.tables(db);
    return [user, session, verification, db.titles].map((each) => each.count());
  });
  expect(left).toEqual([0, 0, 0, 0]);
  expect(cluster.statusOfB?.work).toContainEqual({ name: 'note', count: 450 });
  expect(await cluster.codeOf(admin.cancelSome('auth.cascade', undefined))).toBe('rxraft/invalid');
  expect(cluster.reported).toEqual([]);
});
