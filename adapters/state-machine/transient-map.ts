/**
 * A map for entries that are deleted soon. Once a Map is in the old generation of V8, each resizing
 * leaves garbage there, which keeps deleted values alive. So this one replaces its Map regularly.
 * Don't call `set` during an iteration.
 */
export class TransientMap<Key, Value> {
  private map = new Map<Key, Value>();
  private added = 0;

  get size(): number {
    return this.map.size;
  }

  get(key: Key): Value | undefined {
    return this.map.get(key);
  }

  set(key: Key, value: Value): void {
    this.added += 1;
    if (this.added > 16 * (this.map.size + 1)) {
      this.map = new Map(this.map);
      this.added = 0;
    }
    this.map.set(key, value);
  }

  delete(key: Key): void {
    this.map.delete(key);
  }

  clear(): void {
    this.map.clear();
  }

  [Symbol.iterator](): Iterator<[Key, Value]> {
    return this.map.entries();
  }
}
