/** More commands than the leader can run: each gets a true answer in time. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import type { AppError } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import type { AppClusterOptions } from '../../../adapters/tools/index.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const { app, command, task } = defineApp({ user: z.string(), tables: { made: table(z.int()) } });

async function started(runMs: number, options: AppClusterOptions) {
  const answers: { at: number; outcome: string; ms: number }[] = [];
  async function track(at: number, call: Promise<unknown>): Promise<void> {
    const since = cluster.virtual.now();
    const outcome = await call.then(
      () => 'done',
      (error: unknown) => (error as AppError).outcome,
    );
    answers.push({ at, outcome, ms: cluster.virtual.now() - since });
  }
  const shop = app({
    make: command(z.int(), ({ db }, at): void => {
      cluster.block(runMs);
      db.made.set(`${at}`, at);
    }),
    own: command.internal(z.int(), ({ db }, at): void => {
      cluster.block(runMs);
      db.made.set(`${at}`, at);
    }),
    plan: command(({ schedule }) => schedule({}, 'burst')),
    burst: task(({ run }) => Promise.all(upTo(100).map((at) => track(at, run('own', at))))),
  });
  const cluster: SteppedCluster<typeof shop> = new SteppedCluster(shop, options);
  await cluster.pass(1000);
  const having = (outcome: string) =>
    answers.filter((each) => each.outcome === outcome).map(({ at }) => at);
  /** Also checks that exactly the commands with a result were applied. */
  async function summary(count: number) {
    await cluster.until(() => answers.length === count);
    await cluster.pass(3000);
    expect(having('unknown')).toEqual([]);
    expect(new Set(await cluster.select((db) => db.made.values()))).toEqual(
      new Set(having('done')),
    );
    return { done: having('done').length, longestMs: Math.max(...answers.map(({ ms }) => ms)) };
  }
  return { cluster, node: cluster.node('b'), track, summary };
}

type Started = Awaited<ReturnType<typeof started>>;
type Send = (at: number) => Promise<unknown>;

/** Sends `perSecond` commands, whatever the answers are. */
async function load({ cluster, track }: Started, send: Send, perSecond: number, count: number) {
  const begin = cluster.virtual.now();
  for (const at of upTo(count)) {
    await cluster.until(() => cluster.virtual.now() - begin >= (1000 * at) / perSecond);
    void track(at, send(at));
  }
}

it.each<[string, number, (test: Started) => Send]>([
  ['one user', 25, ({ node }) => node.as('ann').command.make],
  ['the program', 25, ({ node }) => node.command.own],
  [
    'a new user each time',
    25,
    ({ node }) =>
      (at) =>
        node.as(`${at}`).command.make(at),
  ],
  [
    'sixty users',
    25,
    ({ node }) =>
      (at) =>
        node.as(`${at % 60}`).command.make(at),
  ],
  [
    'slow commands',
    125,
    ({ node }) =>
      (at) =>
        node.as(`${at}`).command.make(at),
  ],
  [
    'request ids',
    25,
    ({ node }) =>
      (at) =>
        node.as('ann', { requestId: `${at}` }).command.make(at),
  ],
])('answers in time and stays busy at three times its capacity: %s', async (_, runMs, senderOf) => {
  const test = await started(runMs, { timeoutMs: 2000, writeMs: { a: 1, b: 1, c: 1 } });
  const capacity = 1000 / runMs;
  await load(test, senderOf(test), 3 * capacity, 18 * capacity);
  const { done, longestMs } = await test.summary(18 * capacity);
  expect(done).toBeGreaterThan(5 * capacity);
  expect(longestMs).toBeLessThan(3000);
});

it('tells a page that its late commands are not applied', async () => {
  const test = await started(80, { ids: ['b'], writeMs: { b: 1 } });
  await load(test, test.cluster.connect('ann').command.make, 50, 2500);
  const { done, longestMs } = await test.summary(2500);
  expect(done).toBeGreaterThan(850);
  expect(longestMs).toBeLessThan(30_500);
});

it('limits the wait of the commands of a task', async () => {
  const { cluster, node, summary } = await started(50, { timeoutMs: 1000 });
  await cluster.settle(node.as('ann').command.plan());
  expect((await summary(100)).done).toBeLessThan(30);
});

it.each([undefined, 0])('runs a burst of a minute with a timeoutMs of %s', async (timeoutMs) => {
  const { node, track, summary } = await started(40, {
    ids: ['b'],
    ...(timeoutMs === 0 && { timeoutMs }),
  });
  for (const at of upTo(1500)) void track(at, node.as(`${at}`).command.make(at));
  expect((await summary(1500)).done).toBe(1500);
});
