/** A spreadsheet imports as it was saved, and an ambiguous column is refused before any row. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { jsonSchemaOf } from '../../../../adapters/data/app/model/json-schema.js';
import { readRows } from './read.js';

const Row = z.object({
  n: z.number(),
  m: z.number(),
  at: z.date(),
  to: z.date(),
  day: z.iso.date(),
  count: z.int().nullable(),
  code: z.string(),
  is: z.boolean(),
});
const schema = jsonSchemaOf(Row.partial());
const [march, november] = [new Date('2026-03-04'), new Date('2026-11-25')];

function read(file: string, flags = '') {
  return readRows(file, flags, schema);
}

function csvOf(column: string, cells: readonly string[], delimiter = ';'): string {
  const rows = cells.map((cell, at) => `${at + 1}${delimiter}"${cell}"`);
  return [`id${delimiter}${column}`, ...rows].join('\n');
}

async function valuesOf(file: string, flags = ''): Promise<unknown> {
  const { records, said } = await read(file, flags);
  return said || Object.values(records).flatMap((record) => Object.values(record as object) as []);
}

it.each([
  'Members,,\n,,\nid,n,m\n1,2,3',
  'Members; sorted by id\nID;N;M\n1;2;3',
  '"Members, ""A""\nto Z";;\r\n\r\nExported;today;\r\nid;n;m\r\n;;\r\n1;2;3\r\n;;',
  'sep=;\nMembers\nid;n;m\n1;2;3',
  'Members\nid, n, m\n1, 2, 3',
])('skips the titles and empty rows of %j', async (file) => {
  expect(await read(file)).toEqual({ records: { 1: { n: 2, m: 3 } }, said: '' });
});

it('counts the lines of a title', async () => {
  expect((await read('Members\n\nid,n\n1,x')).said).toMatch(/^line 4: /);
});

it.each(['1,2,3\nid,n,m\n4,5,6', '1,2\nid,n\n4,5', '1\nid\n4', '1,2,3\n\nid,n,m\n4,5,6'])(
  'does not take a record above the header for a title: %j',
  async (file) => {
    const { records, said } = await read(file);
    expect([records, said]).toEqual([{}, expect.stringContaining('line 1: "id" is not among')]);
  },
);

it.each([
  ['04.03.2026', '25.11.2026'],
  ['4/3/2026', '25/11/2026'],
  ['3/4/2026', '11/25/2026'],
  ['03-04-2026', '11-25-2026'],
  ['4. 3. 2026', '25. 11. 2026'],
  ['2026/03/04', '2026.11.25'],
  ['4 Mar 2026', '25-NOV-2026'],
  ['March 4, 2026', 'Wednesday, November 25, 2026'],
  ['4. März 2026', '25. Nov. 2026'],
  ['4 mars 2026', '25 de noviembre de 2026'],
])('reads the days %s and %s', async (...cells) => {
  const json = JSON.stringify(cells.map((at, id) => ({ id, at })));
  expect(await valuesOf(csvOf('at', cells))).toEqual([march, november]);
  expect(await valuesOf(json)).toEqual([march, november]);
  expect(await valuesOf(csvOf('day', cells))).toEqual(['2026-03-04', '2026-11-25']);
  expect(await valuesOf(csvOf('n', cells), '--types n=ms')).toEqual([+march, +november]);
});

it.each([
  ['25.11.2026 8:05', '2026-11-25T07:05Z'],
  ['11/25/2026 12:05:09 AM', '2026-11-24T23:05:09Z'],
  ['Nov 25, 2026, 8:05\u202fpm', '2026-11-25T19:05Z'],
  ['25 Nov 2026 08:05:09.25 +0000', '2026-11-25T08:05:09.250Z'],
  ['25.11.2026', '2026-11-24T23:00Z'],
])('reads the time %s', async (cell, iso) => {
  expect(await valuesOf(csvOf('at', [cell]), '--zone +01')).toEqual([new Date(iso)]);
});

it.each(['4 Sept 2026', 'Sept. 4, 2026', 'Fri, 4 Sept 2026'])('reads the day %s', async (cell) => {
  expect(await valuesOf(csvOf('day', [cell]))).toEqual(['2026-09-04']);
});

it.each([
  ['31.01.2026 08:30', 'Europe/Berlin', '2026-01-31T07:30Z'],
  ['2026-07-01 17:45:10.5', 'Europe/Berlin', '2026-07-01T15:45:10.500Z'],
  ['2026-07-01', 'Europe/Berlin', '2026-06-30T22:00Z'],
  ['2026-10-25 02:30+01:00', 'Europe/Berlin', '2026-10-25T01:30Z'],
  ['1880-01-01 12:00', 'Europe/Berlin', '1880-01-01T11:06:32Z'],
  // The first of these days has no midnight, and the second has two.
  ['2018-11-04', 'America/Sao_Paulo', '2018-11-04T03:00Z'],
  ['2025-11-02', 'America/Havana', '2025-11-02T04:00Z'],
])('reads %s in %s', async (cell, zone, iso) => {
  expect(await valuesOf(csvOf('at', [cell]), `--zone ${zone}`)).toEqual([new Date(iso)]);
});

it.each([
  ['29.03.2026 02:30', 'does not exist in Europe/Berlin'],
  ['25.10.2026 02:30', 'exists twice in Europe/Berlin: add its offset, +02:00 or +01:00'],
  ['2026-02-30 02:30', 'is not a date that exists'],
])('refuses the local time %s', async (cell, error) => {
  expect(await valuesOf(csvOf('at', [cell]), '--zone Europe/Berlin')).toContain(error);
});

it.each(['Europe/Nowhere', 'IST'])('refuses the zone %s', (zone) =>
  expect(read('', `--zone ${zone}`)).rejects.toThrow('Europe/Berlin'),
);

it.each([
  ['count', '1.23457E+11', 'number', 123457000000],
  ['count', '-1,23457E+11', 'number', -123457000000],
  ['count', '1E+11', 'number', 1e11],
  ['code', '4.00638E+12', 'text', '4.00638E+12'],
  ['at', '1.89608E+12', 'date', new Date(1.89608e12)],
])('refuses the rounded %s %s, unless its type is given', async (column, cell, type, value) => {
  const flag = `--types ${column}=${type}`;
  expect(await valuesOf(csvOf(column, [cell]))).toMatch(new RegExp(`has rounded: .*${flag}$`));
  expect(await valuesOf(csvOf(column, [cell]), flag)).toEqual([value]);
});

it('reads the booleans of spreadsheets in other languages, and names the words to use', async () => {
  const cells = ['WAHR', 'FALSCH', 'ja', 'nein', 'VRAI', 'FAUX'];
  expect(await valuesOf(csvOf('is', cells))).toEqual([true, false, true, false, true, false]);
  expect(await valuesOf(csvOf('is', ['x']))).toContain('write true, false, yes, no, 1 or 0');
});

it('takes an exponent in a field that allows fractions', async () => {
  expect(await valuesOf(csvOf('n', ['6.02214E+23']))).toEqual([6.02214e23]);
});

it.each([
  ['25.11.2026 08:05', '--zone Europe/Berlin'],
  // It is October in Croatian, and November in Polish.
  ['3 listopada 2026', 'is not a date'],
  ['31.11.2026', 'is not a date'],
  ['Monday, November 25, 2026', 'is not a date'],
  ['25.11.2026 25:00Z', 'not a date that exists'],
  ['46351', 'format the column as dates'],
])('refuses the date %s', async (cell, remedy) => {
  expect(await valuesOf(csvOf('at', [cell]))).toContain(remedy);
});

it.each<[string[], number[], string?]>([
  [
    ['12,5', '-0,125', '1,5E+03'],
    [12.5, -0.125, 1500],
  ],
  [
    ['1,234', '1.234', '19,99'],
    [1.234, 1234, 19.99],
  ],
  [
    ['1,234', '1.234', '19.99'],
    [1234, 1.234, 19.99],
  ],
  [
    ['1.200', '1.234,5'],
    [1200, 1234.5],
  ],
  [
    ['1\u00a0234,567', "1'234", '−2', '１２'],
    [1234.567, 1234, -2, 12],
  ],
  [['1,200', '1,234.5'], [1200, 1234.5], ','],
  [['1.234'], [1.234], ','],
])('reads the numbers %j', async (cells, numbers, delimiter) => {
  expect(await valuesOf(csvOf('n', cells, delimiter))).toEqual(numbers);
});

it('takes the decimal mark from any column, but the order of a date from its own', async () => {
  expect(await valuesOf('id;n;m\n1;1.200;0,5')).toEqual([1200, 0.5]);
  expect(await valuesOf('id;at;to\n1;04/03/2026;25/11/2026')).toContain('--dates day-first');
});

it.each<[column: string, cells: string[], error: string, delimiter?: string]>([
  ['at', ['2026-01-01', '04/03/2026'], 'may be 2026-03-04 or 2026-04-03, and no value in the'],
  ['at', ['25.11.2026', '04/03/2026'], 'give --dates day-first or --dates month-first'],
  ['at', ['25/11/2026', '04/03/2026', '11/25/2026'], '"25/11/2026" in line 2 and "11/25/2026"'],
  ['n', ['1', '1,234'], 'may be 1234 or 1.234, and no value'],
  ['n', ['1', '1.234'], '--decimal'],
  ['n', ['0,5', '1.234', '0.5'], 'the file has both "0.5" in line 4 and "0,5" in line 2'],
  ['n', ['1.234', '1,234'], '--decimal', ','],
  ['n', ['0,5', '1.234'], '--decimal', ','],
])('refuses the column %s with %j before any row', async (column, cells, error, delimiter) => {
  const { records, said } = await read(csvOf(column, cells, delimiter));
  expect(records).toEqual({});
  expect(said).toContain(`line 3: "${column}": "${cells[1]}"`);
  expect(said).toContain(error);
});

it('reads an ambiguous column as a flag says, and refuses a value against it', async () => {
  expect(await valuesOf(csvOf('at', ['04/03/2026']), '--dates day-first')).toEqual([march]);
  expect(await valuesOf(csvOf('at', ['03/04/2026']), '--dates month-first')).toEqual([march]);
  expect(await valuesOf(csvOf('n', ['1,234']), '--decimal ,')).toEqual([1.234]);
  expect(await valuesOf(csvOf('at', ['25/11/2026']), '--dates month-first')).toContain(
    'is not a date with --dates month-first',
  );
});

it('looks 10,000 rows ahead', async () => {
  const fileOf = (count: number) =>
    csvOf('at', [...Array<string>(count).fill('04/03/2026'), '25/11/2026']);
  expect((await read(fileOf(9999))).records[1]).toEqual({ at: march });
  expect(await read(fileOf(10_000))).toEqual({
    records: {},
    said: expect.stringContaining('the first 10,000 rows or 4 MiB') as string,
  });
});

it('looks 4 MiB ahead', async () => {
  const rows = [1, 2, 3, 4, 5].map((id) => `${id};04/03/2026;${'x'.repeat(9e5)}\n`);
  const fileOf = (count: number) => `id;at;x\n${rows.slice(0, count).join('')}6;25/11/2026;`;
  expect((await read(fileOf(4), '--ignore x')).said).toBe('');
  expect((await read(fileOf(5), '--ignore x')).said).toContain('--dates');
});

it('stops at a later value that contradicts the reading of earlier rows', async () => {
  const cells = ['25/11/2026', '04/03/2026', ...Array<string>(10_000).fill(''), '11/25/2026'];
  expect((await read(csvOf('at', cells))).said).toContain(
    'line 10004: "at": "11/25/2026" is spelt unlike "25/11/2026" in line 2',
  );
});
