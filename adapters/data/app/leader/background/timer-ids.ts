/**
 * The id of a timer is the idempotency key of its task. A call from outside sets timers with random
 * ids. A timer or a cron derives them from its own id, so that it repeats them after a restore.
 */
// Version 2 has no CommonJS build, which the manual's configuration of Jest needs.
import { sha256 } from '@noble/hashes/sha2.js';
import { textCodec } from '../../../../codec/index.js';

/** Makes the id of a timer. `call`: its input and its user, encoded. */
export type NewId = (name: string, key: string | undefined, call: Uint8Array) => string;

/** For one run. `origin` names that run, and no other. Never change the hashed bytes. */
export function idsAfter(origin: string): NewId {
  const counts = new Map<string, number>();
  return (name, key, call) => {
    // The key names the work. Its input may differ in a repeated run, for example by `now`.
    if (key !== undefined) return hashOf([origin, name, key]);
    // Equal timers without a key all run, so they are numbered.
    const id = hashOf([origin, name, null], call);
    const count = counts.get(id) ?? 0;
    counts.set(id, count + 1);
    return count === 0 ? id : hashOf([id, count]);
  };
}

/** Has the form of a random id. Users choose inputs, so the hash is a cryptographic one. */
export function hashOf(names: readonly unknown[], bytes: Uint8Array = new Uint8Array()): string {
  const head = textCodec.encode(JSON.stringify(names));
  const digest = sha256.create().update(head).update(bytes).digest();
  const view = new DataView(digest.buffer, digest.byteOffset);
  return [0, 4, 8].map((at) => view.getUint32(at).toString(36)).join('-');
}
