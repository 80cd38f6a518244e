/**
 * The keys and values of the store: a hash table outside of the JavaScript heap. A snapshot is
 * taken in steps while they change: it keeps the old records of keys that it has not read yet.
 */
import { randomInt } from 'node:crypto';
import type { ChangeKind } from './frozen-map.js';
import { FrozenMap } from './frozen-map.js';
import { keyOf, recordHeadBytes, sizeClassOf, Slab, valueOf } from './slabs.js';

/** The table has many small shards, so that it grows in short steps. */
const shardBits = 12;
export const shardCount = 1 << shardBits;
const shardMask = shardCount - 1;

export class SnapshotMap {
  size = 0;
  /** The bytes of all keys and values. */
  bytes = 0;
  private readonly shards = new Array<Shard | undefined>(shardCount);
  /** By size class. */
  private readonly slabs: Slab[] = [];
  /** Weak: nothing releases a snapshot whose reader is dropped before its first step. */
  private readonly snapshots = new Set<WeakRef<FrozenMap>>();

  /** `hashOf` returns 32 bits. */
  constructor(private readonly hashOf = randomHash()) {}

  /** The value is valid until the next change of the map. */
  get(key: Uint8Array): Uint8Array | undefined {
    const hash = this.hashOf(key);
    const shard = this.shardOf(hash);
    const record = shard.record(shard.find(hash, key));
    return record && valueOf(record);
  }

  /** Copies the key and the value. */
  set(key: Uint8Array, value: Uint8Array): void {
    const hash = this.hashOf(key);
    const shard = this.shardOf(hash);
    const slot = shard.find(hash, key);
    const sizeClass = sizeClassOf(recordHeadBytes + key.length + value.length);
    const slab = (this.slabs[sizeClass] ??= new Slab(sizeClass));
    if (shard.slab(slot) === slab) {
      const number = shard.recordNumber(slot);
      this.beforeChange(slab, number, 'overwrite');
      this.bytes += value.length - slab.valueBytes(number);
      return slab.write(number, key, value);
    }
    const number = slab.push(key, value);
    this.remove(shard, slot, key);
    shard.add((hash & ~shardMask) | sizeClass, number);
    this.size += 1;
    this.bytes += key.length + value.length;
  }

  /** Returns whether the key was there. */
  delete(key: Uint8Array): boolean {
    const hash = this.hashOf(key);
    const shard = this.shardOf(hash);
    const slot = shard.find(hash, key);
    if (shard.slab(slot) === undefined) return false;
    this.remove(shard, slot, key);
    return true;
  }

  /** The map as it is now. Copies nothing. It is released after `maxChangedBytes` of changes. */
  freeze(maxChangedBytes = Infinity): FrozenMap {
    for (const each of this.snapshots) {
      if (!isInUse(each.deref())) this.snapshots.delete(each);
    }
    const snapshot = new FrozenMap(this.slabs, maxChangedBytes);
    this.snapshots.add(new WeakRef(snapshot));
    return snapshot;
  }

  private shardOf(hash: number): Shard {
    return (this.shards[hash & shardMask] ??= new Shard(this.slabs, 4 + (hash & 3)));
  }

  private remove(shard: Shard, slot: number, key: Uint8Array): void {
    const slab = shard.slab(slot);
    if (slab === undefined) return;
    const number = shard.recordNumber(slot);
    this.size -= 1;
    this.bytes -= key.length + slab.valueBytes(number);
    this.beforeChange(slab, number, 'remove');
    // The slab moves its last record into the gap.
    if (number < slab.count - 1) this.beforeChange(slab, slab.count - 1, 'move');
    const moved = keyOf(slab.record(slab.count - 1));
    const hash = this.hashOf(moved);
    const other = this.shardOf(hash);
    other.renumber(other.find(hash, moved), number);
    slab.remove(number);
    shard.remove(slot);
  }

  private beforeChange(slab: Slab, number: number, change: ChangeKind): void {
    if (this.snapshots.size === 0) return;
    let copy: Uint8Array | undefined;
    const copyRecord = () => (copy ??= slab.record(number).slice());
    for (const each of this.snapshots) {
      const snapshot = each.deref();
      if (isInUse(snapshot)) snapshot.beforeChange(slab, number, change, copyRecord);
      else this.snapshots.delete(each);
    }
  }
}

function isInUse(snapshot: FrozenMap | undefined): snapshot is FrozenMap {
  return snapshot !== undefined && !snapshot.isReleased;
}

/** A shard doubles when a greater part of its slots is used. */
const maxLoad = 0.85;

/**
 * A hash table with linear probing. A slot is two integers: a tag, and the number of a record in
 * its slab. The tag is the hash of the key, with the size class in the bits that chose the shard.
 * An empty slot has the tag 0.
 */
class Shard {
  private slots: Int32Array;
  private count = 0;

  /** Shards begin with different sizes. Otherwise all would double at about the same time. */
  constructor(
    private readonly slabs: readonly Slab[],
    slotCount: number,
  ) {
    this.slots = new Int32Array(2 * slotCount);
  }

  /** The slot of the key, or an empty one. */
  find(hash: number, key: Uint8Array): number {
    for (let slot = this.firstSlot(hash); ; slot = this.wrap(slot + 2)) {
      const tag = this.tag(slot);
      if (tag === 0) return slot;
      const isSameHash = tag >>> shardBits === hash >>> shardBits;
      if (isSameHash && this.slab(slot)?.hasKey(this.recordNumber(slot), key)) return slot;
    }
  }

  /** Undefined for an empty slot. */
  slab(slot: number): Slab | undefined {
    return this.slabs[this.tag(slot) & shardMask];
  }

  recordNumber(slot: number): number {
    return this.slots[slot + 1] as number;
  }

  renumber(slot: number, number: number): void {
    this.slots[slot + 1] = number;
  }

  record(slot: number): Uint8Array | undefined {
    return this.slab(slot)?.record(this.recordNumber(slot));
  }

  add(tag: number, number: number): void {
    this.place(tag, number);
    this.count += 1;
    const old = this.slots;
    if (2 * this.count <= maxLoad * old.length) return;
    this.slots = new Int32Array(2 * old.length);
    for (let slot = 0; slot < old.length; slot += 2) {
      if (old[slot] !== 0) this.place(old[slot] as number, old[slot + 1] as number);
    }
  }

  /** Places the following keys again, because a search ends at the first empty slot. */
  remove(slot: number): void {
    this.count -= 1;
    this.slots[slot] = 0;
    for (let next = this.wrap(slot + 2); this.tag(next) !== 0; next = this.wrap(next + 2)) {
      const tag = this.tag(next);
      this.slots[next] = 0;
      this.place(tag, this.recordNumber(next));
    }
  }

  private place(tag: number, number: number): void {
    let slot = this.firstSlot(tag);
    while (this.tag(slot) !== 0) slot = this.wrap(slot + 2);
    this.slots[slot] = tag;
    this.renumber(slot, number);
  }

  private tag(slot: number): number {
    return this.slots[slot] as number;
  }

  private firstSlot(hash: number): number {
    return ((hash >>> shardBits) << 1) % this.slots.length;
  }

  private wrap(slot: number): number {
    return slot === this.slots.length ? 0 : slot;
  }
}

/** Its factor is random, so that clients can't prepare keys that collide. */
function randomHash(): (key: Uint8Array) => number {
  const factor = randomInt(2 ** 32) | 1;
  const mix = (hash: number): number => Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d);
  return (key) => {
    let hash = factor;
    for (let at = 0; at < key.length; at += 1)
      hash = mix(Math.imul(hash ^ (key[at] as number), factor));
    return hash ^ (hash >>> 16);
  };
}
