/** Migrations that take long, fail or fill the store, and rolling deploys with them. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, migration, table } from '../../../adapters/data/app/index.js';
import { CodeRunner } from '../../../adapters/data/app/leader/supervision/code-runner.js';
import { RanTooLong } from '../../../adapters/data/app/run/run-limit.js';
import type { AppClusterOptions } from '../../../adapters/tools/testing/app-cluster.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

type Migrate = (old: string, key: string) => string | null;

function version(change?: Migrate) {
  const rows = table(
    z.string(),
    change && { migrations: { change: migration(change, { mayDelete: Infinity }) } },
  );
  const tables = { rows, files: table(z.string()) };
  const { command, app } = defineApp({ user: z.string(), tables });
  return app({
    fill: command.internal(({ db }) => upTo(1000).forEach((n) => db.rows.set(`${1000 + n}`, 'a'))),
    file: command.internal(z.number(), ({ db }, size) => db.files.set('f', 'f'.repeat(size))),
    first: command.internal(({ db }) => db.rows.first()),
  });
}

class Deployed extends SteppedCluster<ReturnType<typeof version>> {
  static async filled(options?: AppClusterOptions): Promise<Deployed> {
    const cluster = new Deployed(version(), options);
    await cluster.settle(cluster.node('a').command.fill());
    await cluster.pass(200);
    return cluster;
  }

  unreadiness(id = 'b'): string | undefined {
    return this.sessions.get(id)?.node.options.machine.status().unreadiness;
  }

  values(id = 'b'): Promise<string[]> {
    return this.select((db) => [...new Set(db.rows.values())], id);
  }
}

const append: Migrate = (old) => `${old}b`;
const failingAt =
  (bad: string): Migrate =>
  (old, key) => {
    if (key === bad) throw new Error('no');
    return `${old}b`;
  };

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());
afterEach(() => void vi.restoreAllMocks());

it('completes a rolling deploy that waits for each node, and begins with a follower', async () => {
  const cluster = await Deployed.filled();
  for (const id of ['c', 'b', 'a']) {
    const node = await cluster.deploy(version(append), [id]);
    expect(await cluster.values(id)).toEqual(['ab']);
    expect(cluster.unreadiness(id)).toBeUndefined();
    await cluster.pass(5000);
    expect(await cluster.settle(node.command.first())).toBe('ab');
  }
});

it('returns the leadership to the old program if a migration fails at once', async () => {
  const cluster = await Deployed.filled();
  await cluster.deploy(version(failingAt('1005')), ['c']);
  await cluster.pass(6000);
  expect(cluster.reported).toHaveLength(1);
  expect(await cluster.settle(cluster.node('a').command.first())).toBe('a');
  await cluster.deploy(version(append), ['c']);
  expect(await cluster.values('c')).toEqual(['ab']);
});

it('shows where a migration has failed, reads other tables, and doubles its pauses', async () => {
  const cluster = await Deployed.filled();
  await cluster.deploy(version(failingAt('1700')));
  await expect(cluster.values()).rejects.toThrow('500 of 1000 records are done, and it has failed');
  expect(await cluster.select((db) => db.files.count())).toBe(0);
  await cluster.pass(100_000);
  expect(cluster.reported).toEqual(
    Array(4).fill(expect.stringContaining('change of rows, at the key "1700": no')),
  );
});

it('ends a batch by time', async () => {
  const cluster = await Deployed.filled();
  const seen = new Set<unknown>();
  await cluster.deploy(
    version((old) => {
      cluster.virtual.frame += 5;
      cluster.virtual.maxFrames += 5;
      seen.add(cluster.unreadiness(cluster.leading));
      return `${old}b`;
    }),
  );
  await cluster.until(() => cluster.unreadiness() === undefined);
  expect(await cluster.values()).toEqual(['ab']);
  expect(seen.size).toBeGreaterThanOrEqual(100);
});

it('names the batch at which leaders are lost, and pauses longer each time', async () => {
  const cluster = await Deployed.filled({ writeMs: { a: 30, b: 30, c: 30 } });
  let crashes = 0;
  const crashing = version((old, key) => {
    if (key !== '1510') return `${old}b`;
    crashes += 1;
    cluster.cut$.next([cluster.leading]);
    throw new Error('this leader logs nothing more');
  });
  await cluster.deploy(crashing);
  const times: number[] = [];
  for (const count of [1, 2, 3, 4, 5, 6]) {
    await cluster.until(() => crashes === count);
    times.push(cluster.virtual.now());
    const lost = cluster.leading;
    await cluster.until(() => ![lost, ''].includes(cluster.leading));
    cluster.cut$.next([]);
  }
  await cluster.until(() => cluster.reported.length > 0);
  expect(cluster.reported[0]).toContain('change of rows, at the key "1500": 3 leaders in a row');
  const gaps = times.slice(1).map((time, at) => time - (times[at] ?? 0));
  expect(Math.max(...gaps.slice(0, 2))).toBeLessThan(4000);
  expect(gaps.at(-1)).toBeGreaterThan(32_000);
  await cluster.deploy(crashing);
  await cluster.pass(30_000);
  expect(crashes).toBe(6);
  await cluster.deploy(version(append));
  expect(await cluster.values()).toEqual(['ab']);
});

it('runs a record again that the watchdog has stopped on a frozen leader', async () => {
  const cluster = await Deployed.filled();
  await cluster.deploy(version(append), ['c']);
  const { runLimit } = cluster.runtimeOf('c');
  vi.spyOn(runLimit, 'run').mockImplementationOnce(() => {
    // The watchdog ends the slice at the thaw, when the others have elected another leader.
    const error = new RanTooLong('migration', 10_000);
    (run.mock.contexts.at(-1) as CodeRunner).onStopped(error);
    cluster.cut$.next(['c']);
    throw error;
  });
  const run = vi.spyOn(CodeRunner.prototype, 'run');
  await cluster.until(() => cluster.cut$.value.length > 0 && !['c', ''].includes(cluster.leading));
  cluster.cut$.next([]);
  await cluster.pass(5000);
  expect([cluster.unreadiness('c'), cluster.reported]).toEqual([undefined, []]);
});

it('does not begin a migration that would fill the store', async () => {
  const cluster = await Deployed.filled({ maxStateBytes: 120_000 });
  await cluster.deploy(version(() => 'x'.repeat(100)));
  await expect(cluster.values()).rejects.toThrow('0 of 1000 records are done, and the store has');
  expect(cluster.reported).toEqual([expect.stringMatching(/maxStateBytes above about 14\d{4},/)]);
  await cluster.deploy(version());
  expect(await cluster.values()).toEqual(['a']);
});

it.each<[string, (cluster: Deployed) => Promise<unknown>]>([
  ['another table shrinks', (cluster) => cluster.settle(cluster.node('a').command.file(0))],
  ['it deletes records', (cluster) => cluster.deploy(version(() => null))],
])('continues a migration that has filled the store when %s', async (_, makeRoom) => {
  const cluster = await Deployed.filled({ maxStateBytes: 200_000 });
  await cluster.settle(cluster.node('a').command.file(110_000));
  await cluster.deploy(version((old, key) => (key < '1250' ? old : 'x'.repeat(100))));
  await expect(cluster.values()).rejects.toThrow('500 of 1000 records are done, and the store has');
  await makeRoom(cluster);
  expect(await cluster.values()).toHaveLength(2);
});

it('names a table that the program lacks, until a migration has emptied it', async () => {
  const cluster = await Deployed.filled();
  const without = defineApp({ user: z.string(), tables: { row: table(z.string()) } }).app({});
  await cluster.deploy(without);
  await cluster.pass(3000);
  expect(cluster.statusOfB?.notice).toContain('that its program lacks (rows)');
  await cluster.deploy(version(() => null));
  expect(await cluster.values()).toEqual([]);
  await cluster.deploy(without);
  await cluster.pass(3000);
  expect(cluster.statusOfB?.notice).toBeUndefined();
});
