/** A Map that never gets empty is renewed after this many removals, and 16 for each entry. */
const minRemovals = 64;

/**
 * A Map for entries that soon leave it. V8 links each outgrown table of a Map to the next one, so a
 * Map that has become old keeps all later entries until a full collection. This one stays young.
 */
export class PendingMap<Key, Value> {
  private map = new Map<Key, Value>();
  private removals = 0;

  get size(): number {
    return this.map.size;
  }

  get(key: Key): Value | undefined {
    return this.map.get(key);
  }

  set(key: Key, value: Value): void {
    this.map.set(key, value);
  }

  delete(key: Key): void {
    this.map.delete(key);
    this.removals += 1;
    const { size } = this.map;
    if (size > 0 && this.removals < minRemovals + 16 * size) return;
    this.map = new Map(size > 0 ? this.map : null);
    this.removals = 0;
  }

  entries(): [Key, Value][] {
    return [...this.map];
  }

  /** Removes all entries, and returns them. */
  takeAll(): [Key, Value][] {
    const all = this.entries();
    this.map = new Map();
    return all;
  }
}
