/**
 * A map for entries that are deleted soon. Once a Map is in the old generation of V8, each resizing
 * leaves garbage there, which keeps deleted values alive. So this one replaces its Map regularly.
 * Don't call `set` during an iteration.
 */
export class TransientMap<Key, Value> {
  private map = new Map<Key, Value>();
  /** Hidden, so that maps with equal entries compare as equal. */
  #added = 0;
  #firstKey: Key | undefined;

  get size(): number {
    return this.map.size;
  }

  /** The oldest key. Cached, because a new iterator must first skip the slots of deleted keys. */
  get firstKey(): Key | undefined {
    return (this.#firstKey ??= this.map.keys().next().value);
  }

  get(key: Key): Value | undefined {
    return this.map.get(key);
  }

  set(key: Key, value: Value): void {
    this.#added += 1;
    if (this.#added > 16 * (this.map.size + 1)) {
      this.map = new Map(this.map);
      this.#added = 0;
    }
    this.map.set(key, value);
  }

  delete(key: Key): void {
    this.map.delete(key);
    this.#firstKey = undefined;
  }

  clear(): void {
    this.map.clear();
    this.#firstKey = undefined;
  }

  [Symbol.iterator](): Iterator<[Key, Value]> {
    return this.map.entries();
  }
}
