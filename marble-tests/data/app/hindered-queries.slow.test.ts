/** Queries that are slow, wait for a migration, or meet restored data. */
import { createServer } from 'node:http';
import { join } from 'node:path';
import { Command } from 'commander';
import * as fc from 'fast-check';
import { firstValueFrom, noop } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { AppState } from '../../../adapters/data/app/data/app-state.js';
import { Reader } from '../../../adapters/data/app/data/reader.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { EarlierReader, EarlierState } from '../../../adapters/data/app/live/earlier-state.js';
import { addBackupCommands } from '../../../adapters/tools/cli/restore/backup-commands.js';
import { Slices } from '../../../adapters/data/store/slices.js';
import { toBytes } from '../../../adapters/data/store/keys.js';
import { ann } from './notes.js';
import { authenticate, listen, newFolder, page, patiently, startOne } from './served.js';
import { LinkedCluster, seen } from './slow-link.js';
import { upTo } from './stepped-cluster.js';

function version(migrations = {}, spend: (ms: number) => void = noop) {
  const { command, query, app } = defineApp({
    user: z.string(),
    tables: { counts: table(z.number()), prices: table(z.number(), { migrations }) },
  });
  return app({
    add: command(({ db }) => db.counts.set('n', (db.counts.get('n') ?? 0) + 1)),
    fill: command(({ db }) => upTo(900).forEach((n) => db.prices.set(String(n), n))),
    price: query(({ db }) => db.prices.get('1')),
    count: query(z.number(), ({ db, user }, ms) => {
      spend(ms);
      return user && (db.counts.get('n') ?? 0);
    }),
  });
}

describe('a migration', () => {
  const [good, bad] = [{ double: (n: number) => 2 * n }, { double: () => 'no number' }];

  async function deployed(migrations: object) {
    const cluster = new LinkedCluster(version());
    await cluster.settle(cluster.node('a').as('ann').command.fill());
    await cluster.deploy(version(migrations));
    await cluster.pass(3000);
    return cluster;
  }

  it('holds up only the queries on its table, and they go on afterwards', async () => {
    const cluster = await deployed(bad);
    const { query, command, status$ } = cluster.connect('ann', ['b', 'c', 'a']);
    const [prices, counts] = [seen(query.price()), seen(query.count(0))];
    await cluster.settle(command.add());
    await cluster.pass(10_000);
    const statuses = seen(status$);
    await cluster.pass(20_000);
    expect([prices, counts, statuses]).toEqual([[], [0, 1], [{ type: 'live' }]]);
    await cluster.deploy(version(good));
    await cluster.pass(8000);
    expect(prices).toEqual([2]);
  });

  it('that its node lacks moves a page on, ever more rarely', async () => {
    const cluster = await deployed(good);
    await cluster.deploy(version(), ['c']);
    const [free, bound] = [cluster.connect('ann', ['c', 'b']), cluster.connect('ann', ['c'])];
    const prices = [seen(free.query.price()), seen(bound.query.price())];
    await cluster.pass(20_000);
    const statuses = seen(bound.status$);
    await cluster.pass(30_000);
    expect([...prices, statuses]).toEqual([[2], [], [{ type: 'live' }]]);
  });
});

describe('slow queries', () => {
  /** The time of a query passes on the clock of the scheduler, and delays no timer. */
  async function started() {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    let spentMs = 0;
    const cluster = new LinkedCluster(version({}, (ms) => (spentMs += ms)));
    const { queries, runtime, scheduler } = cluster.sessionsOf('b');
    const slices: number[] = [];
    const own = {
      now: () => spentMs,
      schedule: (work: () => void) => scheduler.schedule(work, 10),
    };
    Object.assign(queries, { scheduler: own, slices: new Slices(own as never) });
    vi.spyOn(runtime.runLimit, 'watch').mockImplementation((_, work) => {
      const before = spentMs;
      work();
      slices.push(spentMs - before);
      return null;
    });
    await cluster.pass(1000);
    return { cluster, slices, warn, api: cluster.connect('ann', ['b']) };
  }

  it('run in slices, and still move together while the data keeps changing', async () => {
    const { cluster, slices, api } = await started();
    const counts = upTo(30).map((n) => seen(api.query.count(6 + n / 1e6)));
    // Long enough for several rests.
    for (let count = 0; count < 400; count += 1) {
      await cluster.settle(cluster.node('a').as('bob').command.add());
    }
    await cluster.settle(api.command.add());
    expect(new Set(counts.map(String)).size).toBe(1);
    expect(counts[0]?.length).toBeGreaterThan(3);
    expect(counts[0]?.at(-1)).toBe(401);
    expect(Math.max(...slices)).toBeCloseTo(12);
  });

  it('are named in a warning', async () => {
    const { cluster, warn, api } = await started();
    await cluster.settle(firstValueFrom(api.query.count(600)));
    expect(warn.mock.calls.join()).toContain('query count');
  });

  it('read an earlier state as it was', async () => {
    const key = fc.constantFrom(...Array.from('abcdefg'));
    const writes = fc.array(fc.tuple(key, fc.option(fc.nat(9), { freq: 2 })));
    const property = fc.property(writes, writes, key, key, (before, after, start, end) => {
      const state = new AppState(version(), Infinity, () => 0);
      const write = ([at, n]: [string, number | null]): unknown =>
        state.store.change({
          type: n === null ? 'delete' : 'put',
          key: toBytes(at),
          value: Uint8Array.of(n ?? 0),
          condition: null,
        });
      const read = (reader: Reader): string =>
        [
          reader.get(start),
          reader.count({ start, end }),
          ...[false, true].map((isReversed) => reader.list({ start, end }, isReversed, 3)),
        ].join(';');
      before.forEach(write);
      const [expected, { replaced }] = [read(new Reader(state)), new EarlierState(state, noop)];
      after.forEach(write);
      expect(read(new EarlierReader(state, replaced))).toBe(expected);
    });
    await fc.assert(property, { numRuns: 1000 });
  });
});

it('a page learns that the data was restored, and goes on with it', async () => {
  const server = createServer();
  const node = await startOne();
  node.attach(server, { authenticate });
  const api = page(`${await listen(server)}/live?ann`);
  const [counts, statuses] = [seen(api.query.count('left')), seen(api.status$)];
  await api.command.add();
  const [file, folder, program] = [join(newFolder(), 'backup'), newFolder(), new Command()];
  const log = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => log.mockRestore());
  addBackupCommands(program);
  const run = (...words: string[]) => program.parseAsync(words, { from: 'user' });
  await run('backup', file, '--nodes', node.address);
  await node.disconnect(ann);
  await api.command.add();
  await node.stop();
  expect(JSON.stringify(statuses)).not.toContain('isRestored');
  await run('restore', file, '--data', folder, '--id', 'a', '--cluster', 'second');
  (await startOne({ folder, cluster: 'second' })).attach(server, { authenticate });
  await expect.poll(() => statuses, patiently).toContainEqual({ type: 'live', isRestored: true });
  await api.command.add();
  expect(counts).toEqual([0, 1, 2, 1, 2]);
});
