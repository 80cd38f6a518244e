/** What waits for a new index, and what does not. Each test decides when the index is complete. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { Admin } from '../../../adapters/data/app/admin/admin.js';
import { browse } from '../../../adapters/data/app/admin/dashboard/browse.js';
import type { AppState } from '../../../adapters/data/app/data/app-state.js';
import type { Catalogue } from '../../../adapters/data/app/data/catalogue.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import type { Sessions } from '../../../adapters/data/app/live/sessions.js';
import { ann, startLogins } from './logins.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const Row = z.object({ team: z.number(), mail: z.string(), pin: z.number() });
const who = { name: 'ann', role: 'admin', prefixes: [], address: '' } as const;

const tables = {
  rows: table(Row, {
    indexes: { byTeam: ['team'], byMail: { unique: ['mail'] }, byPin: { unique: ['pin'] } },
  }),
  counts: table(z.number()),
  visits: table(z.object({ size: z.number() })),
};
const { command, query, presence, app } = defineApp({ user: z.string(), tables });
const teams = app({
  set: command.internal(z.tuple([z.string(), Row]), ({ db }, row) => db.rows.set(...row)),
  count: command.internal(z.string(), ({ db }, key) => {
    try {
      db.counts.set(key, db.rows.byTeam(1).count());
    } catch {
      db.counts.set(key, -1);
    }
  }),
  note: command.internal(({ db }) => db.counts.set('note', 0)),
  later: command.internal(({ schedule }) => {
    schedule({}, 'count', 'timer');
    schedule({ cron: '1 0 * * *', key: 'daily' }, 'count', 'cron');
    schedule({ afterMs: 10 }, 'note');
  }),
  size: query(({ db }) => db.rows.byTeam(1).count()),
  total: query(({ db }) => db.rows.count()),
  visit: presence('visits', z.number(), ({ db }, team) => ({ size: db.rows.byTeam(team).count() })),
});

/** Acts as if the file of the node had other indexes instead of these, and fills a part of them. */
function beginFill({ indexes, store }: AppState, ...names: string[]): void {
  const saved = indexes.save() as Catalogue;
  const stored = saved.indexes.map((each) =>
    names.includes(each.name) ? { ...each, identity: 'another' } : each,
  );
  indexes.resume({ ...saved, indexes: stored });
  indexes.work(store.keys, store.derived);
}

function endFill({ indexes, store }: AppState): void {
  while (indexes.work(store.keys, store.derived));
}

async function filling(ids = ['a', 'b', 'c']) {
  const cluster = new SteppedCluster(teams);
  const node = cluster.node('b');
  const set = (n: number) => node.command.set([`${n}`, { team: n % 2, mail: `m${n}`, pin: n }]);
  await cluster.settle(Promise.all(upTo(100).map(set)));
  await cluster.pass(200);
  const states = ids.map((id) => (cluster['sessions'].get(id) as Sessions).runtime.state);
  for (const state of states) beginFill(state, 'byTeam', 'byMail');
  await cluster.pass(3000);
  const sessions = cluster['sessions'].get('b') as Sessions;
  const complete = async (): Promise<void> => {
    states.forEach(endFill);
    await cluster.pass(100);
  };
  /** Checks that the promise waits, and completes the indexes. */
  const held = async <T>(promise: Promise<T>): Promise<T> => {
    const onSettled = vi.fn();
    promise.then(onSettled, onSettled);
    await cluster.pass(1000);
    expect(onSettled).not.toHaveBeenCalled();
    await complete();
    expect(onSettled).toHaveBeenCalled();
    return promise;
  };
  return { cluster, node, sessions, complete, held };
}

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());
afterEach(() => void vi.restoreAllMocks());

it('serves the table and its other indexes, is not ready, and reports the progress', async () => {
  const { cluster, node, complete } = await filling();
  await cluster.settle(node.command.set(['0', { team: 1, mail: 'm0', pin: 500 }]));
  expect(await cluster.select((db) => db.rows.byPin(500).keys())).toEqual(['0']);
  const text = 'fills the index rows.byTeam: 64 of 100 records are done';
  await expect(cluster.select((db) => db.rows.byTeam(1).count())).rejects.toThrow(text);
  await expect(cluster.settle(node.command.count('late'))).rejects.toThrow('the leader fills');
  expect(cluster.statusOfB?.notice).toContain(text);
  expect(cluster.statusOfB?.unreadiness).toContain(text);
  expect(console.warn).toHaveBeenCalledWith(expect.stringContaining(text));
  await complete();
  expect(cluster.statusOfB).toMatchObject({ notice: undefined, unreadiness: undefined });
  expect(await cluster.select((db) => db.rows.byTeam(1).count())).toBe(51);
});

it('continues reads and live queries without a log entry', async () => {
  const { cluster, node, sessions, held } = await filling(['b']);
  const { appliedIndex } = sessions.node;
  const page = cluster.connect('ann', ['b']);
  const shown: number[] = [];
  page.query.size().subscribe((size) => shown.push(size));
  page.query.total().subscribe((total) => shown.push(total));
  await cluster.pass(5000);
  expect(shown).toEqual([100]);
  expect(await held(node.read((db) => db.rows.byTeam(1).count()))).toBe(50);
  expect(shown).toEqual([100, 50]);
  expect(sessions.node.appliedIndex).toBe(appliedIndex);
});

it('holds a command, although it catches the error', async () => {
  const { cluster, node, held } = await filling();
  await held(node.command.count('command'));
  expect(await cluster.select((db) => db.counts.values())).toEqual([50]);
});

it('holds a write until a new unique index is filled, and then refuses a duplicate', async () => {
  const { node, held } = await filling();
  const setting = node.command.set(['new', { team: 0, mail: 'm99', pin: 500 }]);
  await expect(held(setting)).rejects.toMatchObject({ code: 'duplicate' });
});

it('holds timers and crons without a failure, and runs the others', async () => {
  const { cluster, node, complete } = await filling();
  const counts = () => cluster.select((db) => Object.fromEntries(db.counts.entries()));
  await cluster.settle(node.command.later());
  await cluster.pass(60_000);
  expect(await counts()).toEqual({ note: 0 });
  await complete();
  expect(await counts()).toEqual({ note: 0, timer: 50, cron: 50 });
  expect(cluster.reported).toEqual([]);
});

it('holds a presence beyond the timeout of commands', async () => {
  const { cluster, complete } = await filling();
  cluster.connect('ann').query.visit(1).subscribe();
  await cluster.pass(15_000);
  expect(await cluster.select((db) => db.visits.values())).toEqual([]);
  await complete();
  await cluster.pass(2000);
  expect(await cluster.select((db) => db.visits.values())).toEqual([{ size: 50 }]);
});

it('applies the edits of an operator up to one that needs the index, and holds that', async () => {
  const { cluster, sessions, held } = await filling();
  const admin = new Admin(sessions, () => undefined, who);
  const edit = (mail: string, pin: number) =>
    ({
      type: 'set',
      table: 'rows',
      key: '0',
      record: JSON.stringify({ team: 0, mail, pin }),
    }) as const;
  expect(await cluster.settle(admin.edit([edit('m0', 500), edit('new', 0)]))).toEqual({ count: 1 });
  expect((await cluster.settle(admin.edit([edit('m0', 7)]))).error?.message).toContain('rows/7');
  expect(await held(admin.edit([edit('new', 0)]))).toEqual({ count: 1 });
});

it('shows the progress in the dashboard instead of a part of the index', async () => {
  const { sessions, complete } = await filling(['b']);
  const search = { table: 'rows', index: 'byTeam', values: [], isReversed: false, after: null };
  const ask = () => browse(sessions.runtime.state, { ...search, type: 'browse' }, who);
  expect(ask()).toMatchObject({ outcome: 'refused', sheet: { rows: [] } });
  expect(ask().text).toContain('64 of 100 records');
  await complete();
  expect(ask().sheet?.total).toBe(100);
});

it('hands the leadership to the node that fills nothing', async () => {
  const { cluster, node, sessions } = await filling(['a', 'b']);
  expect(sessions.node.tracker.leader$.value).toBe('c');
  expect(await cluster.codeOf(node.command.count('now'))).toBe('done');
});

it('hands a transferred leadership back, until its index is complete', async () => {
  const { cluster, sessions, complete } = await filling(['b']);
  const leaderAfterTransfer = async (): Promise<string> => {
    const answer = sessions.node.answer({ type: 'transfer', to: 'b' }, false);
    expect(await cluster.settle(answer)).toEqual({ type: 'membersChanged' });
    await cluster.pass(3000);
    return cluster.leading;
  };
  expect(await leaderAfterTransfer()).toMatch(/^[ac]$/);
  await complete();
  expect(await leaderAfterTransfer()).toBe('b');
});

it('continues at the cursor of a node whose index has another number', async () => {
  const { cluster, complete } = await filling(['b']);
  await complete();
  const first = await cluster.select((db) => db.rows.byTeam().page({ size: 30 }), 'a');
  const request = { size: 30, after: first.cursors.end as string };
  const second = (id: string) => cluster.select((db) => db.rows.byTeam().page(request), id);
  expect((await second('b')).items).toHaveLength(30);
  expect(await second('b')).toEqual(await second('a'));
});

it('holds a login', async () => {
  const { cluster, b } = await startLogins();
  await b.ask('sign-up/email', ann);
  const { state } = (cluster['sessions'].get('b') as Sessions).runtime;
  beginFill(state, 'byEmail');
  const isFilling = vi.spyOn(state.indexes.filling, 'has');
  const signingIn = b.ask('sign-in/email', ann);
  await expect.poll(() => isFilling.mock.results.some(({ value }) => value === true)).toBe(true);
  endFill(state);
  expect((await signingIn).status).toBe(200);
});
