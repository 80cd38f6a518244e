/** One row gives the same record in CSV, in JSON Lines and in a JSON array. */
import * as v from 'valibot';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { jsonSchemaOf } from '../../../../adapters/data/app/model/json-schema.js';
import { randomOf } from '../../../../adapters/tools/testing/storage-model.js';
import { readRows } from './read.js';

const Row = z.object({
  text: z.string(),
  note: z.string().nullable(),
  nick: z.string().optional(),
  motto: z.string().default('hello'),
  role: z.string(),
  n: z.number().optional(),
  big: z.bigint().nullable(),
  is: z.boolean().nullable(),
  at: z.date().nullable(),
  list: z.array(z.object({ at: z.date(), n: z.number() })).optional(),
  any: z.unknown(),
});
const schema = { ...jsonSchemaOf(Row), tableDefaults: ['role'] };
const none = undefined;

function withId(id: z.ZodType) {
  return jsonSchemaOf(z.object({ id }));
}

it.each<[field: string, csv: string, json: string, value: unknown, flags?: string]>([
  ['text', '', '""', ''],
  ['note', '', 'null', null],
  ['motto', '', 'null', none],
  ['role', '', 'null', none],
  ['role', '""', '""', ''],
  ['note', '', 'null', null, '--null='],
  ['text', 'NULL', 'null', none, '--null NULL'],
  ['note', '', '""', '', '--null NULL'],
  ['motto', '', '""', '', '--null NULL'],
  ['note', 'NULL', '"NULL"', null, '--null NULL'],
  ['n', '"NULL"', '"NULL"', none, '--null NULL'],
  ['n', '-1', '-1', none, '--null=-1'],
  ['n', '"0"', '0', 0, '--null=-1'],
  ['n', '', '""', none, '--null NULL'],
  ['at', '" "', '" "', null],
  ['extra', '', '""', '', '--null NULL --keep-unknown'],
  ['extra', '', 'null', null, '--types extra=number'],
  ['text', 'true', 'true', 'true'],
  ['any', 'true', 'true', 'true', '--types any=text'],
  ['any', '12', '{"$bigint":"12"}', 12, '--types any=number'],
  ['any', '"""[1]"""', '"\\"[1]\\""', '[1]', '--types any=json'],
  ['any', '[1]', '"[1]"', [1], '--types any=json'],
  ['any', '"[""[1]""]"', '["[1]"]', ['[1]'], '--types any=json'],
  ['list', '[]', '"[]"', []],
  ['big', '8.0', '8.0', 8n],
  ['n', '19.899999999999998578', '19.899999999999998578', 19.9],
  ['n', '78171339114259709951.0', '78171339114259709951.0', 7.817133911425971e19],
  ['n', '1152921504606846976', '1152921504606847000', 2 ** 60],
  ['at', '1896076800123.0', '1896076800123', new Date('2030-01-31T08:00:00.123Z'), '--zone +01'],
  ['at', '-305164800000', '-305164800000', new Date('1960-05-01')],
  ['at', '1.001234', '1.001234', new Date(1001), '--types at=epoch-s'],
  ['at', '0', '0', new Date(0), '--types at=epoch-ms'],
  [
    'at',
    '1896076800',
    '1896076800',
    new Date('2030-01-31T08:00Z'),
    '--types at=epoch-s --zone +01',
  ],
  ['at', '1.001', '1.001', new Date(1001), '--types at=epoch-s'],
  ['at', '-1.5e3', '-1500', new Date(-1.5e6), '--types at=epoch-s'],
  ['at', '2030-01-31', '"2030-01-31"', new Date('2030-01-31'), '--types at=epoch-s'],
  ['note', '""', '""', ''],
  ['note', '""', '""', '', '--null='],
  ['note', '""', '""', null, '--null ""'],
  ['note', '', 'null', null, '--null ""'],
  ['note', '" "', '" "', ' ', '--null ""'],
  ['nick', '""', 'null', none, '--null ""'],
  ['role', '""', 'null', none, '--null ""'],
  ['text', '""', '""', '', '--null ""'],
])(
  'has one rule for types and missing values in CSV and JSON: %s reads the cell %j like %s',
  async (field, csv, json, value, flags = '') => {
    const row = `{"id":7,"${field}":${json}}`;
    for (const file of [`id,${field}\n7,${csv}`, `id, ${field}\n7, ${csv}`, row, `[${row}]`]) {
      const { records } = await readRows(file, flags, schema);
      expect(records, file).toStrictEqual({ 7: value === none ? {} : { [field]: value } });
    }
  },
);

it('gives an empty cell beside --null only to a schema that keeps undeclared fields', async () => {
  const records = [];
  for (const each of [z.object({}), z.looseObject({}), v.looseObject({})]) {
    records.push((await readRows('id,a\n7,', '--null NULL', jsonSchemaOf(each))).records[7]);
  }
  expect(records).toEqual([{}, { a: '' }, { a: '' }]);
});

it.each<[string, z.ZodType | null, string, string?]>([
  ['id\n 7', z.number(), '7'],
  ['id\n8.0', z.number(), '8'],
  ['id\n008', z.bigint(), '8'],
  ['{"id":"1e3"}', z.number(), '1000'],
  ['id\n9007199254740993.0', z.bigint(), '9007199254740993'],
  ['id;a\n1.234;', z.number(), '1234', '--decimal ,'],
  ['id\nab', z.number(), 'ab', '--ignore id'],
  ['id\n8.0', null, '8', '--rename id=n'],
  ['id\n8.0', null, '8', '--types id=number'],
  ['id\n007', z.string(), '007'],
  ['{"id":8.0}', z.string(), '8.0', '--types id=text'],
  ['id\n1.10', null, '1.10'],
  ['{"id":"8.0"}', null, '8.0'],
  ['{"id":8.0}', z.unknown(), '8'],
  ['{"id":1e3}', null, '1000'],
  ['{"id":{"$numberDouble":"8.0"}}', null, '8'],
  ['{"id":9007199254740993}', null, '9007199254740993'],
  ['{"id":0.33333333333333333333}', null, '0.33333333333333333333'],
  ['n, id\n1, a b', null, 'a b'],
])(
  'makes the shortest text of a number the key, and keeps a text or an untyped cell: %j (%#)',
  async (file, id, key, flags = '') => {
    const { records } = await readRows(file, flags, id === null ? schema : withId(id));
    expect(Object.keys(records)).toEqual([key]);
  },
);

it.each<[string, string, string?]>([
  ['id\n8\n8.0', '"8" is also a key in line 2', '--types id=number'],
  ['id\n1152921504606846976', 'beyond 2^53', '--types id=number'],
  ['id,at\n7,1896076800123', 'COLUMN=epoch-ms', '--types at=epoch-s'],
  ['id,text\n7, "Ann"', 'no space around'],
  ['{"id":7,"any":"a"}', '"a" is not JSON', '--types any=json'],
  ['{"id":7,"any":[1]}', 'is no text: correct --types', '--types any=text'],
  ['id,at\n7,0.5', 'whole milliseconds', '--types at=epoch-ms'],
])('for %j, says %s', async (file, text, flags = '') => {
  expect((await readRows(file, flags, schema)).said).toContain(text);
});

it('keeps the text of --null in a CSV cell with quotes', async () => {
  const { records } = await readRows('id,note\n7,"NULL"', '--null NULL', schema);
  expect(records).toEqual({ 7: { note: 'NULL' } });
});

const values = (count: number) => `[${'0,'.repeat(count)}`;

// The JSON is invalid, which only a reader that has parsed it could say.
it.each([
  ['a JSON row', `{"id":7,"list":${values(1.2e6)}}`, 'at most 1048576 bytes'],
  ['a JSON cell', `id,list\n7,"${values(1.2e6)}"`, 'at most 1048576 bytes'],
  ['two cells', `id,text,list\n7,${'a'.repeat(9e5)},"${values(3e5)}"`, 'at most 1048576 bytes'],
  ['many escapes', `{"id":7,"text":"${'\\n'.repeat(1.2e6)}",}`, 'at most 1048576 bytes'],
  ['many cells', `id\n${','.repeat(7e4)}`, 'over 65536 cells'],
  ['many quoted cells', `id\n${'"",'.repeat(7e4)}`, 'over 65536 cells'],
  ['a header', `id${','.repeat(7e4)}`, 'over 65536 cells'],
])('refuses %s for its size before it expands it', async (_, file, text) => {
  expect((await readRows(file.padEnd(1e6 + 1), '', schema)).said).toContain(text);
});

it('counts neither ignored columns nor earlier rows towards the size', async () => {
  const json = `{"a":${values(1.2e6)}0],"id":7,"n":1}`;
  expect((await readRows(json, '--ignore a', schema)).records).toEqual({ 7: { n: 1 } });
  const csv = `id,text\n7,${'a'.repeat(6e5)}\n8,${'a'.repeat(6e5)}`;
  expect(Object.keys((await readRows(csv, '', schema)).records)).toEqual(['7', '8']);
});

it.each([1, 2, 3, 4, 5, 6])(
  'reads random rows equally from all formats (seed %i)',
  async (seed) => {
    const random = randomOf(seed);
    const pick = <T>(...items: T[]): T => items[Math.floor(random() * items.length)] as T;
    const parts = [
      ' ',
      ',',
      ';',
      '"',
      '\n',
      '\r\n',
      '\\N',
      'NULL',
      'é',
      '😀',
      '007',
      '1.0',
      '{',
      'a',
    ];
    const text = () => Array.from({ length: pick(0, 1, 1, 4) }, () => pick(...parts)).join('');
    const number = () => pick(7, 19.9, (random() - 0.5) * 10 ** Math.round(random() * 60 - 30));
    const date = () => new Date(Math.round(pick(1, -1) * (1e12 + random() * 3e12)));
    const rows = Array.from({ length: 40 }, (_, at) => ({
      text: text(),
      id: at * 7,
      note: pick(text(), null),
      nick: pick(text(), none),
      motto: pick(text(), none),
      role: pick(text(), none),
      n: pick(number(), none),
      big: pick(BigInt(Math.floor(random() * 1e9)) ** 3n, null),
      is: pick(true, false, null),
      at: pick(date(), null),
      list: pick([], [{ at: date(), n: number() }], none),
    }));

    const jsonOf = (value: unknown): string => {
      if (value instanceof Date) return pick(`${+value}`, JSON.stringify(value));
      if (typeof value === 'bigint') return `${value}`;
      if (typeof value !== 'number') return JSON.stringify(value ?? null);
      return pick(`${value}`, value.toPrecision(17), value.toExponential(19));
    };
    const marker = ['', 'NULL', '\\N'][seed % 3] ?? '';
    const cellOf = (value: unknown): string => {
      if (value === null || value === none) return marker;
      const cell = typeof value === 'string' ? value : jsonOf(value).replace(/^"|"$/g, '');
      const needsQuotes = cell === marker || /^ |[,;"\n]/.test(cell) || random() < 0.2;
      return needsQuotes ? `"${cell.replaceAll('"', '""')}"` : cell;
    };
    const delimiter = seed % 2 === 0 ? ',' : ', ';
    const lines = [
      Object.keys(rows[0] ?? {}),
      ...rows.map((row) => Object.values(row).map(cellOf)),
    ];
    const objects = rows.map((row) => {
      const fields = Object.entries(row).map(([name, value]) => `"${name}":${jsonOf(value)}`);
      return `{${fields.join(delimiter)}}`;
    });
    const csv = lines.map((cells) => cells.join(delimiter)).join('\n');

    const table = { ...jsonSchemaOf(Row.extend({ id: z.int() })), tableDefaults: ['role'] };
    for (const file of [csv, objects.join('\n'), `[${objects.join(delimiter)}]`]) {
      const { records } = await readRows(file, file === csv ? `--null=${marker}` : '', table);
      expect(records).toEqual(Object.fromEntries(rows.map((row) => [row.id, row])));
    }
  },
);
