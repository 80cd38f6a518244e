/** Commands: their failures, repetitions and limits. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import type { CommandContext } from '../../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const tables = { counts: table(z.number()), texts: table(z.string()) };
const { command, task, app } = defineApp({ user: z.string(), tables });
type Work = (context: CommandContext<string, typeof tables>) => unknown;
const long = (length: number): string => 'x'.repeat(length);
const raise = (error: unknown): never => {
  throw error;
};

const counter = app({
  add: command(z.number(), ({ db }, step) => {
    db.counts.set('n', (db.counts.get('n') ?? 0) + step);
    return db.counts.get('n');
  }),
  put: command(z.tuple([z.string(), z.number()]), ({ db }, [key, length]) => {
    db.texts.set(key, long(length));
    return key === 'echo' && db.texts.get(key);
  }),
  remove: command(z.string(), ({ db }, key) => db.texts.delete(key)),
});

it.each<[string, string, string[], Work]>([
  ['a refusal', 'taken', [], () => raise(new Refused('taken'))],
  ['an exception', 'rxraft/internal', ['secret'], () => raise(new Error('secret'))],
  ['a promise', 'rxraft/internal', ['not be async'], () => Promise.reject(new Error('secret'))],
  ['a Map as result', 'rxraft/internal', ['not JSON'], () => new Map()],
  ['an unknown timer', 'rxraft/internal', ['"secret"'], (c) => c.schedule({}, 'secret')],
  ['a bad timer input', 'rxraft/internal', ['schedule add'], (c) => c.schedule({}, 'add', '')],
  ['a bad time', 'rxraft/internal', ['finite'], (c) => c.schedule({ afterMs: NaN }, 'add', 1)],
  [
    'a bad timer key',
    'rxraft/internal',
    ['string'],
    (c) => c.schedule({ key: {} as never }, 'add', 1),
  ],
  ['no key to cancel', 'rxraft/internal', ['string'], (c) => c.cancel('add', undefined as never)],
])('writes nothing after %s, and shows no internals', async (_, code, reports, work) => {
  const run = command((context) => {
    context.db.counts.set('n', 1);
    context.schedule({}, 'add', 1);
    return work(context);
  });
  const cluster = new SteppedCluster(app({ ...counter.procedures, run }));
  const error = await cluster.settle(cluster.connect('ann').command.run()).catch((e: unknown) => e);
  expect(error).toMatchObject({ code, outcome: 'notApplied' });
  expect(error instanceof Refused).toBe(code === 'taken');
  expect(JSON.stringify(error)).not.toContain('secret');
  expect(cluster.reported).toEqual(reports.map((text): unknown => expect.stringContaining(text)));
  expect(await cluster.select((db) => db.counts.count())).toBe(0);
});

it.each<[string, () => unknown]>([
  ['must not be async', () => app({ run: command(async () => Promise.resolve()) })],
  ['choose another name', () => app({ then: command(() => 1) })],
  ['give a schema', () => app({ run: command({} as never, () => 1) })],
  ['no command other', () => app({ run: task(z.null(), () => [], { onFailed: 'other' }) })],
  ['a number from 1', () => app({ run: task(z.null(), () => [], { attempts: 0 }) })],
  ['a task has attempts', () => app({ run: task(z.null(), () => [], { retries: 1 } as never) })],
  ['table(schema)', () => defineApp({ user: z.string() } as never)],
])('refuses the definition: %s', (message, define) => {
  expect(define).toThrow(message);
});

it.each<[string, number, (size: number) => Work]>([
  ['written records', 1000, (n) => (c) => upTo(n).forEach((at) => c.db.counts.set(`${at}`, 1))],
  [
    'written bytes',
    3,
    (n) => (c) => upTo(n).forEach((at) => c.db.texts.set(`${at}`, long(524_000))),
  ],
  ['a key', 2048, (n) => (c) => c.db.counts.set(long(n), 1)],
  ['a record', 2 ** 20 - 5, (n) => (c) => c.db.texts.set('a', long(n))],
  ['a result', 65, (n) => () => long(n * 1000)],
  ['a timer', 262, (n) => (c) => c.schedule({}, 'remove', long(n * 1000))],
  ['records read', 100, (n) => (c) => upTo(n).forEach(() => c.db.counts.get('n'))],
])('has a limit for %s', async (_, most, work) => {
  const run = command(z.number(), (context, size) => work(size)(context));
  const userLimits = { recordsRead: 100 };
  const cluster = new SteppedCluster(app({ ...counter.procedures, run }), { userLimits });
  const ann = cluster.connect('ann');
  expect(await cluster.codeOf(ann.command.run(most))).toBe('done');
  expect(cluster.reported).toEqual([]);
  expect(await cluster.codeOf(ann.command.run(most + 1))).toBe('rxraft/limit');
});

it('applies a requestId once for each user, also after a restart', async () => {
  const cluster = new SteppedCluster(counter, {
    userLimits: { requestIds: 2 },
    snapshotEvery: { entries: 2 },
  });
  expect(await cluster.request('ann', 'r', 'add', 1)).toBe(1);
  expect(await cluster.request('bob', 'r', 'add', 1)).toBe(2);
  expect(await cluster.request('ann', 'r', 'add', 5)).toBe('rxraft/invalid');
  expect(await cluster.request('ann', 's', 'add', 'one')).toBe('rxraft/invalid');
  expect(await cluster.request('ann', 't', 'add', 1)).toBe('rxraft/limit');
  await cluster.deploy(counter);
  expect(await cluster.request('ann', 'r', 'add', 1)).toBe(1);
  expect(await cluster.request('bob', 't', 'add', 1)).toBe(3);
});

it('keeps fewer long results of a user than short ones', async () => {
  const cluster = new SteppedCluster(counter, { userLimits: { requestIds: 10 } });
  expect(await cluster.request('ann', 'r', 'put', ['echo', 6000])).toBe(long(6000));
  expect(await cluster.request('ann', 's', 'put', ['echo', 7000])).toBe('rxraft/limit');
  expect(await cluster.select((db) => db.texts.get('echo'))).toBe(long(6000));
  expect(await cluster.request('ann', 't', 'add', 1)).toBe(1);
});

it('gives out each number of a hot record once, while leaders change', async () => {
  const cluster = new SteppedCluster(counter, { writeMs: { a: 15, b: 25, c: 35 } });
  const pages = cluster.ids.map((id) => cluster.connect(id, [id, ...cluster.ids]));
  const numbers = [];
  for (const at of upTo(200)) {
    if (at % 35 === 30) cluster.cut$.next(['abc'.charAt(Math.floor(at / 35) % 3)]);
    numbers.push(...pages.map((page) => page.command.add(1)));
    await cluster.pass(40);
  }
  cluster.cut$.next([]);
  expect(new Set(await cluster.settle(Promise.all(numbers))).size).toBe(600);
  expect(await cluster.select((db) => db.counts.get('n'))).toBe(600);
});

it('overwrites and deletes in a full store', async () => {
  const cluster = new SteppedCluster(counter, { maxStateBytes: 20_000 });
  const { put, remove } = cluster.connect('ann').command;
  const codes = [];
  for (const at of upTo(5)) codes.push(await cluster.codeOf(put([`${at}`, 4000])));
  expect(codes).toEqual(['done', 'done', 'done', 'done', 'rxraft/full']);
  expect(await cluster.codeOf(put(['0', 4000]))).toBe('done');
  expect(await cluster.codeOf(put(['5', 4000]))).toBe('rxraft/full');
  expect(await cluster.settle(remove('0'))).toBe(true);
  expect(await cluster.codeOf(put(['5', 4000]))).toBe('done');
});

it('reserves no room for a command that did not fit', async () => {
  const cluster = new SteppedCluster(counter, { maxStateBytes: 20_000, writeMs: { a: 5 } });
  const { put } = cluster.connect('ann').command;
  const both = await cluster.settle(Promise.allSettled([put(['a', 30_000]), put(['b', 1])]));
  expect(both.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
});

it('limits the results that a full store keeps, and still deletes', async () => {
  const cluster = new SteppedCluster(counter, { maxStateBytes: 1_000_000 });
  for (const at of upTo(30)) await cluster.request('ann', `${at}`, 'put', ['echo', 60_000]);
  expect(cluster.statusOfB?.bytes).toBeLessThan(1_200_000);
  expect(await cluster.request('bob', 'r', 'remove', 'echo')).toBe(true);
});
