/** What a migration logs, and how an operator corrects the record at which it fails. */
import { noop } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { Admin } from '../../../adapters/data/app/admin/admin.js';
import { answerApp } from '../../../adapters/data/app/admin/dashboard/answers.js';
import { defineApp, migration, table } from '../../../adapters/data/app/index.js';
import type { Sessions } from '../../../adapters/data/app/live/sessions.js';
import { plainValues } from '../../../adapters/data/app/model/users.js';
import { toBytes } from '../../../adapters/data/store/internal.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const Row = z.object({ n: z.number() });
type Row = z.infer<typeof Row>;

function version(migrations = {}, defaults = {}) {
  const tables = { rows: table(Row, { migrations, defaults }) };
  const { command, app } = defineApp({ user: z.string(), tables });
  return app({
    fill: command.internal(z.number(), ({ db }, count) => {
      for (const n of upTo(count)) db.rows.set(`${1000 + n}`, { n });
    }),
  });
}

/** Multiplies by ten, and deletes negative numbers. */
const failingAt =
  (odd: number) =>
  ({ n }: Row): Row | null => {
    if (n === odd) throw new Error('odd');
    return n < 0 ? null : { n: n * 10 };
  };

class Shop extends SteppedCluster<ReturnType<typeof version>> {
  get admin(): Admin {
    const who = { name: 'ann', role: 'admin', prefixes: [], address: '' } as const;
    return new Admin(this.sessions.get('b') as Sessions, noop, who);
  }

  async failWith(migrations: object, ids = this.ids): Promise<void> {
    await this.deploy(version(migrations, { note: 'new' }), ids);
    await this.until(() => this.reported.length > 0);
  }

  async correct(key: string, text: string): Promise<void> {
    const row = await this.settle(this.admin.get('rows', key));
    await this.settle(this.admin.set('rows', key, text, { ifRevision: row?.revision }));
  }

  numbers(id = 'b'): Promise<number[]> {
    return this.select((db) => db.rows.values().map(({ n }) => n), id);
  }
}

async function filled(count: number) {
  const logged: string[] = [];
  const warn = vi.spyOn(console, 'warn').mockImplementation((text: string) => logged.push(text));
  onTestFinished(() => warn.mockRestore());
  const cluster = new Shop(version(), { writeMs: { a: 20, b: 20, c: 20 } });
  await cluster.settle(cluster.node('a').command.fill(count));
  return { cluster, logged };
}

it('goes on at once after a correction, which passes each open migration once', async () => {
  const { cluster } = await filled(300);
  await cluster.failWith({ tenfold: failingAt(280), plusOne: ({ n }: Row) => ({ n: n + 1 }) });
  expect(cluster.reported[0]).toMatch(/rxraft get rows\/1280.*rxraft set .*shape before/);
  await cluster.correct('1280', '{"n":7}');
  await cluster.pass(1000);
  expect(cluster.statusOfB?.unreadiness).toBeUndefined();
  expect(await cluster.numbers()).toEqual(upTo(300).map((n) => (n === 280 ? 71 : n * 10 + 1)));
});

it('goes on at once when the record is deleted', async () => {
  const { cluster } = await filled(3);
  await cluster.failWith({ tenfold: failingAt(1) });
  await cluster.settle(cluster.admin.delete('rows', '1001'));
  await cluster.pass(1000);
  expect(cluster.statusOfB?.unreadiness).toBeUndefined();
  expect(await cluster.numbers()).toEqual([0, 20]);
});

it('begins after a correction under the old program, which leads again', async () => {
  const { cluster } = await filled(3);
  await cluster.failWith({ tenfold: failingAt(1) }, ['c']);
  await cluster.pass(5000);
  expect(cluster.leading).not.toBe('c');
  await cluster.settle(cluster.admin.set('rows', '1001', '{"n":7}'));
  await cluster.pass(3000);
  expect(await cluster.numbers('c')).toEqual([0, 70, 20]);
});

it('shows the record as the migration gets it, and takes it from the dashboard', async () => {
  const { cluster } = await filled(2);
  await cluster.failWith({ wrap: ({ n }: Row) => ({ n, isWrapped: true }), tenfold: failingAt(1) });
  const row = await cluster.settle(cluster.admin.get('rows', '1001'));
  expect(row?.record).toBe('{"n":1,"isWrapped":true}');
  expect(row?.fault).toContain('shape before the migration tenfold');
  const save = { type: 'save', table: 'rows', key: '1001', json: '{"n":"7"}' } as const;
  const request = { ...save, revision: row?.revision ?? 0 };
  await cluster.settle(answerApp(cluster.runtimeOf('b'), cluster.admin, request));
  expect(await cluster.numbers()).toEqual([0, 70]);
});

it('refuses a correction that would fail or vanish, other records, and an import', async () => {
  const { cluster } = await filled(3);
  await cluster.failWith({ tenfold: failingAt(1) });
  const set = (key: string, text: string) => cluster.correct(key, text);
  await expect(set('1001', '{"n":1}')).rejects.toThrow('would fail again: odd');
  await expect(set('1001', '{"m":1}')).rejects.toThrow('would fail again: a record of rows');
  await expect(set('1001', '{"n":-1}')).rejects.toThrow('would delete');
  await expect(set('1002', '{"n":5}')).rejects.toThrow('waits for the migration tenfold');
  const edit = { type: 'set', table: 'rows', key: '1001', record: '{"n":5}' } as const;
  const imported = await cluster.settle(cluster.admin.edit([edit]));
  expect(imported).toMatchObject({ count: 0, error: { code: 'rxraft/needs-revision' } });
  expect((await cluster.settle(cluster.admin.get('rows', '1001')))?.record).toBe('{"n":1}');
});

it('puts no key into a command that a shell would interpret', async () => {
  const { cluster } = await filled(0);
  await cluster.settle(cluster.admin.set('rows', 'a; b', '{"n":1}'));
  await cluster.failWith({ tenfold: failingAt(1) });
  expect(cluster.reported[0]).toMatch(/at the key "a; b".*rxraft get rows\/KEY/);
});

it('logs exact counts and its first revision, across failovers and restarts', async () => {
  const { cluster, logged } = await filled(900);
  const lastWrite = (await cluster.settle(cluster.admin.get('rows', '1000')))?.revision ?? NaN;
  let runs = 0;
  const change = ({ n }: Row): Row | null => {
    runs += 1;
    if (runs === 300) cluster.cut$.next([cluster.leading]);
    if (runs === 900) throw new Error('once');
    return n % 3 === 2 ? null : { n: n % 3 === 0 ? n + 1 : n };
  };
  const thirds = migration(change, { mayDelete: 300 });
  await cluster.failWith({ thirds });
  cluster.cut$.next([]);
  await cluster.deploy(version({ thirds }));
  await cluster.pass(3000);
  expect(logged.at(-1)).toContain('is complete: 300 changed, 300 unchanged, 300 DELETED');
  const firstBatch = (await cluster.settle(cluster.admin.get('rows', '1000')))?.revision ?? NaN;
  const revisions = new Set(logged.flatMap((line) => /--at (\d+)/.exec(line)?.[1] ?? []));
  expect([...revisions].map((at) => +at > lastWrite && +at < firstBatch)).toEqual([true]);

  logged.length = 0;
  await cluster.deploy(version({ thirds }));
  await cluster.pass(3000);
  expect(logged).toEqual([]);
});

it('logs the counts although the leader is lost when the last batch is committed', async () => {
  const { cluster, logged } = await filled(3);
  await cluster.deploy(version({ tenfold: failingAt(-1) }));
  const { state } = cluster.runtimeOf('a');
  state.store.commit$.subscribe(() => {
    if (state.indexes.progress.get('rows')?.names.length === 1) cluster.cut$.next(['a']);
  });
  await cluster.pass(6000);
  expect(logged.at(-1)).toMatch(/^[bc]: .* is complete: 2 changed, 1 unchanged, 0 deleted/);
});

it('says that its counts are partial if an older leader has stored the progress', async () => {
  const { cluster, logged } = await filled(300);
  await cluster.failWith({ tenfold: failingAt(260) });
  await cluster.pass(1000);
  const key = toBytes('$migrations/rows');
  const value = plainValues.encode({ names: ['tenfold'], next: '1290' });
  for (const id of cluster.ids) {
    cluster.runtimeOf(id).state.store.change({ type: 'put', key, value, condition: null });
  }
  await cluster.pass(11_000);
  expect(logged.join()).toContain('is complete: 10 changed, 0 unchanged, 0 deleted. An older');
});

it('logs nothing for an empty table', async () => {
  const { cluster, logged } = await filled(0);
  await cluster.deploy(version({ tenfold: failingAt(1) }));
  expect(await cluster.numbers()).toEqual([]);
  expect(logged).toEqual([]);
});
