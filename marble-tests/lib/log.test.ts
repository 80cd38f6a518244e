/** The log of a node, compared with a list of entries under random operations. */
import type { Arbitrary } from 'fast-check';
import { array, assert, constantFrom, integer, property, record } from 'fast-check';
import { describe, expect, it } from 'vitest';
import { noCluster } from '../../lib/cluster-config.js';
import { Column } from '../../lib/column.js';
import type { ClusterConfig, LogEntry, LogPosition, PositionedEntry } from '../../lib/index.js';
import {
  clusterOf,
  comparePositions,
  emptyEntries,
  entriesOf,
  InvariantError,
  origin,
  positionedEntries,
} from '../../lib/index.js';
import { estimateSize } from '../../lib/estimate.js';
import { Log } from '../../lib/log.js';
import { abc, at } from './alphabet.js';

/** The log as a list. */
class LogModel {
  base: LogPosition = origin;
  baseConfig = noCluster;
  list: PositionedEntry<string | undefined>[] = [];

  get last(): LogPosition {
    return this.list.at(-1)?.position ?? this.base;
  }

  push(entry: LogEntry<string | undefined>): void {
    const term = entry.type === 'term' ? entry.term : this.last.term;
    this.list.push({ position: { term, index: this.last.index + 1 }, entry });
  }

  upTo(index: number): PositionedEntry<string | undefined>[] {
    return this.list.filter(({ position }) => position.index <= index);
  }

  configAt(index: number): ClusterConfig {
    let config = this.baseConfig;
    for (const { entry } of this.upTo(index)) if (entry.type === 'config') ({ config } = entry);
    return config;
  }

  termAt(index: number): number | null {
    if (index === this.base.index) return this.base.term;
    return this.list.find(({ position }) => position.index === index)?.position.term ?? null;
  }

  bytes(from: number, to: number, sized = true): number {
    const size = sized ? sizeOf : estimateSize;
    return this.list
      .filter(({ position: { index } }) => index > from && index <= to)
      .map(({ entry }) => (entry.type === 'command' ? entry.command : undefined))
      .map((command) => (command === undefined ? 0 : size(command)))
      .reduce((sum, size) => sum + size, 0);
  }

  cutAfter(index: number): void {
    this.list = this.upTo(index);
  }

  compact(index: number): void {
    this.baseConfig = this.configAt(index);
    this.base = { term: this.termAt(index) ?? 0, index };
    this.list = this.list.filter(({ position }) => position.index > index);
  }

  reset(base: LogPosition, config: ClusterConfig): void {
    this.base = base;
    this.baseConfig = config;
    this.list = [];
  }
}

const sizeOf = (command: string): number => command.length;

type What =
  'term' | 'config' | 'commands' | 'voids' | 'entries' | 'cut' | 'compact' | 'reset' | 'slice';

interface Step {
  readonly what: What;
  /** The number of entries, or how far back from the end, or how much the term grows. */
  readonly size: number;
  readonly more: number;
}

const step: Arbitrary<Step> = record({
  what: constantFrom<What>(
    ...(['term', 'config', 'commands', 'commands', 'voids', 'entries'] as const),
    ...(['entries', 'cut', 'compact', 'reset', 'slice', 'slice'] as const),
  ),
  size: integer({ min: 0, max: 12 }),
  more: integer({ min: 0, max: 12 }),
});

/** Does the same operation on both. */
function run(log: Log<string>, model: LogModel, { what, size, more }: Step): void {
  const { last, base } = model;
  const within = Math.max(base.index, last.index - size);
  const config = clusterOf([`v${size}`, `w${more}`]);
  const command = `${'x'.repeat(more)}${last.index}`;
  if (what === 'term') {
    log.appendTerm(last.term + 1 + size);
    model.push({ type: 'term', term: last.term + 1 + size });
  } else if (what === 'config') {
    log.appendConfig(config);
    model.push({ type: 'config', config });
  } else if (what === 'commands' || what === 'voids') {
    const commands = new Array<string | undefined>(size).fill(
      what === 'voids' ? undefined : command,
    );
    log.appendCommands(commands as string[]);
    for (const each of commands) model.push({ type: 'command', command: each });
  } else if (what === 'entries') {
    // Entries that overlap the end of the log.
    const skip = Math.min(more, last.index - base.index);
    const here = model.list.slice(model.list.length - skip).map(({ entry }) => entry);
    const update: LogEntry<string | undefined>[] = [
      { type: 'command', command },
      { type: 'term', term: last.term + 1 + size },
      { type: 'config', config },
      { type: 'command', command: undefined },
    ];
    const tail = update.slice(size % 3);
    const prev = at(model.termAt(last.index - skip) ?? 0, last.index - skip);
    log.appendEntries(entriesOf(prev, [...here, ...tail]) as never, skip);
    for (const each of tail) model.push(each);
  } else if (what === 'cut') {
    log.cutAfter(within);
    model.cutAfter(within);
  } else if (what === 'compact') {
    log.compact(within);
    model.compact(within);
  } else if (what === 'reset') {
    const position = at(last.term + more, last.index + size - 3 < 1 ? 1 : last.index + size - 3);
    log.reset(position, config);
    model.reset(position, config);
  } else {
    const to = Math.min(last.index, within + more);
    expectSlice(log, model, within, to);
  }
}

function expectSlice(log: Log<string>, model: LogModel, from: number, to: number): void {
  const slice = log.slice(from, to);
  const wanted = model.upTo(to).filter(({ position }) => position.index > from);
  expect(slice.prevPosition).toEqual(at(model.termAt(from) ?? -1, from));
  expect([...positionedEntries(slice)]).toEqual(wanted);
  expect(slice).toEqual(
    entriesOf(
      slice.prevPosition,
      wanted.map(({ entry }) => entry),
    ),
  );
}

/** Compares all queries, also just outside of the log. */
function expectSame(log: Log<string>, model: LogModel, sized: boolean): void {
  const { base, last } = model;
  expect(log.base).toEqual(base);
  expect(log.lastPosition).toEqual(last);
  expect(log.latestConfig).toEqual(model.configAt(last.index));
  const configs = model.list.filter(({ entry }) => entry.type === 'config');
  expect(log.latestConfigIndex).toBe(configs.at(-1)?.position.index ?? base.index);
  expect(log.previousConfig).toEqual(
    configs.length === 0 ? model.baseConfig : model.configAt(log.latestConfigIndex - 1),
  );
  for (let index = base.index - 1; index <= last.index + 1; index += 1) {
    const term = model.termAt(index);
    expect(log.termAt(index)).toBe(term);
    expect(log.contains(at(term ?? 0, index))).toBe(term !== null);
    expect(log.contains(at((term ?? 0) + 1, index))).toBe(false);
    if (index < base.index || index > last.index) continue;
    expect(log.positionAt(index)).toEqual(at(term ?? -1, index));
    expect(log.configAt(index)).toEqual(model.configAt(index));
    const next = model.list.find(
      ({ position }) => position.index > index && position.term !== term,
    );
    expect(log.runAfter(index)).toBe(next?.position.index ?? last.index + 1);
    expect(log.bytesBetween(index, last.index)).toBe(model.bytes(index, last.index, sized));
    expect(log.bytesBetween(base.index, index)).toBe(model.bytes(base.index, index, sized));
  }
  expectSlice(log, model, base.index, last.index);
}

function expectSearches(
  log: Log<string>,
  model: LogModel,
  sized: boolean,
  { size, more }: Step,
): void {
  const { base, last } = model;
  for (const asked of [
    at(Math.max(0, last.term - size), last.index + more - 6),
    at(last.term - more + 2, last.index - size),
    at(base.term - 1, last.index),
    at(base.term, base.index - 1),
  ]) {
    const fits = [base, ...model.list.map(({ position }) => position)].filter(
      ({ term, index }) => term <= asked.term && index <= asked.index,
    );
    expect(log.lastNotAfter(asked)).toEqual(fits.sort(comparePositions).at(-1) ?? origin);
  }
  const from = Math.max(base.index, last.index - size);
  if (from === last.index) return;
  for (const bytes of [1, size + more, 10 * more]) {
    for (const count of [1, 1 + more, 100]) {
      let end = from + 1;
      const fits = (to: number): boolean =>
        to <= last.index && to <= from + count && model.bytes(from, to, sized) <= bytes;
      while (fits(end + 1)) end += 1;
      expect(log.lastWithin(from, count, bytes)).toBe(end);
    }
  }
}

describe('a log equals the list of its entries', () => {
  it.each([
    ['with sizes', true],
    ['with estimated sizes', false],
  ])('after random operations, %s', async (_, sized) => {
    await assert(
      property(array(step, { maxLength: 30 }), (list) => {
        const log = new Log<string>(sized ? sizeOf : null);
        const model = new LogModel();
        for (const each of list) {
          run(log, model, each);
          expectSame(log, model, sized);
          expectSearches(log, model, sized, each);
        }
      }),
      { numRuns: 80 },
    );
  });

  it('across the chunks of its columns', () => {
    const log = new Log<string>(sizeOf);
    const model = new LogModel();
    const many = (count: number): void => {
      const commands = Array.from({ length: count }, (_, number) => `c${number}`);
      log.appendCommands(commands);
      for (const command of commands) model.push({ type: 'command', command });
    };
    log.appendTerm(1);
    model.push({ type: 'term', term: 1 });
    many(2500);
    for (const [what, index] of [
      ['compact', 1023],
      ['cut', 2047],
      ['compact', 1024],
      ['cut', 1030],
      ['compact', 1030],
    ] as const) {
      if (what === 'compact') log.compact(index);
      else log.cutAfter(index);
      if (what === 'compact') model.compact(index);
      else model.cutAfter(index);
      expectSlice(log, model, log.base.index, log.lastIndex);
      expect(log.bytesBetween(log.base.index, log.lastIndex)).toBe(
        model.bytes(log.base.index, log.lastIndex),
      );
    }
    many(1100);
    expectSlice(log, model, 1031, 2130);
    expect(log.bytesBetween(1035, 2130)).toBe(model.bytes(1035, 2130));
  });
});

describe('a slice', () => {
  const log = new Log<string>(null);
  log.appendConfig(abc);
  log.appendTerm(1);
  log.appendCommands(['x', 'y']);

  it('does not change with the log', () => {
    const slice = log.slice(0, 4);
    const before = structuredClone(slice);
    log.cutAfter(3);
    log.appendTerm(2);
    expect(slice).toEqual(before);
    log.cutAfter(3);
    log.appendCommands(['y']);
    expect(log.slice(0, 4)).toEqual(before);
  });

  it('is shared until the log is truncated', () => {
    const slice = log.slice(2, 4);
    expect(log.slice(2, 4)).toBe(slice);
    log.cutAfter(3);
    log.appendCommands(['z']);
    expect(log.slice(2, 4)).not.toBe(slice);
    expect(log.slice(2, 4).commands).toEqual(['x', 'z']);
  });

  it('of compacted entries throws, even if it was the newest slice', () => {
    const log = new Log<string>(null);
    log.appendTerm(1);
    log.appendCommands(['x', 'y']);
    expect(log.slice(0, 2).length).toBe(2);
    log.compact(2);
    expect(() => log.slice(0, 2)).toThrow(InvariantError);
    expect(log.slice(2, 3).commands).toEqual(['y']);
  });
});

describe('an InvariantError is thrown for', () => {
  const log = new Log<string>(null);
  log.reset(at(2, 5), abc);
  log.appendCommands(['x']);

  it.each<[string, string, (broken: Log<string>) => unknown]>([
    ['a term that does not grow', 'term 2 after term 2', (it) => it.appendTerm(2)],
    [
      'a gap',
      'a gap after index 6',
      (it) => it.appendEntries(entriesOf(at(2, 7), [{ type: 'term', term: 3 }]), 0),
    ],
    ['a cut in front of the base', 'index 4 is compacted', (it) => it.cutAfter(4)],
    ['a cut behind the end', 'index 7 is not in the log', (it) => it.cutAfter(7)],
    ['a compaction behind the end', 'index 7 is not in the log', (it) => it.compact(7)],
    ['a compaction in front of the base', 'index 4 is not in the log', (it) => it.compact(4)],
    ['a position that is not there', 'index 7 is not in the log', (it) => it.positionAt(7)],
    ['a slice that is not there', 'no entries after 5 up to 7 in the log', (it) => it.slice(5, 7)],
  ])('%s', (_, message, wrong) => {
    expect(() => wrong(log)).toThrow(new InvariantError(message));
    expect(log.lastPosition).toEqual(at(2, 6));
    expect(log.base).toEqual(at(2, 5));
  });

  it('C2: a log that was reset has no old entries', () => {
    const old = new Log<string>(sizeOf);
    old.appendTerm(1);
    old.appendCommands(['xx', 'y']);
    old.reset(at(3, 2), abc);
    expect(old.lastPosition).toEqual(at(3, 2));
    expect(old.contains(at(1, 1))).toBe(false);
    expect(old.bytesBetween(0, 99)).toBe(0);
    old.appendCommands(['zzz']);
    expect(old.bytesBetween(2, 3)).toBe(3);
    expect(old.slice(2, 3)).toEqual(entriesOf(at(3, 2), [{ type: 'command', command: 'zzz' }]));
  });
});

describe('a truncated or compacted column', () => {
  it('releases its chunks', () => {
    const chunk = 1024;
    const column = new Column<number | undefined>(
      (slots) => new Array<undefined>(slots).fill(undefined),
      undefined,
    );
    for (let index = 1; index <= 10 * chunk; index += 1) column.push(index, index);
    const { chunks } = column as unknown as { chunks: unknown[][] };
    expect(chunks).toHaveLength(11);
    column.dropUpTo(9 * chunk - 1);
    expect(chunks).toHaveLength(2);
    column.cutAfter(9 * chunk + 3);
    expect(chunks).toHaveLength(1);
    expect(column.get(9 * chunk)).toBe(9 * chunk);
    expect(column.get(9 * chunk + 4)).toBeUndefined();
    expect(chunks[0]?.filter((slot) => slot !== undefined)).toHaveLength(4);
    column.dropUpTo(9 * chunk + 1);
    expect(chunks[0]?.filter((slot) => slot !== undefined)).toEqual([9 * chunk + 2, 9 * chunk + 3]);
  });
});

describe('a compacted log', () => {
  /** All objects that are reachable from one: what the garbage collector has to keep. */
  function reachable(root: object, found = new Set<unknown>()): Set<unknown> {
    found.add(root);
    for (const value of Object.values(root) as unknown[]) {
      const isNew = typeof value === 'object' && value !== null && !found.has(value);
      if (isNew && !ArrayBuffer.isView(value)) reachable(value, found);
    }
    return found;
  }

  it.each([1, 500, 1023, 1024, 1025, 3000])('keeps no command up to index %i', (index) => {
    const commands = Array.from({ length: 3001 }, (_, at) => ({ at }));
    const log = new Log<object>(() => 1);
    for (const command of commands) log.appendCommands([command]);
    log.slice(0, 3001);
    log.compact(index);
    const kept = reachable(log);
    expect(commands.filter((command) => kept.has(command))).toEqual(commands.slice(index));
  });
});

describe('S18: the cost of an operation does not grow with the number of terms and configurations', () => {
  /** Counts how many terms and configurations an operation reads in a log with `count` of them. */
  function readsOf(operation: (log: Log<string>) => unknown, count: number): number {
    const log = new Log<string>(null);
    for (let term = 1; term <= count; term += 1) {
      log.appendTerm(term);
      log.appendConfig(abc);
      log.appendCommands(['x']);
    }
    let reads = 0;
    const counted = <T extends object>(list: T): T =>
      new Proxy(list, {
        get(target, key, receiver): unknown {
          if (typeof key === 'string' && /^\d+$/.test(key)) reads += 1;
          return Reflect.get(target, key, receiver);
        },
      });
    const inner = log as unknown as { runs: object; configs: object };
    inner.runs = counted(inner.runs);
    inner.configs = counted(inner.configs);
    operation(log);
    return reads;
  }

  it.each<[string, (log: Log<string>) => unknown]>([
    ['slice at the end', (log) => log.slice(log.lastIndex - 4, log.lastIndex)],
    ['slice in the middle', (log) => log.slice(log.lastIndex >> 1, (log.lastIndex >> 1) + 4)],
    ['termAt', (log) => log.termAt(log.lastIndex >> 1)],
    ['contains', (log) => log.contains(at(3, 7))],
    ['lastNotAfter', (log) => log.lastNotAfter(at(log.lastTerm >> 1, log.lastIndex))],
    ['appendCommands', (log) => log.appendCommands(['y'])],
    [
      'appendEntries',
      (log) => log.appendEntries({ ...emptyEntries(log.lastPosition), length: 2 }, 0),
    ],
    ['latestConfig', (log) => [log.latestConfig, log.latestConfigIndex]],
    ['configAt', (log) => log.configAt(log.lastIndex >> 1)],
    ['cutAfter', (log) => log.cutAfter(log.lastIndex - 1)],
  ])('%s', (_, operation) => {
    const large = readsOf(operation, 16_000);
    // A binary search in a list of 16 times the length reads four more elements.
    expect(large - readsOf(operation, 1000)).toBeLessThanOrEqual(6 * 4);
    expect(large).toBeLessThanOrEqual(80);
  });
});
