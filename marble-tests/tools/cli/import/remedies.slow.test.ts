/** The refusal of a plain row names the flag with which the same file imports. */
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { table } from '../../../../adapters/data/app/index.js';
import { RecordImport } from '../../../../adapters/tools/cli/app/import.js';
import type { RowFlags } from '../../../../adapters/tools/cli/import/row-flags.js';
import { openApp } from './app.js';

const Row = z.object({
  name: z.string().min(1),
  email: z.email(),
  age: z.int().min(0),
  at: z.date(),
  ms: z.number(),
  iso: z.iso.datetime(),
  untyped: z.custom<Date>((value) => value instanceof Date, 'must be a Date'),
});
const tables = { rows: table(Row.partial().required({ name: true })) };
const at = new Date('2030-01-31T08:00:00Z');

function typed(column: string, type: string): Partial<RowFlags> {
  return { types: new Map([[column, type]]) };
}

it("names --null for the files of Python's QUOTE_ALL and QUOTE_NONNUMERIC", async () => {
  const { load, records } = await openApp(tables);
  for (const row of ['"1","Bob","","7"', '2,"Bob","",7']) {
    const file = `"id","name","mail","age"\r\n${row}\r\n`;
    const rows = { key: 'id', rename: new Map([['mail', 'email']]) };
    await expect(load(file, { rows })).rejects.toThrow(`If "" means no value, give --null '""'`);
    await load(file, { rows: { ...rows, null: '""' } });
  }
  expect(Object.values(await records())).toEqual(Array(2).fill({ name: 'Bob', age: 7 }));
});

it('names the type that makes a date fit its field', async () => {
  const { load, records } = await openApp(tables);
  const cases = [
    ['at', 1896076800, {}, 'epoch-s', at],
    ['ms', at, {}, 'ms', +at],
    ['ms', at, typed('ms', 'date'), 'ms', +at],
    ['ms', +at, typed('ms', 'epoch-ms'), 'ms', +at],
    ['iso', '2030-01-31 09:00:00+01', {}, 'iso', at.toISOString()],
    ['iso', at, typed('iso', 'date'), 'iso', at.toISOString()],
    ['untyped', at, {}, 'date', at],
    ['untyped', 1896076800, {}, 'epoch-s', at],
  ] as const;
  for (const [field, given, flags, type, stored] of cases) {
    const file = JSON.stringify({ id: 1, name: 'Bob', [field]: given });
    await expect(load(file, { rows: { key: 'id', ...flags } })).rejects.toThrow(
      new RegExp(`--types (${field}|COLUMN)=${type}\\b`),
    );
    await load(file, { rows: { key: 'id', ...typed(field, type) } });
    expect(await records()).toEqual({ 1: { name: 'Bob', [field]: stored } });
  }
  const seconds = { key: 'id', ...typed('ms', 'epoch-s') };
  await expect(load('id,name,ms\n1,Bob,5', { rows: seconds })).rejects.toThrow(
    'epoch-s stores a date: write ISO dates in the file, and give --types ms=ms',
  );
});

it('names no flag that would not help', async () => {
  const { load } = await openApp(tables);
  for (const [file, flags] of [
    ['id,name\n1,""', {}],
    ['id,name,age\n1,2030-01-31,-1', {}],
    ['{"id":1,"name":"Bob","email":""}', {}],
    ['id,name,email\n1,Bob,""', { null: 'NULL' }],
    ['id,name,email\n1,Bob,2030-01-31', typed('email', 'iso')],
  ] as const) {
    await expect(load(file, { rows: { key: 'id', ...flags } })).rejects.toThrow(
      '. Correct the row, or see --types, --rename and --ignore',
    );
  }
});

it('goes on with --missing after a row that has no valid record', async () => {
  const { load, records } = await openApp(tables);
  const file = '{"id":1,"untyped":{"__proto__":1}}\n{"id":2,"untyped":null}\n{"id":3,"name":"Bob"}';
  await expect(load(file, { rows: { key: 'id' }, isMissingOnly: true })).rejects.toThrow(
    'left out 2 lines',
  );
  expect(await records()).toEqual({ 3: { name: 'Bob' } });
});

it('knows that a file has no rows, also if it has a header', async () => {
  const { client } = await openApp(tables);
  const rows = { key: 'id' };
  for (const [file, options, isEmpty] of [
    ['', {}, true],
    ['\r\n', { rows }, true],
    ['[]', { rows }, true],
    ['id,name\r\n', { rows }, true],
    ['id,name\r\n1,Bob', { rows }, false],
    ['id,name\r\n1,Bob', { rows, isMissingOnly: true }, false],
  ] as const) {
    const job = new RecordImport(client, { table: 'rows', ...options });
    await job.run(Readable.from([Buffer.from(file)]));
    expect(job.isEmpty, file).toBe(isEmpty);
  }
});
