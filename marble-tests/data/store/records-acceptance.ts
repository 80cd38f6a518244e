/** The contract `Records` as tests, for each implementation. */
import { expect, it } from 'vitest';
import { OrderedMap } from '../../../adapters/data/store/engine/ordered-map.js';
import { FrozenRange } from '../../../adapters/data/store/frozen-range.js';
import type { Range } from '../../../adapters/data/store/keys.js';
import { allKeys, withPrefix } from '../../../adapters/data/store/keys.js';
import type { Overlay } from '../../../adapters/data/store/overlay.js';
import { scanWith } from '../../../adapters/data/store/overlay.js';
import type { Fields } from '../../../adapters/data/store/record.js';
import { fieldsOf, keyOf, toRecord } from '../../../adapters/data/store/record.js';
import { newTree } from '../../../adapters/data/store/engine/tree.js';
import type { Records } from '../../../adapters/data/store/records.js';
import { bytesPerKey } from '../../../adapters/data/store/records.js';
import { randomOf } from '../../../adapters/tools/testing/storage-model.js';

export const mebibyte = 1 << 20;
export const name = (number: number): string => `${number}`.padStart(6, '0');
export const fields = (key: string, length = 0, revision = 1): Fields => ({
  key,
  value: new Uint8Array(length).fill(revision),
  revision,
  expiry: 0,
});
const show = ({ key, value, revision }: Fields): string =>
  [key, revision, value.length, value[0], value.at(-1)].join();
export const shown = (records: Iterable<Uint8Array>): string[] =>
  Array.from(records, (record) => show(fieldsOf(record)));
const within = (model: Map<string, Fields>, { start, end }: Range): string[] =>
  [...model.values()]
    .filter(({ key }) => start <= key && key < end)
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(show);

export function fill(map: Records, count: number, length = 0): Records {
  for (let key = 0; key < count; key += 1) map.set(fields(name(key), length));
  return map;
}

/** `commit` moves the records to where they last. */
export function recordsAcceptance(create: () => Records, commit?: () => Promise<void>): void {
  it.each([
    [1, [1, 20]],
    [2, [1, 20, 600, 3000]],
    [3, [...Array<number>(30).fill(50), 20_000, 40_000, 80_000, mebibyte]],
  ])(
    'equals a sorted Map, also frozen and with an overlay, with seed %i',
    async (seed, lengths) => {
      const random = randomOf(seed);
      const below = (end: number): number => Math.floor(random() * end);
      const anyKey = (length = below(9) === 0 ? below(5) : 5): string =>
        Array.from({ length }, () => '\0a\xfe\xff'[below(4)]).join('');
      const [map, model] = [create(), new Map<string, Fields>()];
      const readers: { frozen: FrozenRange; seen: string[]; expected: string[] }[] = [];
      for (let step = 0; step < 8000; step += 1) {
        const key = anyKey();
        const [record, old] = [map.get(key), model.get(key)];
        expect(record && show(fieldsOf(record))).toBe(old ? show(old) : null);
        // The map grows and shrinks in turns.
        if (below(20) < (step % 4000 < 1500 ? 2 : 19))
          expect(map.delete(key)).toBe(model.delete(key));
        else {
          const next = fields(key, below(lengths[below(lengths.length)] ?? 0), step);
          model.set(key, next);
          map.set(next);
        }
        const reader = readers[below(readers.length)];
        if (reader?.frozen.isRead === false)
          reader.seen.push(...shown(reader.frozen.next(1 + below(9))));
        if (step % 80 !== 0) continue;
        await commit?.();
        const range = below(2) ? withPrefix(anyKey(below(3))) : { start: anyKey(), end: anyKey() };
        const expected = within(model, range);
        expect(shown(map.scan(range))).toEqual(expected);
        expect(shown(map.scan(range, true)).reverse()).toEqual(expected);
        const heads = Array.from(map.heads.scan(range), keyOf);
        expect(heads).toEqual(Array.from(map.scan(range), keyOf));
        expect(map.count(range)).toBe(expected.length);
        readers.push({ frozen: new FrozenRange(map, range), seen: [], expected });
        const overlay: Overlay = newTree();
        const changed = new Map(model);
        for (const each of [
          range.start,
          range.end,
          ...Array.from({ length: below(80) }, () => anyKey()),
        ]) {
          const next = below(2) ? fields(each) : null;
          overlay.set(each, { record: next && toRecord(next) });
          if (next === null) changed.delete(each);
          else changed.set(each, next);
        }
        expect(shown(scanWith(overlay, map, range))).toEqual(within(changed, range));
        expect(shown(scanWith(overlay, map, range, true)).reverse()).toEqual(
          within(changed, range),
        );
      }
      for (const { frozen, seen, expected } of readers) {
        while (!frozen.isRead) seen.push(...shown(frozen.next(100)));
        expect(seen).toEqual(expected);
      }
      let bytes = 0;
      for (const { key, value } of model.values()) bytes += bytesPerKey + key.length + value.length;
      expect([map.size, map.bytes, map.listeners.size]).toEqual([model.size, bytes, 0]);
    },
  );

  it.each([20, 3000, 50_000])(
    'appends values of up to %i bytes as if it set them',
    async (most) => {
      const random = randomOf(most);
      const below = (end: number): number => Math.floor(random() * end);
      const [map, model] = [create(), new OrderedMap()];
      const keyAt = (at: number): string => name(at).padEnd(at % 97 === 0 ? 5000 : 0);
      for (let count = 0; count < 1000;) {
        const batch = Array.from({ length: below(below(300)) }, () =>
          fields(keyAt(count++), below(most)),
        );
        map.append(batch.map(toRecord));
        for (const each of batch) model.set(each);
        const key = keyAt(below(2) ? count - 1 : below(count));
        expect(map.delete(key)).toBe(model.delete(key));
        await commit?.();
        const range = { start: name(below(count)), end: name(below(count)) };
        expect(map.count(range)).toBe(model.count(range));
      }
      const found = Array.from(model.scan(allKeys), (record) => map.get(keyOf(record)) ?? []);
      expect(shown(found.flat())).toEqual(shown(model.scan(allKeys)));
      expect(shown(map.scan(allKeys))).toEqual(shown(model.scan(allKeys)));
      expect([map.size, map.bytes]).toEqual([model.size, model.bytes]);
    },
  );

  it('keeps values of each length apart', async () => {
    const map = create();
    const all = Array.from({ length: 2100 }, (_, length) => fields(name(length), length, length));
    for (const each of [...all, ...all]) map.set(each);
    await commit?.();
    expect(shown(map.scan(allKeys))).toEqual(all.map(show));
  });

  it('takes the empty key, the longest key and value, and the largest numbers', async () => {
    const map = create();
    const all = [
      { ...fields(''), expiry: -(2 ** 52) },
      { ...fields('\xff'.repeat(64 << 10), mebibyte), revision: 2 ** 53 - 1, expiry: 2 ** 52 },
    ];
    for (const each of all) map.set(each);
    await commit?.();
    const differences = Array.from(map.scan(allKeys), (record, at) =>
      Buffer.compare(record, toRecord(all[at] as Fields)),
    );
    expect(differences).toEqual([0, 0]);
  });

  it('copies a value, and returns the expiry that it replaces', () => {
    const map = create();
    const first = { ...fields('a', 2, 7), expiry: 9 };
    expect(map.set(first)).toBe(0);
    first.value.fill(0);
    expect(shown(map.scan(allKeys))).toEqual(['a,7,2,7,7']);
    expect([map.set(fields('a')), map.set(fields('a'))]).toEqual([9, 0]);
  });

  it('calls a listener before each change, with a record that stays valid', () => {
    const map = create();
    const calls: (readonly [Uint8Array | null, string | null])[] = [];
    const showOne = (record: Uint8Array | null) => record && show(fieldsOf(record));
    map.listeners.add((key, old) => calls.push([old, showOne(map.get(key))]));
    for (const [revision, length] of [3, 3, 200, 1].entries()) {
      for (let key = 0; key < 300; key += 1) map.set(fields(name(key), length, revision));
    }
    for (let key = 0; key < 400; key += 1) map.delete(name(key));
    fill(map, 300, 3);
    expect(calls).toHaveLength(6 * 300);
    expect(calls.map(([old]) => showOne(old))).toEqual(calls.map(([, before]) => before));
  });
}
