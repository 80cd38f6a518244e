/** The moments that `--at` takes. */
import { expect, it } from 'vitest';
import { parseMoment } from '../../../adapters/tools/cli/past/flags.js';

const time = Date.UTC(2027, 2, 1, 14, 1);

it.each([
  ['8192', { revision: 8192 }],
  ['2027-03-01T14:01Z', { time }],
  ['2027-03-01t14:01:02.5z', { time: time + 2500 }],
  ['2027-03-01T19:31+05:30', { time }],
  ['2027-03-01 09:01:00 -0500', { time }],
  ['2027-03-01 15:01:00.123999+01', { time: time + 123 }],
])('reads %s', (text, moment) => {
  expect(parseMoment(text)).toEqual(moment);
});

it.each([
  ['2027-03-01T14:01', 'needs a zone'],
  ['2027-02-29T14:01Z', 'does not exist'],
  ['2027-13-01T14:01Z', 'does not exist'],
  ['2027-03-01T25:01Z', 'does not exist'],
  ['2027-03-01T14:01+25:00', 'does not exist'],
  ...['', '2027-03-01', 'yesterday', '-1', '1e3', '9007199254740993'].map((text) => [
    text,
    'a revision, or a time with a zone',
  ]),
])('refuses %j', (text, reason) => {
  expect(() => parseMoment(text)).toThrow(reason);
});
