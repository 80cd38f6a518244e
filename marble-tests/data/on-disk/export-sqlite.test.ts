/** `rxraft export --sqlite`, as docs/guides/operating-an-app.md has it. */
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { createDatabase, requireNewDatabase } from '../../../adapters/tools/cli/sqlite/database.js';
import { Tables } from '../../../adapters/tools/cli/sqlite/tables.js';
import { jsonBytes } from '../../../adapters/data/key-value/server/json-bytes.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { cleanUp, Run, temporaryFolder } from '../../clusters/processes/cluster.js';
import { freeAddresses } from '../../free-addresses.js';

const page = readFileSync(
  new URL('../../../docs/guides/operating-an-app.md', import.meta.url),
  'utf8',
);
const [, commands = '', question = ''] =
  /in SQL\n.*?```sh\n(.*?)\n```.*?```sql(.*?)```/s.exec(page) ?? [];
const tableNames = "select name from sqlite_schema where type = 'table' order by name";
const timeoutMs = 60_000;
let folder: string;
let file: string;

beforeEach(() => {
  folder = temporaryFolder();
  file = join(folder, 'shop.db');
});
afterAll(cleanUp);

function select(sql: string, path = file): object[] {
  const database = new DatabaseSync(path);
  const rows = database.prepare(sql).all();
  database.close();
  return rows;
}

/** Returns the notes. The key of a record is its place in the list. */
async function write(records: Record<string, readonly unknown[]>): Promise<string[]> {
  const notes: string[] = [];
  await createDatabase(file, async (database) => {
    const tables = new Tables(database, (text) => notes.push(text));
    for (const [name, list] of Object.entries(records)) {
      list.forEach((record, at) => tables.table(name).insert(String(at), record));
    }
  });
  return notes;
}

async function rxraft(line: string, address: string, code = 0): Promise<string> {
  const run = new Run(line.split(' '), { folder, env: { RXRAFT_NODES: address } });
  expect((await run.ended).code, run.output).toBe(code);
  return run.output;
}

describe('a row', () => {
  it.each<[unknown, string]>([
    ['007', "'007'"],
    [7, '7'],
    [0.5, '0.5'],
    [NaN, "'NaN'"],
    [-Infinity, '-9e999'],
    [true, '1'],
    [null, 'null'],
    ['a\0b', "'a' || char(0) || 'b'"],
    [2n ** 63n - 1n, '9223372036854775807'],
    [2n ** 63n, "'9223372036854775808'"],
    [new Date(1), "'1970-01-01T00:00:00.001Z'"],
    [Uint8Array.of(0, 255), "x'00ff'"],
    [new Uint8Array(), "x''"],
    [[1, { a: 2n }], `'[1,{"a":{"$bigint":"2"}}]'`],
  ])('has %o as %s, as a field and as a whole record', async (value, sql) => {
    await write({ t: [{ field: value }], u: [value] });
    const same = (column: string) => `${column} is ${sql} and typeof(${column}) = typeof(${sql})`;
    expect(select(`select 1 from t, u where ${same('field')} and ${same('value')}`)).toHaveLength(
      1,
    );
  });

  it('has NULL for the fields of other records', async () => {
    await write({ t: [{ a: 1 }, { value: 2, a: 3 }, 4] });
    expect(select('select * from t')).toEqual([
      { key: '0', a: 1, value: null, value_2: null },
      { key: '1', a: 3, value: 2, value_2: null },
      { key: '2', a: null, value: null, value_2: 4 },
    ]);
  });

  it('numbers a taken name, ignoring case, as key_2 and Name_2, and reports it', async () => {
    const kept = { name: 1, ä: 2, Ä: 3, 'a"; drop table t; --': 4, oid: 5, rowid: 6 };
    const notes = await write({ t: [{ ...kept, Name: 7, key: 8, '': 9, 'a\0': 10 }] });
    expect(select('select * from t')).toEqual([
      { ...kept, key: '0', Name_2: 7, key_2: 8, _: 9, a_: 10 },
    ]);
    expect(notes).toHaveLength(4);
    expect(notes[0]).toBe('In "t", the field "Name" is in the column "Name_2".');
  });

  it('has fields after the 500th, or with long names, as JSON in other_fields', async () => {
    const names = ['x'.repeat(201), ...Array.from({ length: 2100 }, (_, at) => `f${at}`)];
    const record = Object.fromEntries(names.map((name, at) => [name, at]));
    expect(await write({ t: [record] })).toEqual([expect.stringContaining('"other_fields"')]);
    const [{ other_fields: others, ...row }] = select('select * from t') as [
      { other_fields: string },
    ];
    expect({ ...row, ...JSON.parse(others) }).toEqual({ key: '0', ...record });
  });
});

describe('the file', () => {
  it('has the tables whose names SQLite would refuse', async () => {
    await write({ a: [{}], A: [{}], sqlite_x: [{}], sqlite: [{}], SQLite: [{}] });
    const names = ['A_2', '_SQLite_2', '_sqlite', '_sqlite_x', 'a'];
    expect(select(tableNames)).toEqual(names.map((name) => ({ name })));
  });

  it('does not appear if the export fails', async () => {
    const failed = createDatabase(file, () => Promise.reject(new Error('lost')));
    await expect(failed).rejects.toThrow('lost');
    expect(readdirSync(folder)).toEqual([]);
  });

  it.each(['', '-wal', '-journal'])('is refused if shop.db%s exists', (suffix) => {
    writeFileSync(file + suffix, '');
    expect(() => requireNewDatabase(file)).toThrow(`shop.db${suffix} exists`);
  });

  it('does not replace one that has appeared during the export', async () => {
    const created = createDatabase(file, async () => writeFileSync(file, 'mine'));
    await expect(created).rejects.toThrow('exists');
    expect(readFileSync(file, 'utf8')).toBe('mine');
  });
});

describe('an app', () => {
  const answer = [{ name: 'Ann', city: 'Oslo', month: '2027-03', cents: 1200 }];
  let address: string;

  beforeAll(async () => {
    const any = table(z.unknown());
    const { command, app } = defineApp({
      user: z.string(),
      tables: { customers: any, orders: any, refunds: any },
    });
    const fill = command.internal(z.number(), ({ db }, count) => {
      db.customers.set('c7', { name: 'Ann', address: { city: 'Oslo', since: new Date(0) } });
      const order = { customer: 'c7', cents: 2, placedAt: new Date('2027-03-01') };
      for (let at = 0; at < count; at += 1) db.orders.set(`o${at}`, order);
    });
    [address = ''] = await freeAddresses(1);
    const options = { id: 'a', nodes: { a: address }, folder: temporaryFolder(), timeoutMs };
    const node = startApp(app({ fill }), options);
    await node.command.fill(600);
    return () => node.stop();
  }, timeoutMs);

  it('answers the question of the manual', async () => {
    for (const line of commands.split('\n')) await rxraft(line.replace('rxraft ', ''), address);
    expect(select(question)).toEqual(answer);
    const since = `select date(address ->> 'since' ->> '$."$date"') as day from customers`;
    expect(select(since)).toEqual([{ day: '1970-01-01' }]);
    expect(select(tableNames)).toEqual([{ name: 'customers' }, { name: 'orders' }]);
    await rxraft('export orders --sqlite orders.db', address);
    expect(select(tableNames, join(folder, 'orders.db'))).toEqual([{ name: 'orders' }]);
    await rxraft('export --sqlite all.db', address);
    expect(select('select * from refunds', join(folder, 'all.db'))).toEqual([]);
    expect(statSync(file).mode & 0o777).toBe(0o600);
  });

  it('answers it from a backup', async () => {
    await rxraft('backup shop.backup', address);
    await rxraft('export --sqlite shop.db --from shop.backup', address);
    expect(select(question)).toEqual(answer);
  });

  it('names its tables for a misspelt one, and leaves no file', async () => {
    expect(await rxraft('export order --sqlite shop.db', address, 1)).toContain('customers');
    expect(readdirSync(folder)).toEqual([]);
  });
});

it('a store becomes one table, with text, blobs and expiry', async () => {
  const [address = ''] = await freeAddresses(1);
  const options = { id: 'a', nodes: { a: address }, folder: temporaryFolder(), timeoutMs };
  const node = keyValueNode({ ...options, keys: jsonBytes, values: jsonBytes });
  onTestFinished(() => node.stop());
  await node.put('007', '', { ttlMs: 3_600_000 });
  await node.put({ base64: '/w==' }, { base64: '/g==' });
  expect(await rxraft('export --sqlite shop.db', address)).toContain('Exported 2 keys to shop.db');
  expect(select('select key, value, unixepoch(expiresAt) > 0 as expires from keys')).toEqual([
    { key: '007', value: '', expires: 1 },
    { key: Uint8Array.of(255), value: Uint8Array.of(254), expires: null },
  ]);
});
