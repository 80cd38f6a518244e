/** The size of a command, for a node without the option `sizeOf`. */

/** For a number, a reference, or the head of a text, a list or an object. */
const valueBytes = 8;

/** Ends the walk through a huge command, whose estimate then fills a message already. */
const maxObjects = 65_536;

/**
 * Adds up the lengths of the texts, keys and bytes in a command, and 8 bytes for each value. Each
 * object counts once, so a circular command has a size too. An instance of a class may refer to
 * anything, so only its own texts and bytes count. Never throws.
 */
export function estimateSize(command: unknown): number {
  const objects = new Set<object>();
  let bytes = 0;
  const add = (value: unknown): void => {
    bytes += valueBytes;
    if (typeof value === 'string') bytes += value.length;
    else if (typeof value !== 'object' || value === null) return;
    else if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) bytes += value.byteLength;
    else if (objects.size < maxObjects) objects.add(value);
  };
  try {
    add(command);
    // The loop also reaches the objects that it adds.
    for (const object of objects) {
      if (Array.isArray(object) || object instanceof Set || object instanceof Map) {
        for (const item of object as Iterable<unknown>) add(item);
        continue;
      }
      const isInstance = Object.getPrototypeOf(Object.getPrototypeOf(object) ?? object) !== null;
      for (const key of Object.keys(object)) {
        const value = (object as Readonly<Record<string, unknown>>)[key];
        bytes += key.length;
        if (!isInstance || typeof value !== 'object' || ArrayBuffer.isView(value)) add(value);
      }
    }
  } catch {
    // A getter has thrown. The codec of a store or a network reports that.
  }
  return bytes;
}
