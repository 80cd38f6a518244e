/** Fencing numbers grow with each restore. */
import { expect, it } from 'vitest';
import type { LogPosition } from '../../../lib/position.js';
import type { SourcePosition } from '../../../adapters/node/server/start-position.js';
import { maxAfterIndex, startPosition } from '../../../adapters/node/server/start-position.js';

const minute = (count: number): number => Date.UTC(2027, 0, 1, 0, count);
const backup = (position: LogPosition, at: number): SourcePosition => ({
  ...position,
  time: new Date(minute(at)).toISOString(),
});
const used = ({ term, index }: LogPosition): LogPosition => ({
  term: term + 50,
  index: index + 5000,
});

function expectAfter(later: LogPosition, earlier: LogPosition): void {
  expect(later.term).toBeGreaterThan(earlier.term);
  expect(later.index).toBeGreaterThan(earlier.index);
}

const founded = { term: 3, index: 100 };
const restored = startPosition(backup(founded, -2), 0, minute(-1));

it.each([
  ['a founded cluster', founded],
  ['a restored cluster', used(restored)],
  ['a cluster that is ahead of the clock', { term: 3e9, index: 5e11 }],
])('grow when two backups of %s are restored in turn', (_, position) => {
  const [older, newer] = [backup(position, 0), backup(used(position), 5)];
  let reached: LogPosition = { ...used(newer), index: newer.index + 9e8 };
  for (const [at, source] of [newer, newer, older, newer].entries()) {
    const start = startPosition(source, 0, minute(10 + at));
    expectAfter(start, reached);
    reached = used(start);
  }
});

it('grow when ever later backups of a restored cluster are restored', () => {
  let reached = restored;
  for (let day = 1; day < 60; day += 1) {
    const start = startPosition(backup(used(restored), day * 1440), 0, minute(60 * 1440 + day));
    expectAfter(start, reached);
    reached = used(start);
  }
});

it('grow although the clock is behind the backup', () => {
  const source = backup(used(restored), 0);
  expectAfter(startPosition(source, 0, 0), { term: source.term + 9e5, index: source.index + 9e8 });
});

it('begin after a given index, and keep lock tokens exact', () => {
  const { index } = startPosition(backup(founded, 0), maxAfterIndex, minute(1));
  expect(index).toBeGreaterThan(maxAfterIndex);
  expect((index + 1e11) * 4096).toBeLessThan(Number.MAX_SAFE_INTEGER);
});
