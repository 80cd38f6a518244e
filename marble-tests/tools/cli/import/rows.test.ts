/** The records that `import --key` makes of the files of other systems. */
import * as v from 'valibot';
import { expect, it } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { jsonSchemaOf } from '../../../../adapters/data/app/model/json-schema.js';
import type { Schema } from '../../../../adapters/data/app/model/schema.js';
import { readRows } from './read.js';

const Row = z.object({
  text: z.string(),
  note: z.string().nullable(),
  nick: z.string().optional(),
  n: z.number().optional(),
  big: z.bigint(),
  is: z.boolean(),
  at: z.date().nullable(),
  any: z.unknown(),
  either: z.union([z.string(), z.number()]),
  kind: z.enum(['1', '2']),
  days: z.record(z.string(), z.date()),
  get rows() {
    return z.array(Row);
  },
});
const fields = {
  text: v.pipe(v.string(), v.maxLength(99)),
  note: v.nullable(v.string()),
  nick: v.optional(v.string()),
  n: v.optional(v.number()),
  big: v.bigint(),
  is: v.boolean(),
  at: v.nullish(v.date()),
  any: v.unknown(),
  either: v.union([v.string(), v.number()]),
  kind: v.picklist(['1', '2']),
  days: v.record(v.string(), v.date()),
};
const ValibotRow = v.object({ ...fields, rows: v.array(v.object(fields)) });
const iso = '2026-03-04T08:00:00.123Z';
const at = new Date(iso);

function read(file: string | Buffer, flags = '', schema: Schema = Row) {
  return readRows(file, flags, jsonSchemaOf(schema));
}

it.each<[string, object, string?]>([
  [
    'id,is,at,text,kind\n7,t,2026-03-04 08:00:00.123456+00,007,1',
    { is: true, at, text: '007', kind: '1' },
  ],
  ['id,text,note,nick,n,at\n7,,,,,', { text: '', note: null, at: null }],
  ['id,text,note,nick,n\n7,"""é""","","",""', { text: '"é"', note: '', nick: '' }],
  ['id,rows\n7,"[{""at"": ""2026-03-04 13:30:00.123+05:30""}]"', { rows: [{ at }] }],
  ['id,big,n\n7,9007199254740993,0.10000000000000001', { big: 9007199254740993n, n: 0.1 }],
  ['\ufeffsep=;\r\ntext; id ;is;\r\n;;;\r\n"a,\r\nb";7;FALSE;\r\n', { text: 'a,\r\nb', is: false }],
  ['id\tat\r7\t2026-03-04', { at: new Date('2026-03-04') }],
  ['id|text\n7|a,b,c,d', { text: 'a,b,c,d' }],
  [
    'text, id, nick, note\n a, 7, "NULL",""',
    { text: ' a', nick: 'NULL', note: '' },
    '--spaces keep',
  ],
  ['[{"id":7,"text":"a\ufeffb"},]', { text: 'a\ufeffb' }],
  ['id,text, at, n\n7, , , 1', { text: ' ', at: null, n: 1 }, '--spaces keep'],
  ['id;n\n7;-1.234,5', { n: -1234.5 }, '--decimal ,'],
  ['id,n\n7,"1,234"', { n: 1234 }, '--decimal .'],
  ['id,at\n7,2026-03-04 03:00:00.123', { at }, '--zone -05:00'],
  ['id,note,nick\n7,NULL,"NULL"', { note: null, nick: 'NULL' }, '--null NULL'],
  [
    `id,n,text\n7,${iso},2026-03-04 09:00:00.123+01`,
    { n: +at, text: iso },
    '--types n=ms,text=iso',
  ],
  ['id,any,b\n7,[1.50],\\x00ff', { any: [1.5], b: Buffer.of(0, 255) }, '--types any=json,b=bytes'],
  ['id,a,b,c\n7,1,2,3', { n: 7, is: true, c: '3' }, '--rename id=n,a=is --ignore b'],
  [
    '{"id":7,"text":12.50,"big":9007199254740993,"n":null}',
    { text: '12.50', big: 9007199254740993n },
  ],
  [`[\n {\n "id":7,\n "days":{"a":"${iso}"}, "any":"${iso}"}\n]`, { days: { a: at }, any: iso }],
  [`{"id":{"$oid":"7"},"any":{"$date":"${iso}"},"n":{"$numberInt":"1"}}`, { any: at, n: 1 }],
  [`[{"id":{"$numberLong":"7"},"at":{"$date":{"$numberLong":"${+at}"}}}]`, { at }],
  ['{"id":7,"any":{"$binary":{"base64":"/w==","subType":"00"}}}', { any: Uint8Array.of(255) }],
])(
  'recognizes CSV, its delimiter, JSON and the tags of MongoDB by the content: %j',
  async (file, record, flags) => {
    for (const schema of [Row, ValibotRow]) {
      expect((await read(file, flags, schema)).records).toStrictEqual({ 7: record });
    }
  },
);

it.each([
  ['UTF-16', Buffer.from('\ufeffid\ttext\r\n7\té€', 'utf16le'), ''],
  ['UTF-16 with two marks', Buffer.from('\ufeff\ufeff"id",text\n7,é€', 'utf16le').swap16(), ''],
  ['UTF-8 by its mark', Buffer.from('\ufeff"id",text\n7,é€'), '--encoding latin1'],
  ['Windows-1252', Buffer.from('id,text\n7,é\x80', 'latin1'), '--encoding latin1'],
])('reads %s', async (_, file, flags) => {
  expect((await read(file, flags)).records).toEqual({ 7: { text: 'é€' } });
});

it.each([
  ['at', 'soon', '"at": "soon" is not a date'],
  ['at', '2026-03-04 08:00', '--zone'],
  ['at', '2026-02-30', 'not a date that exists'],
  ['n', '0x10', 'not a number'],
  ['n', '9007199254740993', '2^53'],
  ['n', '0.33333333333333333333', 'rounded'],
  ['n', '9007199254740993.0', 'rounded'],
  ['at', '20300131', 'epoch-ms'],
  ['at', '203001310800', 'epoch-ms'],
  ['at', '1772611200123456', 'epoch-ms'],
  ['at', '0', 'epoch-ms'],
  ['n', '1e999', 'rounded'],
  ['n', iso, '=ms'],
  ['is', 'maybe', 'neither'],
  ['any', '1', '--types'],
  ['either', '1', '--types'],
  ['rows', '{a,b}', 'to_json'],
  ['note', '\\N', '--null'],
  ['note', 'é', '--encoding'],
  ['note', 'a;b', 'this row 4'],
  ['note', '5" disk', 'quote'],
  ['note', '"open', 'quote'],
  ['', 'x', 'column 3 has no name'],
])(
  'stops at an ambiguous or lossy cell, and names its line and the remedy: %j with %s',
  async (name, cell, remedy) => {
    const file = `id;text;${name}\r\n1;"a\r\nb";\r\n\r\n2;;${cell}\r\n3;;\r\n`;
    const { records, said } = await read(Buffer.from(file, 'latin1'));
    expect(Object.keys(records)).toEqual(['1']);
    expect(said).toMatch(/^line 5: /);
    expect(said).toContain(remedy);
  },
);

it.each<[string, string, string?]>([
  ['id,n,n\n1,2,3', 'line 1: "n" is the name of two columns'],
  ['Title\nno,n', 'line 1: "id" is not among "Title"'],
  ['id,text\n1,a\nid,text', 'line 3: it repeats the header'],
  ['id,n\n1,1\n1,2', 'line 3: "id": "1" is also a key in line 2'],
  ['id,n\n1.23457E+15,1', 'line 2: "id": "1.23457E+15" may be an id that'],
  ['id,n\n,1', 'line 2: "id": each row needs'],
  ['id,n,m\n1,1,2', '"n" is taken', '--rename m=n'],
  ['id,__proto__\n1,1', '"__proto__" is taken'],
  ['id;n\n1;1.5', 'not a number with --decimal ,', '--decimal ,'],
  ['{"id":1,"any":{"id":1},"n":1,"n":2}', '"n" is the name of two fields'],
  ['[{"id":1},{"id":2,"any":[9007199254740993]}]', 'line 1, row 2: "any.0": "9007199254740993"'],
  ['{"id":1,"at":1772611200}', 'not an ISO date'],
  ['{"id":1}\r\n{"id":2\r\n{"id":3}', 'line 2: the row does not end'],
  ['[{"id":1},', 'the array does not end'],
  ['[[1]]', 'does not begin an object'],
  ['{"_id":1}', 'not among the fields ["_id"]'],
  ['PK\x03\x04\x14\0', 'not text'],
])('for %j, says %s', async (file, text, flags) => {
  expect((await read(file, flags)).said).toContain(text);
});

it('needs --types for a schema that tells nothing', async () => {
  const schema = mini.object({ id: mini.string(), at: mini.date() });
  const file = `id,at\n07,${iso}`;
  expect((await read(file, '', schema)).said).toContain('--types');
  const { records } = await read(file, '--types id=text,at=date', schema);
  expect(records).toEqual({ '07': { id: '07', at } });
});

it('reads rows that chunks divide anywhere', async () => {
  const text = 'é\\"}{\r\n'.repeat(7);
  const ids = [...Array(7).keys()];
  const csv = ['id,text', ...ids.map((id) => `${id},"${text.replaceAll('"', '""')}"`)].join('\r\n');
  for (const file of [csv, JSON.stringify(ids.map((id) => ({ id, text })))]) {
    // The first 64 KiB are read at once.
    const long = file.replace(/\[|\n/, `$&${' '.repeat(1 << 16)}\n`);
    expect(Object.values((await read(long)).records)).toEqual(ids.map(() => ({ text })));
  }
});

it.each(['{"id":"', 'id\n"'])('stops reading a row at its limit: %j', async (start) => {
  expect((await read(`${start}${'x'.repeat(17 << 20)}`)).said).toContain('over 16777216 bytes');
});

it.each(['--types a=int', '--rename a', '--zone CET', '--encoding ansi'])('refuses %s', (flags) =>
  expect(read('', flags)).rejects.toThrow('is invalid'),
);
