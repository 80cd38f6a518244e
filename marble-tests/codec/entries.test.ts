/**
 * Entries and snapshots that are decoded to what was encoded, and malformed ones (failures H).
 */
import { pack } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import {
  packEntries,
  packSnapshot,
  unpackEntries,
  unpackSnapshot,
} from '../../adapters/codec/entries.js';
import type { Codec } from '../../adapters/codec/values.js';
import { byteCodec, DecodeError, valueCodec } from '../../adapters/codec/values.js';
import {
  randomOf,
  nothing,
  randomWrite,
  applyWrite,
} from '../../adapters/tools/testing/storage-model.js';
import { clusterOf } from '../../lib/cluster-config.js';
import type { LogEntries } from '../../lib/entries.js';
import { emptyEntries, entriesOf } from '../../lib/entries.js';

const values = valueCodec<unknown>();

const config = { voters: ['a', 'b'], newVoters: ['b', '__proto__'], nonVoters: ['\u{1f9ea}'] };
const entries: LogEntries<Uint8Array> = entriesOf<Uint8Array>({ term: 2, index: 7 }, [
  { type: 'command', command: Uint8Array.of(1) },
  { type: 'term', term: 3 },
  { type: 'config', config },
  { type: 'command', command: new Uint8Array(0) },
  { type: 'term', term: 9 },
]);

describe('entries', () => {
  it('are decoded to what was encoded', () => {
    const list = [entries, emptyEntries(), emptyEntries({ term: 1, index: 3 })];
    const most = { term: 1, index: Number.MAX_SAFE_INTEGER - 1 };
    for (const each of [...list, entriesOf(most, [{ type: 'term', term: 2 ** 52 }])]) {
      expect(unpackEntries(packEntries(each, byteCodec), byteCodec)).toStrictEqual(each);
    }
    const length = 1_000_000;
    const voids = { ...entriesOf({ term: 0, index: 0 }, [{ type: 'term', term: 1 }]), length };
    const bytes = packEntries(voids, valueCodec<undefined>());
    expect(bytes.length).toBeLessThan(30);
    expect(unpackEntries(bytes, valueCodec<undefined>())).toStrictEqual(voids);
  });

  it('of random histories are decoded to what was encoded', () => {
    const chance = randomOf(5);
    let memory = nothing;
    for (let step = 0; step < 500; step += 1) {
      const write = randomWrite(chance, memory);
      memory = applyWrite(memory, write);
      if (!write.entries) continue;
      const bytes = packEntries(write.entries, byteCodec);
      expect(unpackEntries(bytes, byteCodec)).toStrictEqual(write.entries);
    }
    expect(memory.log.length).toBeGreaterThan(0);
  });

  it('do not alias the bytes', () => {
    const bytes = Uint8Array.from(packEntries(entries, byteCodec));
    const decoded = unpackEntries(bytes, byteCodec);
    bytes.fill(0);
    expect(decoded).toStrictEqual(entries);
  });

  it('without a single command have no column of commands', () => {
    const bare = { ...entries, commands: new Array<undefined>(5).fill(undefined) };
    const decoded = unpackEntries(packEntries(bare, byteCodec), byteCodec);
    expect(decoded.commands).toBeNull();
  });

  const body = (change: Record<number, unknown>) => {
    const parts: unknown[] = [2, 7, 3, [8, 3], [9, ['a'], [], []], [null, null, Uint8Array.of(1)]];
    return pack(Object.assign(parts, change));
  };
  it.each<[string, unknown]>([
    ['a term that is no integer', { 0: 1.5 }],
    ['a negative term', { 0: -1 }],
    ['an unsafe index (H6)', { 1: 2 ** 53 }],
    ['an infinite index', { 1: Infinity }],
    ['NaN as an index', { 1: NaN }],
    ['text as an index', { 1: '7' }],
    ['a bigint as an index', { 1: 2n ** 63n }],
    ['a term before the first entry (B15)', { 1: 0, 3: [1, 3], 4: [2, ['a'], [], []] }],
    ['a length beyond safe integers', { 2: Number.MAX_SAFE_INTEGER, 5: null }],
    ['a length that is not the column’s (H9)', { 2: 4 }],
    ['terms that are no list', { 3: 8 }],
    ['half a term', { 3: [8] }],
    ['a term at or before prevPosition', { 3: [7, 3] }],
    ['a term behind the last entry', { 3: [11, 3] }],
    ['terms that do not grow (B22)', { 3: [8, 2] }],
    ['terms that go down', { 3: [8, 4, 9, 3], 4: [] }],
    ['two terms at one index', { 3: [8, 3, 8, 4] }],
    ['a configuration out of range', { 4: [11, ['a'], [], []] }],
    ['configurations out of order', { 4: [9, ['a'], [], [], 8, ['a'], [], []] }],
    ['a configuration without voters', { 4: [9, [], [], []] }],
    ['a configuration with an id twice (H9)', { 4: [9, ['a', 'a'], [], []] }],
    ['a configuration with a number for an id', { 4: [9, [1], [], []] }],
    ['a configuration with an empty id', { 4: [9, [''], [], []] }],
    ['half a configuration', { 4: [9, ['a'], []] }],
    ['a command where a term begins', { 5: [Uint8Array.of(1), null, null] }],
    ['a command where a configuration is', { 5: [null, Uint8Array.of(1), null] }],
    ['a command that is no bytes', { 5: [null, null, 'a'] }],
    ['a column that is no list', { 5: {} }],
    ['a part too many', { 6: 1 }],
  ])('with %s are refused', (_, change) => {
    const sound = unpackEntries(body({}), byteCodec);
    expect(sound).toMatchObject({ length: 3, prevPosition: { term: 2, index: 7 } });
    const bytes = body(change as Record<number, unknown>);
    expect(() => unpackEntries(bytes, byteCodec)).toThrow(DecodeError);
  });

  it('with -0 as a term are refused (H6)', () => {
    const bytes = body({ 0: 1.5, 3: [8, 3] });
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    view.setFloat64(bytes.indexOf(0xcb) + 1, -0);
    expect(() => unpackEntries(bytes, byteCodec)).toThrow(DecodeError);
    view.setFloat64(bytes.indexOf(0xcb) + 1, 0);
    expect(unpackEntries(bytes, byteCodec).prevPosition).toEqual({ term: 0, index: 7 });
  });

  it('with any byte changed are valid, or a DecodeError (H9)', () => {
    const bytes = Uint8Array.from(packEntries(entries, byteCodec));
    let refused = 0;
    for (let at = 0; at < bytes.length; at += 1) {
      for (let value = 0; value < 256; value += 1) {
        const mutated = Uint8Array.from(bytes);
        mutated[at] = value;
        try {
          packEntries(unpackEntries(mutated, byteCodec), byteCodec);
        } catch (error) {
          if (!(error instanceof DecodeError)) throw error;
          refused += 1;
        }
      }
    }
    expect(refused).toBeGreaterThan(bytes.length * 100);
  });

  it('are validated before they are packed', () => {
    const wrong = { ...entries, configs: [{ index: 10, config: clusterOf([]) }] };
    expect(() => packEntries(wrong, byteCodec)).toThrow(RangeError);
    expect(() => packEntries({ ...entries, length: 4 }, byteCodec)).toThrow(RangeError);
  });

  it('throw a DecodeError when the codec of commands throws anything', () => {
    const json: Codec<unknown> = {
      encode: (value) => new TextEncoder().encode(JSON.stringify(value)),
      decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)) as unknown,
    };
    const bytes = packEntries(entries, byteCodec);
    expect(() => unpackEntries(bytes, json)).toThrow(DecodeError);
  });
});

describe('a snapshot', () => {
  const snapshot = { position: { term: 3, index: 9 }, config, data: { a: [1, 'x'] } };

  it('is decoded to what was encoded', () => {
    const bytes = packSnapshot(snapshot, values);
    expect(unpackSnapshot(bytes, values)).toStrictEqual(snapshot);
  });

  it.each<[string, unknown[]]>([
    ['a part too few', [3, 9, ['a'], [], []]],
    ['no voters', [3, 9, [], [], [], Uint8Array.of(1)]],
    ['voters that are no list', [3, 9, 'a', [], [], Uint8Array.of(1)]],
    ['a negative index', [3, -9, ['a'], [], [], Uint8Array.of(1)]],
    ['data that is no bytes', [3, 9, ['a'], [], [], 1]],
    ['data that is no value', [3, 9, ['a'], [], [], Uint8Array.of(0xc1, 0xc1)]],
  ])('with %s is refused', (_, parts) => {
    expect(() => unpackSnapshot(pack(parts), values)).toThrow(DecodeError);
  });

  it('is validated before it is packed', () => {
    const wrong = { ...snapshot, config: clusterOf([]) };
    expect(() => packSnapshot(wrong, values)).toThrow(RangeError);
  });
});
