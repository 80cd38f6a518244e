/** Codecs whose `decode` undoes their `encode`, and that promise nothing more. */
import { createCipheriv, randomBytes } from 'node:crypto';
import { deserialize, serialize } from 'node:v8';
import { Packr } from 'msgpackr';
import type { Codec } from '../../adapters/codec/values.js';

type Any = Codec<never>;

/** Its bytes for a decoded value can differ, and its byte arrays are views of the input. */
const v8 = (): Any => ({ encode: serialize, decode: (bytes) => deserialize(bytes) as never });

function reusing(inner = v8()): Any {
  const buffer = new Uint8Array(1 << 20);
  let length = 0;
  return {
    encode: (value) => {
      const bytes = inner.encode(value);
      buffer.fill(0, 0, length).set(bytes);
      return buffer.subarray(0, (length = bytes.length));
    },
    decode: (bytes) => inner.decode(bytes),
  };
}

/** It moves the buffer that all users of msgpackr share, and overwrites it at each call. */
function rewinding(inner = v8()): Any {
  const packr = new Packr();
  const buffer = Buffer.alloc(1 << 16);
  return {
    encode: (value) => {
      const bytes = new Uint8Array(inner.encode(value));
      packr.useBuffer(buffer.fill(0));
      return packr.pack({ bytes });
    },
    decode: (bytes) => inner.decode((packr.unpack(bytes) as { bytes: Uint8Array }).bytes),
  };
}

const key = Buffer.alloc(32, 7);

/** With a random nonce and a random length. It decrypts in place. */
function encrypting(inner = v8()): Any {
  const crypt = (nonce: Uint8Array, bytes: Uint8Array) =>
    createCipheriv('aes-256-ctr', key, nonce).update(bytes);
  const start = (nonce: Uint8Array) => 16 + ((nonce[0] ?? 0) % 8);
  return {
    encode: (value) => {
      const nonce = randomBytes(16);
      return Buffer.concat([
        nonce,
        Buffer.alloc(start(nonce) - 16),
        crypt(nonce, inner.encode(value)),
      ]);
    },
    decode: (bytes) => {
      const body = bytes.subarray(start(bytes));
      body.set(crypt(bytes.subarray(0, 16), body));
      return inner.decode(body);
    },
  };
}

/** As a schema does, it gives the keys in an order of its own. */
function reordering(): Any {
  const reordered = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(reordered);
    if (Object(value) !== value || Object.getPrototypeOf(value) !== Object.prototype) return value;
    const entries = Object.entries(value as object).sort(([a], [b]) => (a < b ? 1 : -1));
    return Object.fromEntries(entries.map(([name, item]) => [name, reordered(item)]));
  };
  return { encode: serialize, decode: (bytes) => reordered(deserialize(bytes)) as never };
}

/** It reads `bytes.buffer`, which is right for the bytes that it has returned. */
function ignoringOffsets(): Any {
  return {
    encode: (value) => new Uint8Array(serialize(value)),
    decode: ({ buffer }) => deserialize(new Uint8Array(buffer)) as never,
  };
}

export const awkward = {
  'of node:v8': v8,
  'that reuses its buffer': reusing,
  'that rewinds msgpackr': rewinding,
  'that encrypts': encrypting,
  'that reorders keys': reordering,
  'that ignores offsets': ignoringOffsets,
};

/** Most of these habits at once. */
export const worst = (): Any => reusing(rewinding(encrypting(reordering())));
