/** The `user` of a trigger. */
import { EMPTY } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { SteppedCluster } from '../stepped-cluster.js';
import { app, command, presence, task, trigger } from './shop.js';

it('is that of the command or timer that has written, and otherwise null', async () => {
  const scheduledFor = new Set<unknown>();
  const program = app({
    order: command.internal(z.string(), ({ db }, key) => db.orders.set(key, { cents: 1 })),
    plan: command(({ schedule }) => {
      schedule({ afterMs: 100 }, 'order', 'timer');
      schedule({}, 'viaTask');
    }),
    viaTask: task(({ run }) => run('order', 'task')),
    here: presence('orders', () => ({ cents: 1, tag: 'presence' })),
    mail: task(({ user }) => (scheduledFor.add(user), EMPTY)),
    copy: trigger('orders', ({ db, schedule }, { key, after }) => {
      db.totals.set(after?.tag ?? key, 1);
      schedule({}, 'mail');
    }),
    audit: trigger('totals', ({ db, user }, { key }) => db.loose.set(key, user)),
  });
  const cluster = new SteppedCluster(program);
  const node = cluster.node('b');
  await cluster.settle(
    Promise.all([
      node.as('ann').command.order('command'),
      node.command.order('server'),
      node.as('bob').command.plan(),
    ]),
  );
  node.as('cy').query.here().subscribe();
  await cluster.pass(2000);
  expect(await cluster.select((db) => Object.fromEntries(db.loose.entries()))).toEqual({
    command: 'ann',
    server: null,
    timer: 'bob',
    task: 'bob',
    presence: null,
  });
  expect([...scheduledFor]).toEqual([null]);
});
