/** What a rehearsal of migrations reports. cluster/migration-guide.test.ts runs the command. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EMPTY, noop } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { AppState } from '../../../adapters/data/app/data/app-state.js';
import { keyOfText } from '../../../adapters/data/app/data/layout.js';
import type { App } from '../../../adapters/data/app/index.js';
import { defineApp, migration, table } from '../../../adapters/data/app/index.js';
import { rehearsalVariable } from '../../../adapters/data/app/admin/rehearsal-flag.js';
import { AppRehearsal } from '../../../adapters/data/app/admin/rehearsal.js';
import { RunLimit } from '../../../adapters/data/app/run/run-limit.js';
import { plainValues } from '../../../adapters/data/app/model/users.js';
import { loadApp } from '../../../adapters/tools/cli/rehearse/load-app.js';
import { formatMigration, objectionsTo } from '../../../adapters/tools/cli/rehearse/report.js';
import { toBytes } from '../../../adapters/data/store/internal.js';
import { newFolder } from './served.js';
import { upTo } from './stepped-cluster.js';

const Row = z.object({ text: z.string().optional(), n: z.number() });
type Row = z.infer<typeof Row>;
const plusOne = (row: Row): Row => ({ ...row, n: row.n + 1 });
const rows = (count: number) =>
  Object.fromEntries(upTo(count).map((n) => [`rows/${1000 + n}`, { n }]));

function rehearse(data: object, options: object, limit?: RunLimit) {
  const { app } = defineApp({ user: z.string(), tables: { rows: table(Row, options) } });
  return rehearseApp(data, app({}), limit);
}

async function rehearseApp(data: object, app: App, limit = new RunLimit(noop, undefined)) {
  const state = new AppState(app, Infinity, Date.now);
  await state.store.file?.clear();
  onTestFinished(() => state.store.file?.close());
  for (const [path, record] of Object.entries(data)) {
    const [key, value] = [toBytes(keyOfText(path)), plainValues.encode(record)];
    state.store.change({ type: 'put', key, value, condition: null });
  }
  const rehearsal = new AppRehearsal(state, limit);
  await rehearsal.run();
  const { reports } = rehearsal;
  return { reports, text: reports.map(formatMigration).join('') };
}

it('runs triggers, after the migrations of the tables that they use', async () => {
  const migrated = table(Row, { migrations: { plusOne: migration(plusOne, { triggers: 'all' }) } });
  const { app, trigger } = defineApp({
    user: z.string(),
    tables: { rows: migrated, limits: migrated },
  });
  const check = trigger(
    'rows',
    ({ db }, { after }) => {
      if (after?.n !== db.limits.get('only')?.n) throw new Error('no');
    },
    { existing: false },
  );
  const { text } = await rehearseApp({ ...rows(3), 'limits/only': { n: 1 } }, app({ check }));
  expect(text.match(/^\w.*/gm)).toEqual([
    'plusOne of limits: 1 changed, 0 unchanged, 0 deleted, 0 failed',
    'plusOne of rows: 1 changed, 0 unchanged, 0 deleted, 2 FAILED',
  ]);
  expect(text).toContain('trigger check: no');
});

it('fails a record at the migration that adds a field which the schema drops', async () => {
  const misspelt = (row: Row) => ({ ...row, txet: 'a' });
  const { reports, text } = await rehearse(rows(2), { migrations: { misspelt, plusOne } });
  expect(reports[0]?.counts.failed).toBe(2);
  expect(text).toContain('the schema would drop the field txet');
});

it.each([
  ['all', 'scheduled refund 300 times'],
  ['writes', 'tried to schedule refund 300 times, which was dropped'],
] as const)('reports and judges what the triggers %s do', async (triggers, scheduled) => {
  const drop = migration(() => null, { mayDelete: 299, triggers });
  const { app, task, trigger } = defineApp({
    user: z.string(),
    tables: { rows: table(Row, { migrations: { drop } }), notes: table(Row) },
  });
  const cascade = trigger(
    'rows',
    ({ db, schedule }, { key }) => {
      db.notes.delete(key);
      schedule({}, 'refund');
    },
    { existing: false },
  );
  const data = { ...rows(300), 'notes/1000': { n: 1 }, 'notes/1299': { n: 1 } };
  const { reports, text } = await rehearseApp(data, app({ cascade, refund: task(() => EMPTY) }));
  expect(text).toContain(`  Triggers DELETED 2 records of notes\n  Triggers ${scheduled}\n`);
  const objections = (tables: string[]) => reports.flatMap((each) => objectionsTo(each, tables));
  const stop =
    'drop would STOP: it deletes 300 records, and its mayDelete allows 299. ' +
    'Correct it, or raise mayDelete.';
  expect(objections(['rows', 'notes'])).toEqual([stop]);
  expect(objections(['rows'])).toEqual([
    stop,
    expect.stringContaining('add notes to --may-delete'),
  ]);
});

it('counts each migration, goes on past failures, and keeps few samples', async () => {
  const mixed = ({ n }: Row) => [{ n }, { n: 'text' }, null, undefined][n % 4];
  const { reports, text } = await rehearse(rows(600), { migrations: { mixed, plusOne } });
  expect(text.match(/^\w.*/gm)).toEqual([
    'mixed of rows: 150 changed, 150 unchanged, 150 DELETED, 150 FAILED',
    'plusOne of rows: 150 changed, 0 unchanged, 0 deleted, 150 FAILED',
  ]);
  expect(text.match(/^ {2}\w/gm)).toHaveLength(3 + 5 + 10 + 3 + 10);
  const objections = (tables: string[]) => reports.flatMap((each) => objectionsTo(each, tables));
  expect(objections(['others']).join()).toContain('mixed would DELETE 150 of 600 records');
  expect(objections(['rows']).join()).not.toContain('DELETE');
});

it('finds a duplicate across batches, but none with a value that is not migrated', async () => {
  const shift = ({ n }: Row) => (n === 5 ? {} : { n: n === 299 ? 1 : n === 6 ? 5 : n + 1000 });
  const wrap = ({ n }: Row) => ({ n: n === 299 ? 1 : n + 1 });
  const failedKeys = async (migrations: object) => {
    const indexes = { byN: { unique: ['n'] } };
    const { reports } = await rehearse(rows(300), { indexes, migrations });
    return reports[0]?.samples.failed.map(({ key }) => key);
  };
  expect(await failedKeys({ wrap })).toEqual(['1299']);
  expect(await failedKeys({ shift })).toEqual(['1005']);
});

it('continues a migration that is under way in the data', async () => {
  const data = { ...rows(5), '$migrations/rows': { names: ['done', 'plusOne'], next: '1003' } };
  const { reports } = await rehearse(data, { migrations: { done: () => null, plusOne } });
  expect(reports).toMatchObject([{ name: 'plusOne', total: 2, counts: { changed: 2 } }]);
});

it.each([
  ['the app', {}, { secret: true }],
  ['the data', { $secrets: ['rows'] }, {}],
])('shows no samples of a table that is secret in %s', async (_, data, options) => {
  const mixed = ({ n }: Row) => [{ n: 5 }, null, {}][n];
  const { text } = await rehearse({ ...rows(3), ...data }, { ...options, migrations: { mixed } });
  expect(text).toMatch(
    /1 changed, 0 unchanged, 1 DELETED, 1 FAILED\n {2}no samples: the table is secret\n$/,
  );
});

it('shows where long records differ, without control characters', async () => {
  const data = { 'rows/é\u001b[2J': { text: '\u009b'.repeat(5000), n: 1 } };
  const { text } = await rehearse(data, { migrations: { plusOne } });
  expect(text).toMatch(/before {2}….{60}1}\n +after {3}….{60}2}\n$/);
  expect(text.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
});

it('gives a table up after three records that the watchdog has stopped', async () => {
  const stops = [true, false, true, false, true];
  const watchdog = (work: () => void): boolean => {
    if (stops.shift()) return false;
    work();
    return true;
  };
  const migrations = { plusOne, later: plusOne };
  const { reports } = await rehearse(rows(9), { migrations }, new RunLimit(noop, watchdog));
  expect(reports).toMatchObject([{ isCutShort: true, counts: { changed: 0, failed: 3 } }]);
});

it.each([
  ['a.mjs', 'export default app(1); export const b = app(2)', undefined, /^1$/],
  ['a.mjs', 'export const a = app(1), alias = a, other = null', undefined, /^1$/],
  ['a.cjs', 'module.exports = { a: app(1) }', undefined, /^1$/],
  ['a.mjs', 'export const a = app(1), b = app(2)', 'b', /^2$/],
  ['a.mjs', 'export const a = app(1), b = app(2)', undefined, /--name: a, b$/],
  ['a.mjs', 'export const a = app(1)', 'typo', /--name: a$/],
  ['a.mjs', 'export const a = 1', undefined, /exports no app/],
  ['a.ts', 'throw new Error()', undefined, /--import tsx/],
])('loads %s with "%s" and the name %s', async (file, code, name, expected) => {
  vi.stubEnv(rehearsalVariable, '');
  onTestFinished(() => void vi.unstubAllEnvs());
  const path = join(newFolder(), file);
  writeFileSync(path, `const app = (id) => ({ tables: { [id]: {} }, procedures: {} }); ${code}`);
  const found = await loadApp(path, name).then(({ tables }) => Object.keys(tables).join(), String);
  expect(found).toMatch(expected);
});
