import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parseRecord, recordText } from '../../../adapters/data/app/admin/record-text.js';
import { plainValues } from '../../../adapters/data/app/model/users.js';

const field = fc.constantFrom('a', '', '$date', '$$date', '$bytes', '$undefined', '$x', 'toJSON');
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(null, undefined, true, NaN, Infinity, -Infinity),
    fc.double(),
    fc.bigInt(),
    fc.string({ unit: 'binary' }),
    fc.date({ noInvalidDate: true }),
    fc.uint8Array(),
    fc.array(tie('value')),
    fc.dictionary(field, tie('value'), { maxKeys: 2 }),
  ),
}));

it('each stored value returns from its text', async () => {
  const property = fc.property(value, (given) => {
    const stored = plainValues.decode(plainValues.encode(given));
    expect(parseRecord(recordText(stored))).toStrictEqual(stored);
  });
  await fc.assert(property, { numRuns: 500 });
});

it.each(['1970-01-01', '1970-01-01 00:00:00Z', '1970-01-01T05:30+0530'])('reads %s', ($date) => {
  expect(parseRecord(JSON.stringify({ $date }))).toEqual(new Date(0));
});

it('escapes what would control a terminal', () => {
  expect(recordText('\u009b\u202e\n')).toBe('"\\u009b\\u202e\\n"');
});

it.each([
  ['{"at":{"$date":"2030-02-30"}}', 'at: the $date is invalid'],
  ['{"at":{"$date":"2030-01-01T08:00"}}', 'at: the $date is invalid'],
  ['{"at":{"$date":"2030-01-01T25:00Z"}}', 'at: an invalid date'],
  ['{"file":{"$bytes":"a!"}}', 'file: the $bytes is invalid'],
  ['{"n":{"$bigint":""}}', 'n: the $bigint is invalid'],
  ['{"n":1e999}', 'n: the number is too large'],
  ['{"text":"\\ud800"}', 'text: a lone surrogate'],
  ['{"__proto__":1}', '__proto__'],
  ['['.repeat(65) + ']'.repeat(65), 'nested'],
  ['{"id":12345678901234567891}', 'would be rounded'],
  ['{a:1}', 'not JSON'],
])('refuses %s', (text, message) => {
  expect(() => parseRecord(text)).toThrow(message);
});
