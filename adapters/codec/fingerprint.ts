/**
 * A 32-bit hash of a value: the sum over all its parts, each mixed with its path. It ignores the
 * order of an object's keys, fields that are undefined, and what a snapshot does not preserve.
 * Nodes store and exchange fingerprints, so the numbers must never change.
 */
import { crc32 } from './checksum.js';
import type { Container } from './containers.js';
import { containerOf } from './containers.js';
import { isForeign } from './realms.js';

/** A slice takes about a millisecond. */
const workPerSlice = 16_384;
const maxTextLength = 1 << 16;
const maxDepth = 512;

interface Level {
  readonly container: Container;
  readonly path: number;
  items: readonly unknown[];
  at: number;
  /** The number of items in earlier batches. */
  before: number;
}

/** Hashes a value in slices. It must not change meanwhile. */
export class Fingerprint {
  /** Final when `advance` has returned false. 0 for a value that can't be traversed. */
  value = 0;
  /** The cost so far, where a small value counts as 1. */
  work = 0;
  private levels: Level[] | null = null;

  constructor(private readonly root: unknown) {}

  /** Hashes the next slice, and returns whether more is left. Never throws. */
  advance(work = workPerSlice): boolean {
    const limit = this.work + work;
    try {
      if (this.levels === null) this.add((this.levels = []), 0, this.root);
      while (this.levels.length > 0 && this.work < limit) this.step(this.levels);
    } catch {
      this.value = 0;
      this.levels = [];
    }
    return this.levels.length > 0;
  }

  private step(levels: Level[]): void {
    const level = levels[levels.length - 1] as Level;
    const { record, batches } = level.container;
    if (level.at < level.items.length) {
      const item = level.items[level.at++];
      if (record === null) return this.add(levels, mix(level.path, level.before + level.at), item);
      const field = record[item as string];
      if (field !== undefined) this.add(levels, mix(level.path, hashText(item as string)), field);
      return;
    }
    const batch = batches?.next();
    if (batch === undefined || batch.done === true) return void levels.pop();
    level.before += level.at;
    level.items = batch.value;
    level.at = 0;
  }

  private add(levels: Level[], path: number, value: unknown): void {
    const container = containerOf(value, maxTextLength);
    this.value = (this.value + mix(~path, container?.kind ?? hashLeaf(value))) | 0;
    this.work += 1;
    if (container === null) {
      if (typeof value === 'string' || value instanceof Uint8Array) this.work += value.length >> 5;
      return;
    }
    if (levels.length > maxDepth) throw new RangeError('nested too deeply, or circular');
    const { items, record } = container;
    // Listing the keys can't be sliced, so a huge object counts as much more than its keys.
    if (record !== null) this.work += Math.floor(items.length ** 2 / 4096);
    levels.push({ container, path, items, at: 0, before: 0 });
  }
}

/**
 * Hashes a value in one step, or returns 0 if it has `parts` or more. Compare it only with other
 * results of this function.
 */
export function fingerprintOf(value: unknown, parts = Infinity): number {
  if (typeof value !== 'object') return hashLeaf(value);
  const fingerprint = new Fingerprint(value);
  fingerprint.advance(parts);
  return fingerprint.work < parts ? fingerprint.value : 0;
}

/** Combines two 32-bit numbers, with the finalizer of MurmurHash3. */
export function mix(first: number, second: number): number {
  let hash = (Math.imul(first, 0x9e3779b1) + 0x7f4a7c15) ^ second;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

function hashLeaf(value: unknown): number {
  if (typeof value === 'number') return hashNumber(value);
  if (typeof value === 'string') return hashText(value);
  if (value instanceof Uint8Array) return mix(1, crc32(value));
  if (value instanceof Date) return mix(2, hashNumber(value.getTime()));
  if (isForeign(value, 'Date')) return hashLeaf(new Date(value as Date));
  if (typeof value === 'bigint') return mix(3, hashText(value.toString(16)));
  if (typeof value === 'boolean') return mix(4, Number(value));
  return mix(5, Number(value === null));
}

const float = new DataView(new ArrayBuffer(8));

function hashNumber(value: number): number {
  // The bits of NaN depend on how it was computed. Adding 0 turns -0 into 0.
  if (Number.isNaN(value)) return mix(6, 0);
  float.setFloat64(0, value + 0);
  return mix(float.getInt32(0), float.getInt32(4));
}

/** FNV-1a. */
function hashText(text: string): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < text.length; at += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  }
  return hash;
}
