/** The one time limit for commands, timers and queries. */
import { AsyncLocalStorage } from 'node:async_hooks';
import inspector from 'node:inspector';
import { firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { AppError, ContextOf } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { RunLimit } from '../../../adapters/data/app/run/run-limit.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { freeAddresses } from '../../free-addresses.js';
import { newFolder } from './served.js';
import { LinkedCluster, seen } from './slow-link.js';

const { app, command, query, task } = defineApp({
  user: z.string(),
  tables: { counts: table(z.number()) },
});

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());
afterEach(() => void vi.restoreAllMocks());

async function started(maxRunMs = 1000) {
  /** How long each run has lasted, as its `finally` saw it. */
  const runs: number[] = [];
  function work({ db }: Pick<ContextOf<typeof query>, 'db'>, ms: number): number {
    let spent = 0;
    try {
      for (; spent < ms; spent += 100) {
        cluster.block(100);
        db.counts.get('n');
      }
    } catch {
      return -1;
    } finally {
      runs.push(spent);
    }
    return ms;
  }
  const member = query.use((context) => {
    if (context.user === 'bob') work(context, 1e9);
  });
  const program = app({
    act: command(z.number(), work),
    look: query(z.number(), work),
    add: command(({ db }) => db.counts.set('n', 1)),
    title: member(() => 'title'),
    count: member(({ db }) => db.counts.count()),
    own: query(({ user }) => user),
    plan: command(({ schedule }) => schedule({}, 'convert')),
    convert: task(({ run }): Promise<unknown> => (cluster.block(20_000), run('add'))),
  });
  const cluster = new LinkedCluster(program, { ids: ['b'], maxRunMs });
  await cluster.pass(1000);
  return { cluster, runs, ann: cluster.node('b').as('ann') };
}

it.each([
  [1000, 1000, 'done'],
  [1000, 1e9, 'rxraft/aborted'],
  [20_000, 15_000, 'done'],
  [Infinity, 15_000, 'done'],
])(
  'with a limit of %d ms, code of %d ms runs once, unwinds, and is %s',
  async (limit, ms, code) => {
    const { cluster, runs, ann } = await started(limit);
    expect(await cluster.codeOf(ann.command.act(ms))).toBe(code);
    expect(await cluster.codeOf(firstValueFrom(ann.query.look(ms)))).toBe(code);
    expect(runs).toEqual(Array(2).fill(Math.min(ms, limit)));
    expect(
      cluster.reported.map((text) => /: (.*) ran for more than 1000 ms.*maxRunMs/.exec(text)?.[1]),
    ).toEqual(code === 'done' ? [] : ['command act', 'query look']);
    expect(cluster.statusOfB?.notice).toBeUndefined();
  },
);

it('has no limit under a debugger', async () => {
  const { cluster, ann } = await started();
  vi.spyOn(inspector, 'url').mockReturnValue('ws://127.0.0.1');
  expect(await cluster.settle(ann.command.act(3000))).toBe(3000);
});

it('gives a task its whole timeout', async () => {
  const { cluster, ann } = await started();
  const counts = seen(ann.query.count());
  await cluster.settle(ann.command.plan());
  await cluster.until(() => counts.includes(1));
  expect(cluster.reported).toEqual([]);
});

it('holds back only the queries of the user whose guard has looped, but no command', async () => {
  const { cluster, runs, ann } = await started();
  const bob = cluster.connect('bob');
  const values = [bob.query.title(), bob.query.own(), bob.query.count()].map(seen);
  const counts = seen(ann.query.count());
  await cluster.settle(bob.command.add());
  expect(await cluster.codeOf(firstValueFrom(bob.query.title()))).toBe('rxraft/aborted');
  expect([values, counts.at(-1), runs.length]).toEqual([[['rxraft/aborted'], [], []], 1, 1]);
  await cluster.pass(10_000);
  expect(values).toEqual([['rxraft/aborted'], ['bob'], ['rxraft/aborted']]);
  expect(cluster.reported).toHaveLength(2);
});

it('stops a body that users share only once', async () => {
  const { cluster, runs } = await started();
  const values = ['ann', 'eve'].map((user) => seen(cluster.connect(user).query.look(1e9)));
  await cluster.pass(5000);
  expect([values.flat(), runs.length]).toEqual([['rxraft/aborted', 'rxraft/aborted'], 1]);
});

it('keeps a page on its node during the first run of a query, but no longer', async () => {
  const slow = query((): number => (cluster.silentUntil = cluster.virtual.now() + 9000));
  const cluster = new LinkedCluster(app({ slow, quick: query(() => 1) }));
  const page = cluster.page({ authenticate: () => 'ann' });
  await cluster.settle(firstValueFrom(page.query('slow', null)));
  expect(cluster.connections).toBe(1);
  await cluster.settle(firstValueFrom(page.query('quick', null)));
  cluster.changeNetwork();
  await cluster.pass(7000);
  expect(cluster.connections).toBe(2);
});

it('stops a loop without db by force, and then advises a restart', async () => {
  const [listen = ''] = await freeAddresses(1);
  const loop = query(() => {
    for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  });
  const onError = vi.fn();
  const node = startApp(app({ loop }), {
    listen,
    folder: newFolder(),
    maxRunMs: 500,
    onError,
    onWarning: vi.fn(),
  });
  onTestFinished(node.stop);
  await expect(firstValueFrom(node.as('ann').query.loop())).rejects.toThrow('query loop ran for');
  expect(onError).toHaveBeenCalledOnce();
  const status = await fetch(`http://${listen}/status`);
  expect(await status.text()).toMatch(/stopped query loop by force.*restart a/);
});

it('runs the guarded queries of a slice under one watchdog', async () => {
  const { cluster } = await started();
  const watch = vi.spyOn(RunLimit.prototype, 'watch');
  const users = ['ann', 'eve', 'joe'];
  const titles = users.map((user) => seen(cluster.node('b').as(user).query.title()));
  await cluster.pass(1000);
  expect(titles).toEqual([['title'], ['title'], ['title']]);
  expect(watch.mock.calls.filter(([name]) => name === 'a query')).toHaveLength(1);
});

it('stops only the guard that loops, and keeps the async contexts of a slice apart', async () => {
  const storage = new AsyncLocalStorage<string>();
  const entering = query.use(({ user }) => {
    if (user !== 'guest') storage.enterWith(user);
    if (user === 'bob') for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  });
  const [listen = ''] = await freeAddresses(1);
  const node = startApp(app({ entered: entering(() => storage.getStore() ?? 'none') }), {
    listen,
    folder: newFolder(),
    maxRunMs: 500,
    onError: vi.fn(),
    onWarning: vi.fn(),
  });
  onTestFinished(node.stop);
  const values = ['ann', 'guest', 'bob', 'guest', 'eve'].map((user) =>
    firstValueFrom(node.as(user).query.entered()).catch(
      (error: unknown) => (error as AppError).code,
    ),
  );
  expect(await Promise.all(values)).toEqual(['ann', 'none', 'rxraft/aborted', 'none', 'eve']);
});

it.each([0, -1, NaN, '10', null])('refuses a maxRunMs of %o', (value) => {
  expect(() => new AppCluster(app({}), { maxRunMs: value as number })).toThrow('maxRunMs');
});
