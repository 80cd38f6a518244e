/** On disk, reading a record costs time and memory, so a step reads only a few large ones. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { Admin } from '../../../adapters/data/app/admin/admin.js';
import { browse } from '../../../adapters/data/app/admin/dashboard/browse.js';
import type { AppState } from '../../../adapters/data/app/data/app-state.js';
import { defineApp, migration, table } from '../../../adapters/data/app/index.js';
import type { Sessions } from '../../../adapters/data/app/live/sessions.js';
import { keyOf } from '../../../adapters/data/store/internal.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const who = { name: 'ann', role: 'admin', prefixes: [], address: '' } as const;
const keys = upTo(12).map((n) => `${10 + n}`);
const maxRecords = 4;

function version(change?: (old: string) => string | null) {
  const files = table(
    z.string(),
    change && { migrations: { change: migration(change, { mayDelete: Infinity }) } },
  );
  const { command, app } = defineApp({ user: z.string(), tables: { files } });
  return app({
    add: command.internal(z.string(), ({ db }, key) => db.files.set(key, 'x'.repeat(1_000_000))),
  });
}

async function filled() {
  const cluster = new SteppedCluster(version(), { ids: ['b'] });
  for (const key of keys) await cluster.settle(cluster.node('b').command.add(key));
  const admin = new Admin(cluster['sessions'].get('b') as Sessions, () => undefined, who);
  return { cluster, admin, state: cluster.storeOfB as AppState };
}

/** Returns a function for the most files that were read between two commits. */
function countReads({ store }: AppState): () => number {
  const records = store.keys;
  const [get, scan] = [records.get.bind(records), records.scan.bind(records)];
  const read = new Set<string>();
  let most = 0;
  const note = <Found extends Uint8Array | null>(record: Found): Found => {
    if (record && record.length > 1_000_000) most = Math.max(most, read.add(keyOf(record)).size);
    return record;
  };
  records.get = (key) => note(get(key));
  records.scan = function* (range, isReversed) {
    for (const record of scan(range, isReversed)) yield note(record);
  };
  store.commit$.subscribe(() => read.clear());
  return () => most || Infinity;
}

it.each([
  ['keeps their size', (old: string) => `${old}y`, keys.map(() => 1_000_001)],
  ['shrinks them', (old: string) => `${old.length}`, keys.map(() => 7)],
  ['deletes them', () => null, []],
])('reads few records for a batch of a migration that %s', async (_, change, lengths) => {
  const { cluster } = await filled();
  let most: (() => number) | undefined;
  await cluster.deploy(
    version((old) => {
      most ??= countReads(cluster.storeOfB as AppState);
      return change(old);
    }),
  );
  await cluster.select((db) => db.files.count());
  expect(most?.()).toBeLessThanOrEqual(maxRecords);
  expect(await cluster.select((db) => db.files.values().map(({ length }) => length))).toEqual(
    lengths,
  );
});

const search = { table: 'files', index: '', values: [], isReversed: false, after: null };
const edits = keys.map((key) => ({ table: 'files', key, record: '"small"' }));

it.each<[string, (admin: Admin, state: AppState) => unknown]>([
  ['a list', (admin) => admin.list('files/')],
  ['an export', (admin) => admin.export('files/').next()],
  ['an import', (admin) => admin.edit(edits.map((edit) => ({ ...edit, type: 'set' })))],
  ['deletes', (admin) => admin.edit(edits.map((edit) => ({ ...edit, type: 'delete' })))],
  ['the dashboard', (_, state) => browse(state, { ...search, type: 'browse' }, who)],
])('reads few records for a step of %s', async (_, step) => {
  const { cluster, admin, state } = await filled();
  const most = countReads(state);
  await cluster.settle(Promise.resolve(step(admin, state)));
  expect(most()).toBeLessThanOrEqual(maxRecords);
});
