/**
 * Packs the lists that carry commands: numbers and byte strings. The bytes are those of `pack`.
 * msgpackr compares each byte string with all its extensions, which takes longer than the copy.
 */
import { pack } from '../../codec/internal.js';

const { constructor: Bytes } = pack(null) as { readonly constructor: object };

/** As `pack` does: a short Buffer shares Node's pool. */
const allocate = (length: number): Uint8Array =>
  'allocUnsafe' in Bytes ? (Bytes as typeof Buffer).allocUnsafe(length) : new Uint8Array(length);

/** For bytes that are sent soon. Throws what `pack` throws. */
export function packList(fields: readonly unknown[]): Uint8Array {
  return write(fields, allocate);
}

/** For bytes that are kept: they share their memory with nothing. */
export function packListApart(fields: readonly unknown[]): Uint8Array {
  return write(fields, (length) => new Uint8Array(length));
}

function write(fields: readonly unknown[], create: (length: number) => Uint8Array): Uint8Array {
  const count = fields.length;
  const countBytes = count < 16 ? 0 : Math.max(2, widthOf(count));
  const others: Uint8Array[] = [];
  let length = 1 + countBytes;
  for (const field of fields) {
    if (field instanceof Uint8Array) length += 1 + widthOf(field.length) + field.length;
    else if (isNatural(field)) length += field < 0x80 ? 1 : 1 + widthOf(field);
    else if (field === null || typeof field === 'boolean') length += 1;
    else length += (others[others.length] = pack(field)).length;
  }
  const bytes = create(length);
  let at = writeHead(bytes, 0, count < 16 ? 0x90 + count : 0xdb, count, countBytes);
  let next = 0;
  for (const field of fields) {
    if (isNatural(field)) {
      at = writeHead(bytes, at, field < 0x80 ? field : 0xcc, field, field < 0x80 ? 0 : undefined);
    } else if (field === null || typeof field === 'boolean') {
      bytes[at++] = field === null ? 0xc0 : field ? 0xc3 : 0xc2;
    } else {
      const isBytes = field instanceof Uint8Array;
      const content = isBytes ? field : (others[next++] as Uint8Array);
      if (isBytes) at = writeHead(bytes, at, 0xc4, field.length);
      bytes.set(content, at);
      at += content.length;
    }
  }
  return bytes;
}

/** `type` is the code for a number of one byte. Those for two and four bytes follow it. */
function writeHead(
  bytes: Uint8Array,
  at: number,
  type: number,
  number: number,
  width: number = widthOf(number),
): number {
  bytes[at] = type + (width >> 1);
  for (let byte = 1; byte <= width; byte += 1) bytes[at + byte] = number >>> (8 * (width - byte));
  return at + 1 + width;
}

function widthOf(number: number): number {
  return number < 0x100 ? 1 : number < 0x10000 ? 2 : 4;
}

function isNatural(value: unknown): value is number {
  return typeof value === 'number' && value >>> 0 === value;
}
