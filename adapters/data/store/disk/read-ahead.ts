/** Loads the pages that a write will need. The write itself runs in one step, and can't pause. */
import { decodeCommand } from '../commands.js';
import type { Keyspace } from '../engine/keyspace.js';
import type { Key } from '../keys.js';
import { toKey } from '../keys.js';
import { keyOf } from '../record.js';
import type { Records } from '../records.js';
import type { Derivation } from '../store.js';
import { decodeTransaction, isTransaction, timeOf } from '../transactions/encoding.js';
import { fetchingSteps, keysPerStep } from '../transactions/execution.js';
import type { Operation } from '../transactions/transaction.js';
import { limits } from '../transactions/transaction.js';

/** Yields after each key. Throws a DecodeError or a FileFault. */
export function* readAhead(
  write: Uint8Array,
  { keyspace, derived }: { readonly keyspace: Keyspace; readonly derived: Records },
  derivation: Derivation | undefined,
): Generator<unknown, void> {
  const { keys } = keyspace;
  if (!isTransaction(write)) {
    yield keyspace.touch(toKey(decodeCommand(write).key));
    return;
  }
  const { checks, operations } = decodeTransaction(write);
  for (const { key } of fetchingSteps(keys.heads, checks)) yield keys.heads.get(key);
  let left = limits.keys;
  for (const step of fetchingSteps(derivation ? keys : keys.heads, operations)) {
    if (step.type === 'deleteSome' || step.type === 'expire') left = Math.min(left, keysPerStep);
    const value = step.type === 'put' ? step.value : null;
    for (const key of keysOf(step, keyspace, timeOf(write))) {
      if (!('key' in step) && --left < 0) break;
      yield keyspace.touch(key);
      const entries = derivation?.keysOf?.({ key, old: keys.get(key), value }) ?? [];
      for (const entry of entries) yield derived.get(entry);
    }
  }
}

function* keysOf(step: Operation, keyspace: Keyspace, now: number): Generator<Key, void> {
  if ('key' in step) yield step.key;
  else if (step.type === 'expire') yield* keyspace.dueKeys(now);
  else if (step.type === 'revoke') yield* keyspace.leasedKeys(step.lease);
  else if (step.type === 'deleteSome' || step.type === 'deleteRange') {
    for (const head of keyspace.keys.heads.scan(step.range)) yield keyOf(head);
  }
}
