import { beforeEach, expect, it, vi } from 'vitest';
import { FileFault } from '../../../adapters/node/replica/internal.js';
import { allKeys } from '../../../adapters/data/store/keys.js';
import { revisionOf } from '../../../adapters/data/store/record.js';
import type { Frozen } from '../../../adapters/data/store/records.js';
import { randomOf } from '../../../adapters/tools/testing/storage-model.js';
import { MemoryFile } from './memory-file.js';
import { fields, fill, name, recordsAcceptance, shown } from './records-acceptance.js';
import { recordsIn, withSmallCache } from './records-in-file.js';

let file: MemoryFile;
let opened: ReturnType<typeof recordsIn>;

withSmallCache();
beforeEach(() => {
  file = new MemoryFile();
  opened = recordsIn(file.connect());
});

recordsAcceptance(
  () => opened.records,
  () => opened.commit(),
);

it.each([0, 400, 5000])(
  'keeps views as they were, and frees all pages, with keys of %i common bytes',
  async (common) => {
    const random = randomOf(common + 1);
    const below = (end: number) => Math.floor(random() * end);
    const keyAt = (number: number) => 'k'.repeat(common) + name(number);
    const { records, pages, commit } = opened;
    const model = new Map<number, number>();
    const revisions = () => [...model].sort(([a], [b]) => a - b).map(([, each]) => each);
    const views: { frozen: Frozen; expected: number[] }[] = [];
    const finish = ({ frozen, expected }: (typeof views)[number]) => {
      const seen = [];
      while (!frozen.isRead) seen.push(...frozen.next(50).map(revisionOf));
      expect(seen).toEqual(expected);
      frozen.release();
    };
    for (let step = 0; step < 4000; step += 1) {
      const number = below(300);
      if (below(20) < (step % 2000 < 800 ? 3 : 18)) {
        expect(records.delete(keyAt(number))).toBe(model.delete(number));
      } else {
        records.set(fields(keyAt(number), below(3000), step));
        model.set(number, step);
      }
      if (below(70) === 0) views.push({ frozen: records.freeze(), expected: revisions() });
      if (below(50) === 0) views.splice(below(views.length), 1).forEach(finish);
      if (below(50) === 0) void commit();
      if (below(50) === 0) await commit();
    }
    views.forEach(finish);
    await commit();
    const reopened = recordsIn(file.connect(), opened).records;
    expect(Array.from(reopened.scan(allKeys), revisionOf)).toEqual(revisions());
    for (const number of model.keys()) records.delete(keyAt(number));
    while (pages.isChanged) await commit();
    expect([file.pages.size, file.retired.size, records.bytes]).toEqual([1, 0, 0]);
  },
);

it('frees the pages of a view that a crash has ended', async () => {
  fill(opened.records, 1000, 100);
  const frozen = opened.records.freeze();
  for (let key = 0; key < 1000; key += 1) opened.records.delete(name(key));
  await opened.commit();
  expect(frozen.next(1000)).toHaveLength(1000);
  await recordsIn(file.connect(), opened).commit();
  expect([file.pages.size, file.retired.size]).toEqual([1, 0]);
});

it.each<[string, (page: Uint8Array, old?: Uint8Array) => Uint8Array | undefined]>([
  ['is missing', () => undefined],
  ['is an older version', (_, old) => old],
  ['has one wrong bit', (page) => page.map((byte, at) => byte ^ Number(at === 2))],
])('notices each page that %s', async (_, damage) => {
  let old = file.pages;
  for (const revision of [1, 2]) {
    old = new Map(file.pages);
    for (let key = 0; key < 400; key += 1) {
      opened.records.set(fields(name(key), key % 50 ? 700 : 9000, revision));
    }
    await opened.commit();
  }
  for (const [id, page] of [...file.pages]) {
    const damaged = damage(page, old.get(id));
    if (damaged === undefined) file.pages.delete(id);
    else file.pages.set(id, damaged);
    const { records, faults } = recordsIn(file.connect(), opened);
    expect(() => shown(records.scan(allKeys))).toThrow(FileFault);
    expect(() => records.get(name(0))).toThrow(FileFault);
    expect(faults).toMatchObject([{ reason: 'damaged' }]);
    file.pages.set(id, page);
  }
});

it('counts a range without reading it', async () => {
  fill(opened.records, 50_000, 100);
  await opened.commit();
  const { records } = recordsIn(file.connect(), opened);
  expect(records.count({ start: name(7), end: name(49_007) })).toBe(49_000);
  expect(file.readBytes).toBeLessThan(6 * 4096);
});

it.each<[string, (step: number) => number, number]>([
  ['ascending', (step) => step, 1.1],
  ['descending', (step) => 20_000 - step, 2.1],
  ['scattered', (step) => (step * 7919) % 20_000, 2],
])('fills its pages with %s keys', async (_, numberAt, factor) => {
  const { records, commit } = opened;
  for (let step = 0; step < 20_000; step += 1) records.set(fields(name(numberAt(step)), 100));
  await commit();
  expect(file.pages.size * 4096).toBeLessThan(factor * records.bytes);
});

it('keeps long keys out of inner pages', async () => {
  const { records, commit } = opened;
  for (let key = 0; key < 500; key += 1) records.set(fields(name(key).padEnd(2100, 'x')));
  await commit();
  expect(file.pages.size * 4096).toBeLessThan(2.1 * records.bytes);
});

it('writes the head in one batch with the pages that it refers to', async () => {
  const connection = file.connect();
  const write = vi.spyOn(connection, 'write');
  const { records, pages } = recordsIn(connection);
  records.set(fields('a', 10, 1));
  records.seal();
  await pages.commit(async () => Uint8Array.of(1));
  const batches = write.mock.calls.map(([batch]) => [batch.pages.has(0), batch.pages.size > 1]);
  expect(batches).toEqual([[true, true]]);
});
