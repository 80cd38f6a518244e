/** Keys and values in JSON. */
import type { Codec } from '../../../../codec/index.js';
import { NotApplied } from '../../../../errors.js';
import { TypedTransactions } from '../../typed-transactions.js';
import type { Query } from './input.js';
import { textIn } from './input.js';
import { base64, jsonBytes } from '../json-bytes.js';

/** Throws a NotApplied. */
export function codecIn(query: Query): Codec<unknown> {
  const encoding = textIn(query, 'encoding');
  if (encoding === undefined) return jsonBytes;
  if (encoding === 'base64') return base64;
  throw new NotApplied('give encoding=base64, or no encoding for text');
}

export function typedWith<T>(codec: Codec<T>): TypedTransactions<T, T> {
  return new TypedTransactions({ keys: codec, values: codec });
}
