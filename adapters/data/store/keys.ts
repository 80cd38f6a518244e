/** Keys within the engine, and ranges of them. */

/** The bytes of a key, one in each character. So `<` compares keys byte by byte. */
export type Key = string;

/** From `start` to before `end`. */
export interface Range {
  readonly start: Key;
  readonly end: Key;
}

/** No byte is as high as this `end`. */
export const allKeys: Range = { start: '', end: '\u0100' };

/** Each byte is an argument of a call, and the stack limits those. */
const chunkBytes = 4096;

export function toKey(bytes: Uint8Array): Key {
  if (bytes.length <= chunkBytes) return Reflect.apply(String.fromCharCode, null, bytes) as Key;
  return toKey(bytes.subarray(0, chunkBytes)) + toKey(bytes.subarray(chunkBytes));
}

export function toBytes(key: Key): Uint8Array {
  const bytes = new Uint8Array(key.length);
  for (let at = 0; at < key.length; at += 1) bytes[at] = key.charCodeAt(at);
  return bytes;
}

/** The lowest key above this one. */
export function keyAfter(key: Key): Key {
  return `${key}\0`;
}

export function onlyKey(key: Key): Range {
  return { start: key, end: keyAfter(key) };
}

export function withPrefix(prefix: Key): Range {
  let last = prefix.length - 1;
  while (prefix[last] === '\xff') last -= 1;
  if (last < 0) return { start: prefix, end: allKeys.end };
  const next = String.fromCharCode(prefix.charCodeAt(last) + 1);
  return { start: prefix, end: prefix.slice(0, last) + next };
}

export function intersect(a: Range, b: Range): Range {
  return { start: a.start > b.start ? a.start : b.start, end: a.end < b.end ? a.end : b.end };
}

export function contains({ start, end }: Range, key: Key): boolean {
  return start <= key && key < end;
}

export const numberBytes = 8;
const scratch = new Uint8Array(numberBytes);
const scratchView = new DataView(scratch.buffer);

/** Writes a float, big-endian. From 0 on, the bytes have the order of the numbers. */
export function writeNumber(bytes: Uint8Array, at: number, number: number): void {
  scratchView.setFloat64(0, number);
  for (let each = 0; each < numberBytes; each += 1) bytes[at + each] = scratch[each] as number;
}

export function readNumber(bytes: Uint8Array, at: number): number {
  for (let each = 0; each < numberBytes; each += 1) scratch[each] = bytes[at + each] as number;
  return scratchView.getFloat64(0);
}

export function numberKey(number: number): Key {
  scratchView.setFloat64(0, number);
  return toKey(scratch);
}
