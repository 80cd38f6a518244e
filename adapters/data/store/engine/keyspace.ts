/** The state of the store: keys, their deadlines, and leases. It reads no clock. */
import type { Key, Range } from '../keys.js';
import { numberBytes, numberKey, withPrefix } from '../keys.js';
import type { Fields, StoredRecord } from '../record.js';
import { expiryOf, keyOf, noValue, revisionOf } from '../record.js';
import type { Records } from '../records.js';
import { bytesPerKey } from '../records.js';

/** The kinds of records in `timers`. Each is followed by a number. */
const kinds = {
  /** A time, then the name of what ends: `k` and a key, or the name of a lease. */
  deadline: 'd',
  /** Its id. The record has the time to live as its revision, and the deadline as its expiry. */
  lease: 'l',
  /** The id of a lease, then one of its keys. */
  member: 'm',
};

const nameBytes = 1 + numberBytes;
const deadlines = withPrefix(kinds.deadline);

/** What `timers` takes for a lease, and at most for a key beyond the bytes of that. */
export const timerBytes = {
  lease: 2 * bytesPerKey + 3 * nameBytes,
  key: bytesPerKey + nameBytes + 1,
};

/** The revision of all keys that were written before the upgrade. */
export const firstRevision = 1;

export class Keyspace {
  constructor(
    readonly keys: Records,
    readonly timers: Records,
  ) {}

  get bytes(): number {
    return this.keys.bytes + this.timers.bytes;
  }

  /** Infinity: nothing expires. */
  get nextDeadline(): number {
    const first = this.firstDeadline();
    return first === null ? Infinity : expiryOf(first);
  }

  put(fields: Fields): void {
    this.moveTimer(fields.key, this.keys.set(fields), fields.expiry);
  }

  delete(key: Key): boolean {
    const record = this.timers.size === 0 ? null : this.keys.heads.get(key);
    if (record !== null) this.moveTimer(key, expiryOf(record), 0);
    return this.keys.delete(key);
  }

  /** When a key expires, unless its lease is renewed. 0: never. */
  deadlineOf(record: StoredRecord): number {
    const expiry = expiryOf(record);
    return expiry < 0 ? (this.deadlineOfLease(-expiry) ?? expiry) : expiry;
  }

  /** Null: there is no such lease. */
  deadlineOfLease(lease: number): number | null {
    const record = this.timers.get(leaseName(lease));
    return record && expiryOf(record);
  }

  /** Null: there is no such lease. */
  ttlOf(lease: number): number | null {
    const record = this.timers.get(leaseName(lease));
    return record && revisionOf(record);
  }

  keysOfLease(lease: number): number {
    return this.timers.count(membersOf(leaseName(lease)));
  }

  /** Grants or renews a lease. A leader whose clock is behind does not shorten it. */
  hold(lease: number, ttlMs: number, now: number): void {
    const name = leaseName(lease);
    const deadline = Math.max(this.removeLease(name), now + ttlMs);
    this.timers.set({ key: name, value: noValue, revision: ttlMs, expiry: deadline });
    this.addTimer(deadlineName(deadline, name), deadline);
  }

  revoke(lease: number): void {
    this.endLease(leaseName(lease));
  }

  /** Ends the key or lease with the first deadline. False: none is due. */
  expireNext(now: number): boolean {
    const first = this.firstDeadline();
    if (first === null || expiryOf(first) > now) return false;
    const name = keyOf(first).slice(nameBytes);
    if (name.startsWith(kinds.lease)) this.endLease(name);
    else this.delete(name.slice(1));
    return true;
  }

  /** The keys that `expireNext` would delete, in that order. */
  *dueKeys(now: number): Generator<Key, void> {
    for (const timer of this.timers.scan(deadlines)) {
      if (expiryOf(timer) > now) return;
      const name = keyOf(timer).slice(nameBytes);
      yield* name.startsWith(kinds.lease) ? this.keysIn(name) : [name.slice(1)];
    }
  }

  leasedKeys(lease: number): Key[] {
    return this.keysIn(leaseName(lease));
  }

  /** Reads what a change of this key would read. */
  touch(key: Key): void {
    const head = this.keys.heads.get(key);
    if (head !== null && expiryOf(head) !== 0) this.timers.get(timerName(key, expiryOf(head)));
  }

  private keysIn(name: Key): Key[] {
    return Array.from(this.timers.scan(membersOf(name)), (each) => keyOf(each).slice(nameBytes));
  }

  private firstDeadline(): StoredRecord | null {
    return this.timers.size === 0 ? null : (this.timers.scan(deadlines).next().value ?? null);
  }

  private moveTimer(key: Key, old: number, expiry: number): void {
    if (old === expiry) return;
    if (old !== 0) this.timers.delete(timerName(key, old));
    if (expiry !== 0) this.addTimer(timerName(key, expiry), expiry);
  }

  private addTimer(key: Key, expiry: number): void {
    this.timers.set({ key, value: noValue, revision: 0, expiry });
  }

  private endLease(name: Key): void {
    this.removeLease(name);
    for (const key of this.keysIn(name)) this.delete(key);
  }

  /** Leaves its keys. Returns its deadline, or 0. */
  private removeLease(name: Key): number {
    const record = this.timers.get(name);
    if (record === null) return 0;
    const deadline = expiryOf(record);
    this.timers.delete(deadlineName(deadline, name));
    this.timers.delete(name);
    return deadline;
  }
}

function leaseName(lease: number): Key {
  return kinds.lease + numberKey(lease);
}

function membersOf(name: Key): Range {
  return withPrefix(kinds.member + name.slice(1));
}

function deadlineName(deadline: number, name: Key): Key {
  return kinds.deadline + numberKey(deadline) + name;
}

function timerName(key: Key, expiry: number): Key {
  return expiry > 0 ? deadlineName(expiry, `k${key}`) : kinds.member + numberKey(-expiry) + key;
}
