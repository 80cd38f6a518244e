/** Programs that change, on data that stays. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { defineApp, migration, table } from '../../../adapters/data/app/index.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const Row = z.object({ n: z.number() });
type Row = z.infer<typeof Row>;
const byN = { unique: ['n'] } as const;
const plusOne = ({ n }: Row): Row => ({ n: n + 1 });

function version(ofRows: object = {}, ofOthers: object = {}) {
  const tables = { rows: table(Row, ofRows), others: table(Row, ofOthers) };
  const { command, app } = defineApp({ user: z.string(), tables });
  return app({
    append: command.internal(z.array(z.number()), ({ db }, numbers) => {
      for (const n of numbers) db.rows.set(`${10_000 + db.rows.count()}`, { n });
    }),
    later: command.internal(({ schedule }) => schedule({}, 'append', [-1])),
    remove: command.internal(z.string(), ({ db }, key) => db.rows.delete(key)),
    all: command.internal(({ db }) => db.rows.values().map(({ n }) => n)),
    others: command.internal(({ db }) => db.others.count()),
  });
}

async function filled(numbers: number[], options: object = {}) {
  const cluster = new SteppedCluster(version(), {
    snapshotEvery: { entries: 4 },
    writeMs: { a: 20, b: 20, c: 20 },
    ...options,
  });
  for (let at = 0; at < numbers.length; at += 1000) {
    await cluster.settle(cluster.node('a').command.append(numbers.slice(at, at + 1000)));
  }
  return { cluster, all: () => cluster.settle(cluster.node('b').command.all()) };
}

it('gets new code, a table and an index in a rolling deploy, and keeps its records', async () => {
  const { cluster } = await filled([9, 8]);
  const Wider = Row.extend({ note: z.string().default('new') });
  const tables = { added: table(Row), rows: table(Wider, { indexes: { byN } }) };
  const { command, app } = defineApp({ user: z.string(), tables });
  const next = app({
    ...version().procedures,
    all: command.internal(({ db }) => [db.added.count(), db.rows.byN().range({ gt: 1 }).values()]),
  });
  for (const [at, id] of ['c', 'b', 'a'].entries()) {
    const node = await cluster.deploy(next, [id]);
    await cluster.settle(node.command.append([at]));
    expect(await cluster.settle(node.read((db) => db.rows.byN().count()))).toBe(3 + at);
  }
  const all = await cluster.settle(cluster.node('b').command.all());
  expect(all).toEqual([0, [2, 8, 9].map((n) => ({ n, note: 'new' }))]);
});

it('shows the duplicates below a new unique index, and allows no more', async () => {
  const { cluster, all } = await filled([1, 1, 1, 2]);
  const { command } = await cluster.deploy(version({ indexes: { byN } }));
  expect(await cluster.codeOf(command.append([1]))).toBe('duplicate');
  expect(cluster.statusOfB?.notice).toContain('2 duplicates in the unique index rows.byN');
  for (const key of ['10000', '10002']) await cluster.settle(command.remove(key));
  expect(await all()).toEqual([1, 2]);
  expect(cluster.statusOfB?.notice).toBeUndefined();
});

it('takes the first command of a new cluster that has migrations', async () => {
  const cluster = new SteppedCluster(version({ migrations: { plusOne, again: plusOne } }), {
    writeMs: { a: 20 },
  });
  await cluster.settle(cluster.node('a').command.append([1]));
  expect(await cluster.select((db) => db.rows.values())).toEqual([{ n: 1 }]);
});

it('migrates each record once, through a failover between batches and a restart', async () => {
  const { cluster, all } = await filled(upTo(1600));
  let runs = 0;
  const counted = (row: Row): Row => {
    runs += 1;
    if (runs === 700) cluster.cut$.next(['a']);
    return plusOne(row);
  };
  const next = version({ migrations: { counted } });
  await cluster.deploy(next);
  await cluster.pass(3000);
  cluster.cut$.next([]);
  await cluster.deploy(next);
  expect(await all()).toEqual(upTo(1600).map((n) => n + 1));
  // The batch that was cut off has run again.
  expect(runs).toBeGreaterThan(1600);
});

it('runs two migrations in a row, and checks only the last shape', async () => {
  const { cluster, all } = await filled([0, 1, 2]);
  const toText = migration(({ n }: Row) => (n === 1 ? null : `${n}5`), { mayDelete: 1 });
  await cluster.deploy(
    version({ migrations: { toText, back: (text: string) => ({ n: Number(text) }) } }),
  );
  expect(await all()).toEqual([5, 25]);
});

it('checks a unique index only among the migrated records', async () => {
  const { cluster, all } = await filled([1, 2, 3]);
  await cluster.deploy(version({ indexes: { byN }, migrations: { plusOne } }));
  expect(await all()).toEqual([2, 3, 4]);
  await cluster.deploy(
    version({ indexes: { byN }, migrations: { plusOne, same: () => ({ n: 3 }) } }),
  );
  await cluster.pass(2000);
  expect(cluster.reported).toEqual([expect.stringContaining('"10001": another record has this n')]);
});

it('blocks only the table whose migration throws, and keeps its timers', async () => {
  const { cluster, all } = await filled([1]);
  const good = { migrations: { plusOne } };
  const { command } = await cluster.deploy(version({ migrations: { plusOne: () => ({}) } }, good));
  expect(await cluster.settle(command.others())).toBe(0);
  await cluster.settle(command.later());
  expect(await cluster.codeOf(command.all())).toBe('rxraft/unavailable');
  expect(cluster.reported[0]).toContain('plusOne of rows, at the key "10000"');
  expect(cluster.statusOfB?.notice).toContain('waits for the migration plusOne of rows');
  await cluster.deploy(version(good, good));
  await cluster.pass(3000);
  expect(await all()).toEqual([2, -1]);
});

it('keeps an old program away from a migrated table', async () => {
  const { cluster, all } = await filled([1]);
  await cluster.deploy(version({ migrations: { plusOne } }));
  expect(await all()).toEqual([2]);
  const { command } = await cluster.deploy(version());
  await expect(cluster.settle(command.append([1]))).rejects.toThrow('lacks the migration plusOne');
  expect(await cluster.settle(command.others())).toBe(0);
});

it('does not blame a refusal on an index whose name has "migration"', async () => {
  const { cluster } = await filled([1, 1], { limits: { maxPending: 1 } });
  const { command } = await cluster.deploy(version({ indexes: { emigration: byN } }));
  await cluster.settle(command.others());
  await cluster.pass(1000);
  const calls = [command.others(), command.others()];
  await expect(cluster.settle(Promise.all(calls))).rejects.toThrow('pending requests');
});
