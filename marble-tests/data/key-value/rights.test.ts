/** The rights and the audit lines of transactions. */
import { expect, it } from 'vitest';
import { textCodec } from '../../../adapters/codec/values.js';
import type { TransactionRequest } from '../../../adapters/data/key-value/client.js';
import { toNodeRequest } from '../../../adapters/data/key-value/protocol.js';
import { auditLabels, refuseKeys } from '../../../adapters/data/key-value/rights.js';
import { TypedTransactions } from '../../../adapters/data/key-value/typed-transactions.js';

type Request = TransactionRequest<string, string>;

const typed = new TypedTransactions({ keys: textCodec, values: textCodec });
const encode = (request: Request) =>
  toNodeRequest({ type: 'transaction', transaction: typed.transaction(request) });
const ann = { name: 'ann', role: 'write', prefixes: ['a/', 'é'], address: '' } as const;
const allows = (request: Request): boolean => refuseKeys(ann, encode(request)) === null;

it.each([
  ['a/', true],
  ['é1', true],
  ['a', false],
  ['a0', false],
  ['', false],
])('the key %j is allowed: %s', (key, expected) => {
  for (const step of [{ get: key }, { delete: key }, { put: key, value: '' }]) {
    expect(allows({ operations: [{ get: 'a/1' }, step] })).toBe(expected);
  }
  expect(allows({ checks: [{ key, absent: true }], operations: [] })).toBe(expected);
});

it.each([
  [{ prefix: 'a/' }, true],
  [{ prefix: 'é', start: '', all: true as const }, true],
  [{ start: 'a/1', end: 'a0' }, true],
  [{ start: 'a/1', end: 'a0\0' }, false],
  [{ start: 'a/1', end: 'é1' }, false],
  [{ start: 'é' }, false],
  [{ end: 'a/1' }, false],
  [{ prefix: 'a' }, false],
])('the range %j is allowed: %s', (range, expected) => {
  for (const step of [{ list: range }, { count: range }, { deleteRange: range }]) {
    expect(allows({ operations: [{ get: 'a/1' }, step] })).toBe(expected);
  }
});

it('the audit log has each key and range, and no value or lease', () => {
  const request = encode({
    checks: [{ key: 'a', value: 'secret' }],
    operations: [
      { put: 'b', value: 'secret', lease: { id: 7 } },
      { deleteRange: { prefix: 'c' } },
      { list: { start: 'e' } },
    ],
  });
  expect(auditLabels.request(request)).toEqual([
    'check a',
    'put b',
    'deleteRange from c to before d',
    'list from e',
  ]);
});
