/** An amount imports without its currency, if its column has only one. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { jsonSchemaOf } from '../../../../adapters/data/app/model/json-schema.js';
import { readRows } from './read.js';

const Row = z.object({ fee: z.number(), tip: z.number(), cents: z.int(), big: z.bigint() });

/** The values of all records, and then the refusal. */
async function read(file: string, flags = ''): Promise<unknown[]> {
  const { records, said } = await readRows(file, flags, jsonSchemaOf(Row.partial()));
  const values = Object.values(records).flatMap((record) => Object.values(record as object) as []);
  return said ? [...values, said] : values;
}

function csvOf(column: string, ...cells: string[]): string {
  return [`id,${column}`, ...cells.map((cell, at) => `${at + 1},"${cell}"`)].join('\n');
}

it.each([
  ['1,50 €', 1.5],
  ['-1.234,50\u00a0€', -1234.5],
  ['€1.50', 1.5],
  ['€ -1,50', -1.5],
  ['$1,234.50', 1234.5],
  ['-$5.00', -5],
  ['−£5', -5],
  ['R$ 7,25', 7.25],
  ['12.00 EUR', 12],
  ['$-', 0],
  ['-   €', 0],
  ['$   12.50', 12.5],
  ['5,- €', 5],
  ["CHF 1'234.50", 1234.5],
])('reads %s as %d', async (fee, amount) => {
  expect(await read(csvOf('fee', fee))).toEqual([amount]);
  expect(await read(JSON.stringify({ id: 1, fee }))).toEqual([amount]);
});

it.each([
  ['(5.25)', -5.25],
  ['($1,234.50)', -1234.5],
  ['$ (5.00)', -5],
  ['5,25-', -5.25],
  ['5,25- EUR', -5.25],
])('reads the negative number %s of an accountant', async (fee, amount) => {
  expect(await read(csvOf('fee', fee))).toEqual([amount]);
});

// "12,-" is a price without cents, and "2-" a school grade.
it.each(['12,-', '2-', '(-5)', '-5.25-', '5 (3)', '12 KGM', '$5 €', '-$-5', '$', '5 k€', '$NaN'])(
  'refuses %s',
  async (fee) => {
    expect(await read(csvOf('fee', fee))).toEqual([
      expect.stringContaining(`"${fee}" is not a number`),
    ]);
  },
);

it('refuses a column with two currencies before any row', async () => {
  expect(await read(csvOf('fee', '1 €', '2', '$3'))).toEqual([
    expect.stringMatching(/^line 4: "fee": "\$3" .*"1 €" in line 2: .*one currency/),
  ]);
  expect(await read(csvOf('fee', '1 €', '2', '€3'))).toEqual([1, 2, 3]);
  expect(await read('id,fee,tip\n1,1 €,$3')).toEqual([1, 3]);
});

it('stops at another currency after the rows that it looks ahead', async () => {
  const values = await read(csvOf('fee', ...Array<string>(10_000).fill('$0'), '3 CAD'));
  expect(values.slice(9999)).toEqual([0, expect.stringContaining('line 10002: "fee": "3 CAD"')]);
});

it.each([
  ['cents', 'number', [1, 5]],
  ['big', 'bigint', [1n, 5n]],
])('refuses an amount in the field %s, unless its type is given', async (column, type, values) => {
  const file = csvOf(column, '1', '$5.00');
  expect(await read(file)).toEqual([expect.stringMatching(`cents.*--types COLUMN=${type}$`)]);
  expect(await read(file, `--types ${column}=${type}`)).toEqual(values);
});

it.each([csvOf('fee', '1.234 €'), '{"id":1,"fee":"1.234 €"}'])(
  'does not assume a decimal point in %j',
  async (file) => {
    expect(await read(file)).toEqual([expect.stringContaining('"1.234 €" may be 1.234 or 1234')]);
    expect(await read(file, '--decimal ,')).toEqual([1234]);
  },
);

it.each(['19%', '7,5 %'])('refuses the percentage %s', async (fee) => {
  expect(await read(csvOf('fee', fee))).toEqual([expect.stringContaining('19 or 0.19')]);
  expect(await read(csvOf('fee', fee.replace('%', '')))).toEqual([expect.any(Number)]);
});
