/** Plain rows and oversized texts at a real node. */
import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import { recordText, requireRoom } from '../../../../adapters/data/app/admin/record-text.js';
import { table } from '../../../../adapters/data/app/index.js';
import { plainValues } from '../../../../adapters/data/app/model/users.js';
import { AdminClient } from '../../../../adapters/tools/cli/app/admin-client.js';
import { RecordImport } from '../../../../adapters/tools/cli/app/import.js';
import { openApp } from './app.js';

it("reports the node's refusal of a row before a later fault of the file", async () => {
  const { load, records } = await openApp({ rows: table(z.object({ at: z.date() })) });
  const rows: object[] = Array.from({ length: 1500 }, (_, id) => ({ id, at: '2030-01-31' }));
  rows[700] = { ...rows[700], extra: 1 };
  rows[1001] = {};
  await expect(load(JSON.stringify(rows), { rows: { key: 'id' } })).rejects.toThrow(
    /^line 1, row 701: rows\/700: .*extra.*--ignore.*\nImported 700 records, up to line 1, row 700/,
  );
  expect(Object.values(await records())).toEqual(Array(700).fill({ at: new Date('2030-01-31') }));
});

it('refuses a text for its size before it finds that the text is not JSON', async () => {
  const { load, client } = await openApp({ rows: table(z.unknown()) });
  const text = `[${'"abcdefghijklmnopqrstuvwxyz",'.repeat(200_000)}`;
  await expect(load(`{"key":"a","record":${text}`)).rejects.toThrow(/^line 1: .*at most/);
  const edits = [{ type: 'set', table: 'rows', key: 'a', record: text } as const];
  expect((await client.ask({ type: 'edit', edits })).error?.message).toMatch('at most');
  for (const part of [{ input: text }, { user: text }]) {
    await expect(client.ask({ type: 'run', name: 'ignore', ...part })).rejects.toThrow('at most');
  }
});

it.each(
  [
    ...[false, undefined, NaN, 10n ** 300n, new Date(0), new Uint8Array(300)],
    ...['\0"\\\u{e0001}', [], {}, [[0]], { $date: 0 }, { '': {} }],
  ].map((item) => ({ item })),
)('has room for each record that fits (%#)', ({ item }) => {
  const record = Array(100).fill(item);
  for (const text of [recordText(record), recordText(record, 2)]) {
    expect(() => requireRoom(text, 'it', plainValues.encode(record).length)).not.toThrow();
    expect(() => requireRoom(text, 'it', 90)).toThrow('it has at most 90 bytes');
  }
});

it('sends few lines twice to a leader that has time for only 20 in a batch', async () => {
  const client = new AdminClient({ nodes: [], timeout: 1 });
  const applied: string[] = [];
  let sent = 0;
  vi.spyOn(client, 'ask').mockImplementation((request) => {
    const edits = request.type === 'import' ? request.edits : [];
    sent += edits.length;
    applied.push(...edits.slice(0, 20).map(({ key }) => key));
    return Promise.resolve({ count: Math.min(edits.length, 20) });
  });
  const keys = Array.from({ length: 5000 }, (_, at) => `${at}`);
  const text = keys.map((key) => `{"key":"${key}","record":0}\n`).join('');
  await new RecordImport(client, { table: 'rows' }).run(Readable.from([Buffer.from(text)]));
  expect(applied).toEqual(keys);
  expect(sent).toBeLessThan(2 * keys.length);
});

it("gives a row without a value the table's default, in each format", async () => {
  const rows = table(z.object({ role: z.string() }), { defaults: { role: 'guest' } });
  const { load, records } = await openApp({ rows });
  for (const file of ['id,role\n1,', '{"id":2,"role":null}', '[{"id":3}]']) {
    await load(file, { rows: { key: 'id' } });
  }
  expect(Object.values(await records())).toEqual(Array(3).fill({ role: 'guest' }));
});
