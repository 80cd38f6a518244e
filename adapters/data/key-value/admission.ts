/** Refuses the writes that would not fit into the store, before the leader logs them. */
import type { Receiver } from '../../clock/internal.js';
import { CommandFailed } from '../../errors.js';
import { fits, fullError, PendingRequest, smallestNode } from '../../state-machine/internal.js';
import type { Command, Store, Transaction } from '../store/internal.js';
import {
  bytesPerKey,
  decodeCommand,
  decodeTransaction,
  expiryOf,
  growthOf,
  isTransaction,
  isWriteOfApp,
  setTime,
  toKey,
  valueOf,
} from '../store/internal.js';

export class StoreAdmission {
  /**
   * What the writes may add that this node has logged, and not yet applied. Each put counts as a
   * new key, so a burst can be refused shortly before the limit.
   */
  private pendingBytes = 0;

  constructor(private readonly store: Store) {}

  /**
   * Returns a receiver to use instead of `receiver`: settling it frees the reserved memory. Without
   * room, rejects `receiver` and returns null. Also writes the time into a transaction.
   */
  admit<T>(bytes: Uint8Array, receiver: Receiver<T>): Receiver<T> | null {
    if (isTransaction(bytes)) setTime(bytes, this.store.now());
    const write = isTransaction(bytes) ? decodeTransaction(bytes) : decodeCommand(bytes);
    if (isWriteOfApp(write)) {
      const text = 'this value of $chain marks the data of an app: leave out that key';
      receiver.reject(new CommandFailed(text));
      return null;
    }
    const size = 'key' in write ? growthOfOne(write) : growthOf(write);
    if (size === 0) return receiver;
    // An overwrite reserves its size, too: a pending write may delete the key first.
    if (fits(this.store, this.pendingBytes + size) || onlyOverwrites(write, this.store)) {
      this.pendingBytes += size;
      return new PendingRequest(this, size, receiver);
    }
    const { ownLimit, otherLimit, remedy } = this.store;
    const where = smallestNode(ownLimit, otherLimit) === undefined ? ', on all nodes,' : '';
    const advice = `Delete keys. Or${where} ${remedy}`;
    receiver.reject(fullError(this.store, 'the store', advice));
    return null;
  }

  release(bytes: number): void {
    this.pendingBytes -= bytes;
  }
}

function growthOfOne(command: Command): number {
  return command.type === 'put' ? bytesPerKey + command.key.length + command.value.length : 0;
}

/** Whether each put replaces a record that is at least as large. */
function onlyOverwrites(write: Command | Transaction, { keys }: Store): boolean {
  const steps =
    'key' in write ? [{ ...write, key: toKey(write.key), ttlMs: 0, lease: 0 }] : write.operations;
  return steps.every((step) => {
    if (step.type !== 'put') return step.type !== 'grant';
    const old = keys.get(step.key);
    if (old === null || valueOf(old).length < step.value.length) return false;
    return (
      step.ttlMs + step.lease === 0 || expiryOf(old) > 0 || (step.lease > 0 && expiryOf(old) < 0)
    );
  });
}
