/** What a write has changed. Indexes, live queries and watches all follow these commits. */
import type { OperatorFunction } from 'rxjs';
import { mergeMap } from 'rxjs';
import { DecodeError } from '../../codec/index.js';
import { packTemporary, unpackList } from '../../codec/internal.js';
import { decodeCommand } from './commands.js';
import type { Key } from './keys.js';
import { toBytes } from './keys.js';
import type { StoredRecord } from './record.js';
import { decodeTransaction, isTransaction } from './transactions/encoding.js';

/** The bytes must not be changed. Copy them to keep them: they may be part of a larger buffer. */
export interface Change {
  readonly key: Key;
  readonly old: StoredRecord | null;
  /** Null: the key is deleted. */
  readonly value: Uint8Array | null;
}

export interface Commit {
  readonly revision: number;
  /** In their order. Those of derived records come last. */
  readonly changes: readonly Change[];
}

/** A put, or a delete if the value is null. The bytes must not be changed. */
export interface KeyChange {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** The changes of the keys with this prefix, one by one. */
export function changesUnder(prefix: Key): OperatorFunction<Commit, Change> {
  return mergeMap(({ changes }) => changes.filter(({ key }) => key.startsWith(prefix)));
}

/**
 * A commit as the node keeps it for watches, which can begin at an earlier revision. Valid until
 * the next `pack`.
 */
export function encodeCommit(changes: readonly Change[]): Uint8Array {
  const fields: unknown[] = [];
  for (const { key, value } of changes) fields.push(toBytes(key), value);
  return packTemporary(fields);
}

/** A kept commit is a MessagePack list, or a command that shows all its changes. */
export function decodeCommit(bytes: Uint8Array): KeyChange[] {
  if ((bytes[0] ?? 0) >= 0x90) return changesOf(unpackList(bytes));
  if (isTransaction(bytes)) {
    return decodeTransaction(bytes).operations.flatMap((step) =>
      step.type === 'put' ? { key: toBytes(step.key), value: step.value } : [],
    );
  }
  const command = decodeCommand(bytes);
  return [{ key: command.key, value: command.type === 'put' ? command.value : null }];
}

/** Throws a DecodeError. */
export function changesOf(fields: readonly unknown[]): KeyChange[] {
  const changes: KeyChange[] = [];
  for (let at = 0; at < fields.length; at += 2) {
    const [key, value] = [fields[at], fields[at + 1]];
    const isValid = key instanceof Uint8Array && (value === null || value instanceof Uint8Array);
    if (!isValid) throw new DecodeError('a change has an invalid key or value');
    changes.push({ key, value });
  }
  return changes;
}
