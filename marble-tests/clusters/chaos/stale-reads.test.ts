/** A stale read may return an old value, but not one that was never written. */
import { expect, it } from 'vitest';
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';
import { checkStaleReads } from './stale-reads.js';

const put: Operation = {
  client: 1,
  op: 'put',
  key: 'x',
  value: 'a',
  call: 10,
  return: 20,
  outcome: 'ok',
};
const read: Operation = {
  client: 2,
  op: 'get',
  key: 'x',
  call: 30,
  return: 40,
  outcome: 'ok',
  result: 'a',
};
const fault = [expect.stringMatching(/^a stale read of a value that was not written: /)];

it.each<[string, Operation, Operation, unknown]>([
  ['was written', read, put, []],
  ['was overwritten, or is not there yet', { ...read, result: null }, put, []],
  ['may have been written', read, { ...put, outcome: 'unknown', return: null }, []],
  ['was not written', { ...read, result: 'b' }, put, fault],
  ['was written to another key', read, { ...put, key: 'y' }, fault],
  ['was certainly not written', read, { ...put, outcome: 'fail' }, fault],
  ['was written later', read, { ...put, call: 41 }, fault],
])('reads a value that %s', (_, found, history, faults) => {
  expect(checkStaleReads([found], [history])).toEqual(faults);
});
