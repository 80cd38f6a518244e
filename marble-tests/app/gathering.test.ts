/** A busy leader gathers commands until its last ones are committed. All times are virtual. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { app, command, disksOf } from './journal.js';
import { SteppedCluster } from './stepped-cluster.js';

it.each([
  { rule: 'does not wait after quick commands', runMs: 0.5, commitMs: 50, waitMs: 0 },
  { rule: 'waits for the commit', runMs: 3, commitMs: 5, waitMs: 5 },
  { rule: 'waits at most four times as long as they ran', runMs: 3, commitMs: 50, waitMs: 12 },
  { rule: 'waits at most 20 ms', runMs: 9, commitMs: 50, waitMs: 20 },
])('the leader $rule', async ({ runMs, commitMs, waitMs }) => {
  const times: number[] = [];
  const later: Promise<unknown>[] = [];
  const program = app({
    first: command((): void => {
      cluster.block(runMs);
      times.push(cluster.virtual.now());
      cluster.virtual.schedule(() => later.push(as('bob').next(), as('eve').next()));
    }),
    next: command((): void => void times.push(cluster.virtual.now())),
  });
  const cluster = new SteppedCluster(program, disksOf(commitMs));
  const as = (user: string) => cluster.node(cluster.leading).as(user).command;
  await cluster.pass(2000);
  await cluster.settle(as('ann').first());
  await cluster.settle(Promise.all(later));
  expect(times.map((time) => time - (times[0] ?? 0))).toEqual([0, waitMs, waitMs]);
});

it('the leader does not wait while commands are left over from a slice', async () => {
  const times: number[] = [];
  const work = command(z.number(), (_, ms): void => {
    times.push(cluster.virtual.now());
    cluster.block(ms);
  });
  const cluster = new SteppedCluster(app({ work }), disksOf(50));
  await cluster.pass(2000);
  const leader = cluster.node(cluster.leading);
  await cluster.settle(Promise.all(['ann', 'bob'].map((user) => leader.as(user).command.work(11))));
  expect(times.map((time) => time - (times[0] ?? 0))).toEqual([0, 11]);
});
