/** The lines of `export --deleted` have the field `deletedAt`, and may repeat a key. */
import { Readable } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { table } from '../../../../adapters/data/app/index.js';
import { RecordImport } from '../../../../adapters/tools/cli/app/import.js';
import { Import } from '../../../../adapters/tools/cli/import/keys.js';
import { withStore } from '../../../../adapters/tools/cli/keys/store.js';
import { keyValueNode } from '../../../../adapters/data/key-value/embedded.js';
import { newFolder } from '../../../data/app/served.js';
import { freeAddresses } from '../../../free-addresses.js';
import { openApp } from './app.js';

const isMissingOnly = true;
const rows = table(z.object({ deletedAt: z.number().optional() }));

/** The key `a` is deleted three times, and its second value is another one. */
function deletions(field: string): Readable {
  const lines = ['b1', 'a1', 'a2', 'a1'].map(([key, value], at) =>
    JSON.stringify({ key, [field]: value, deletedAt: 10 + at }),
  );
  return Readable.from([Buffer.from(lines.join('\n'))]);
}

it('brings back the first record of a key, and names a later one that differs', async () => {
  const { client, records } = await openApp({ rows: table(z.string()) });
  const job = new RecordImport(client, { table: 'rows', isMissingOnly });
  await job.run(deletions('record'));
  expect(await records()).toEqual({ a: '1', b: '1' });
  expect(job.summary).toBe('Imported 2 records, and left 2 that existed');
  expect(job.notes[0]).toBe('1 line differs from what exists now:\nline 3: rows/a');
});

it('does the same in a store', async () => {
  const [a = ''] = await freeAddresses(1);
  const node = keyValueNode({ id: 'a', nodes: { a }, folder: newFolder(), timeoutMs: 20_000 });
  onTestFinished(node.stop);
  await node.started;
  await withStore({ nodes: [a], timeout: 20 }, async (store) => {
    const job = new Import(store, { isMissingOnly });
    await job.run(deletions('value'));
    expect(job.summary).toBe('Imported 2 keys, and left 2 that existed');
    expect(job.notes[0]).toBe('1 line differs from what exists now:\nline 3: a');
  });
  expect([await node.get('a'), await node.get('b')]).toEqual(['1', '1']);
});

it('keeps deletedAt as data within a record, and in a plain row', async () => {
  const { load, records } = await openApp({ rows });
  await load('{"key":"a","record":{"deletedAt":1}}');
  await load('{"key":"b","deletedAt":2}', { rows: { key: 'key' } });
  expect(await records()).toEqual({ a: { deletedAt: 1 }, b: { deletedAt: 2 } });
});

it('refuses a deletedAt that is no revision, because another program has written it', async () => {
  const { load } = await openApp({ rows });
  const line = '{"key":"a","record":{},"deletedAt":"2030-01-31"}';
  await expect(load(line)).rejects.toThrow('line 1: "deletedAt": write one object per line');
});
