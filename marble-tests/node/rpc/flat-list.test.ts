/** `packList` gives the bytes of `pack`, so logs and frames keep their format. */
import { expect, it } from 'vitest';
import { packList, packListApart } from '../../../adapters/node/rpc/flat-list.js';
import { pack } from '../../../adapters/codec/message-pack.js';

const edges = [0, 1, 15, 16, 63, 64, 127, 128, 255, 256, 65_535, 65_536];
const numbers = [...edges, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1, -1, -0, 0.5, NaN];
const others = [null, undefined, true, false, '', 'ä'.repeat(40), [1, ['a']], { a: 1 }, 5n];
const bytes = [...edges.map((length) => new Uint8Array(length).fill(7)), Buffer.from('abc')];
const hexOf = (packed: Uint8Array) => Buffer.from(packed).toString('hex');

it.each([packList, packListApart])('%o gives the bytes of pack', (write) => {
  const fields = [...numbers, ...others, ...bytes];
  const lists = edges.map((length) => Array.from({ length }, (_, at) => at));
  for (const list of [fields, ...fields.map((field) => [field]), ...lists]) {
    expect(hexOf(write(list))).toBe(hexOf(pack(list)));
  }
});

it('packListApart keeps no other bytes in memory', () => {
  const packed = packListApart([1, Uint8Array.of(2)]);
  expect(packed.buffer.byteLength).toBe(packed.length);
});
