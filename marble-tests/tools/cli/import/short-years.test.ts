/** A year of two digits needs `--years-from`, and `--dates` if it may come first. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { jsonSchemaOf } from '../../../../adapters/data/app/model/json-schema.js';
import { readRows } from './read.js';

const schema = jsonSchemaOf(z.object({ day: z.iso.date(), at: z.date() }).partial());

/** The days of all records, and then the refusal. */
async function read(cells: readonly string[], flags = ''): Promise<string[]> {
  const file = ['id;day', ...cells.map((cell, at) => `${at + 1};${cell}`)].join('\n');
  const { records, said } = await readRows(file, flags, schema);
  const days = Object.values(records).map((record) => (record as { day: string }).day);
  return said ? [...days, said] : days;
}

it.each([
  ['31-Jan-85', '1985-01-31'],
  ['3. März 26', '2026-03-03'],
  ['Sat, Jan 31, 26', '2026-01-31'],
  ['25.11.85', '1985-11-25'],
  ['11/25/26', '2026-11-25'],
  ['25-11-50', '1950-11-25'],
  ['25-11-49', '2049-11-25'],
  ['29/02/00', '2000-02-29'],
])('refuses %s before any row, until --years-from gives its century', async (cell, day) => {
  expect(await read(['2026-01-01', cell])).toEqual([
    expect.stringMatching(/^line 3: .*century.*--years-from 1950/),
  ]);
  expect(await read([cell], '--years-from 1950')).toEqual([day]);
});

it('reads a time after such a day, in the given hundred years', async () => {
  const file = '{"id":1,"at":"11/25/26 8:05 PM"}';
  expect((await readRows(file, '--years-from 1900 --zone UTC', schema)).records).toEqual({
    1: { at: new Date('1926-11-25T20:05Z') },
  });
});

it.each([
  ['26-01-31', 'year-first', '2026-01-31'],
  ['26-01-31', 'day-first', '2031-01-26'],
  ['26.01.31', 'year-first', '2026-01-31'],
  ['25.11.26', 'day-first', '2026-11-25'],
  ['31-Jan-26', 'day-first', '2026-01-31'],
  ['26-Jan-31', 'year-first', '2026-01-31'],
  ['26/1/5', 'year-first', '2026-01-05'],
  ['99-01-31', 'year-first', '1999-01-31'],
  ['11/12/26', 'month-first', '2026-11-12'],
])('refuses %s before any row, until --dates says %s', async (cell, order, day) => {
  for (const flags of ['', '--years-from 1950']) {
    expect(await read(['2026-01-01', cell], flags)).toEqual([
      expect.stringMatching(`^line 3: .*may begin with its year.*--dates .*${order}`),
    ]);
  }
  expect(await read([cell], `--years-from 1950 --dates ${order}`)).toEqual([day]);
});

it('takes the order from other days of the column', async () => {
  const flags = '--years-from 1950';
  expect(await read(['11/12/26', '11/25/26'], flags)).toEqual(['2026-11-12', '2026-11-25']);
  expect(await read(['26-01-31', '25-11-85'], flags)).toEqual(['2031-01-26', '1985-11-25']);
  expect(await read(['26-01-31', '25.11.85'], flags)).toEqual([expect.stringContaining('--dates')]);
  expect(await read(['31-Jan-26', '5-Feb-26'], flags)).toEqual(['2026-01-31', '2026-02-05']);
  expect(await read(['4/3/26'], flags)).toEqual([expect.stringContaining('--dates day-first')]);
});

it.each(['00-00-00', '26-13-01', '31-11-26'])('takes no order from the typo %s', async (typo) => {
  expect(await read(['26-01-31', typo], '--years-from 1950')).toEqual([
    expect.stringContaining('"26-01-31" may begin with its year'),
  ]);
});

it('reads years of four digits as they are', async () => {
  expect(await read(['25.11.1926'], '--years-from 1950 --dates year-first')).toEqual([
    '1926-11-25',
  ]);
});

it.each(['50', '9950', 'now'])('refuses --years-from %s', (year) =>
  expect(read([], `--years-from ${year}`)).rejects.toThrow('such as 1950'),
);
