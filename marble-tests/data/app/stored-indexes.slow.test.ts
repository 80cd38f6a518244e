/** Indexes that outlast their program, compared with those that are built from all records. */
import * as fc from 'fast-check';
import { beforeEach, expect, it } from 'vitest';
import { z } from 'zod';
import type { Catalogue } from '../../../adapters/data/app/data/catalogue.js';
import { perStep } from '../../../adapters/data/app/data/index-fill.js';
import { Indexes } from '../../../adapters/data/app/data/indexes.js';
import type { IndexLayout, TableLayout } from '../../../adapters/data/app/data/layout.js';
import { keyOfText, layoutOf, ownKeys } from '../../../adapters/data/app/data/layout.js';
import { plainValues } from '../../../adapters/data/app/model/users.js';
import { OrderedMap } from '../../../adapters/data/store/engine/ordered-map.js';
import {
  allKeys,
  keyOf,
  revisionOf,
  valueOf,
  withPrefix,
} from '../../../adapters/data/store/internal.js';
import { listening } from '../../../adapters/data/store/records.js';
import { sortLimits } from '../../../adapters/data/store/sorter.js';
import { upTo } from './stepped-cluster.js';

type Program = Record<string, { indexes: Record<string, object>; defaults?: object }>;

// A few records then take several steps, runs and merges.
beforeEach(() => {
  const usual = [{ ...perStep }, { ...sortLimits }];
  Object.assign(perStep, { records: 16, entries: 16 });
  Object.assign(sortLimits, { runBytes: 500, chunkBytes: 200, mergedRuns: 3 });
  return () => {
    Object.assign(perStep, usual[0]);
    Object.assign(sortLimits, usual[1]);
  };
});

/** What a node keeps in its file, and the program that runs on it. */
class Node {
  readonly keys = new OrderedMap();
  derived = new OrderedMap();
  tables: ReadonlyMap<string, TableLayout>;
  indexes: Indexes;

  constructor(private program: Program) {
    this.tables = tablesOf(program);
    this.indexes = new Indexes(this.tables);
  }

  get all(): IndexLayout[] {
    return [...this.tables.values()].flatMap(({ indexes }) => indexes);
  }

  get filling(): string[] {
    return [...this.indexes.filling.keys()].map(({ name }) => name);
  }

  restart(program = this.program): void {
    const saved: unknown = JSON.parse(JSON.stringify(this.indexes.save()));
    this.program = program;
    this.tables = tablesOf(program);
    this.indexes = new Indexes(this.tables);
    this.indexes.resume(saved);
  }

  write(path: string, record: object | null): void {
    const { keys, derived, indexes } = this;
    const [key, value] = [keyOfText(path), record && plainValues.encode(record)];
    const change = { key, old: keys.get(key)?.slice() ?? null, value };
    const announced = indexes.keysOf(change);
    const touched: string[] = [];
    if (value === null) keys.delete(key);
    else keys.set({ key, value, revision: 1, expiry: 0 });
    listening(
      derived,
      (each) => touched.push(each),
      () => indexes.follow(change, derived),
    );
    expect(touched).toEqual(announced);
  }

  /** Returns the number of steps. */
  work(maxSteps = Infinity): number {
    let steps = 0;
    while (steps < maxSteps && this.indexes.work(this.keys, this.derived)) steps += 1;
    return steps;
  }

  loadSnapshot(): void {
    this.derived = new OrderedMap();
    this.indexes.clear();
    Array.from(this.indexes.load(this.keys, this.derived));
  }

  followAll(keys: OrderedMap): this {
    for (const record of keys.scan(allKeys)) {
      this.indexes.follow({ key: keyOf(record), old: null, value: valueOf(record) }, this.derived);
    }
    return this;
  }

  /** Compares each complete index with that of a node in memory, and returns that node. */
  check(): Node {
    const model = new Node(this.program).followAll(this.keys);
    for (const [at, index] of this.all.entries()) {
      if (this.indexes.filling.has(index)) continue;
      expect(this.contentOf(index)).toBe(model.contentOf(model.all[at] as IndexLayout));
    }
    return model;
  }

  private contentOf(index: IndexLayout): string {
    const entries = Array.from(this.derived.scan(withPrefix(index.prefix)), (entry) =>
      [index.prefix.length, revisionOf(entry)].map((start) => keyOf(entry).slice(start)),
    );
    return JSON.stringify([this.indexes.duplicates.get(index) ?? 0, entries]);
  }
}

function tablesOf(program: Program): ReadonlyMap<string, TableLayout> {
  const tables = Object.entries(program).map(
    ([name, table]) => [name, { ...table, schema: z.unknown(), migrations: {} }] as const,
  );
  return layoutOf(Object.fromEntries(tables));
}

function filled(program: Program, count = 100, more: object = {}): Node {
  const node = new Node(program);
  for (const n of upTo(count)) node.write(`t/${n}`, { a: n % 10, b: n, ...more });
  return node;
}

const some = { requiredKeys: [], noNullPrototype: true };
const values = fc.constantFrom(1, 2, 'x', 'ü', '\0\x01', -1, true, null);
const records = fc.record({ a: values, b: values, c: fc.array(values, { maxLength: 4 }) }, some);
const definitions = fc.constantFrom<object>(
  ['a'],
  ['a', 'b'],
  ['c'],
  [{ each: 'c' }],
  { unique: ['a'] },
  { unique: ['b', { each: 'c' }] },
);
const tables = fc.record({
  indexes: fc.dictionary(fc.constantFrom('p', 'q', 'r', 's', 'v'), definitions),
  defaults: fc.constantFrom({}, {}, { a: 1 }, { b: 1 }, { a: 2, c: ['x', 1] }),
});
const writes = fc.record({
  path: fc.tuple(
    fc.constantFrom('t/', 't/ü', 'u/'),
    fc.constantFrom('', '\0', '1\0', ...upTo(12).map(String)),
  ),
  record: fc.option(records),
});
const steps = fc.oneof(
  { weight: 10, arbitrary: writes },
  { weight: 6, arbitrary: fc.record({ work: fc.integer({ min: 1, max: 20 }) }) },
  { weight: 2, arbitrary: fc.record({ deploy: fc.nat(2) }) },
  { weight: 1, arbitrary: fc.constant({ isSnapshot: true }) },
);

it('equals the indexes of a node in memory, after any writes, steps and deploys', async () => {
  const property = fc.property(
    fc.array(fc.record({ t: tables, u: tables }, some), { minLength: 3, maxLength: 3 }),
    fc.array(writes, { minLength: 50, maxLength: 60 }),
    fc.array(steps, { minLength: 30, maxLength: 60 }),
    (programs, first, later) => {
      const node = new Node(programs[0] as Program);
      for (const step of [...first, ...later]) {
        if ('path' in step) node.write(step.path.join(''), step.record);
        else if ('work' in step) node.work(step.work);
        else if ('deploy' in step) node.restart(programs[step.deploy]);
        else node.loadSnapshot();
        if (!('path' in step)) node.check();
      }
      node.work();
      expect(node.filling).toEqual([]);
      expect(node.derived.size).toBe(node.check().derived.size);
    },
  );
  await fc.assert(property, { numRuns: 40 });
});

const indexes = { byA: ['a'], byB: ['b'] };

it.each<[string, Program, string[]]>([
  ['another order', { t: { indexes: { byB: ['b'], byA: ['a'] } } }, []],
  ['swapped names', { t: { indexes: { byB: ['a'], byA: ['b'] } } }, []],
  ['a removed index', { t: { indexes: { byB: ['b'] } } }, []],
  ['a default of another field', { t: { indexes, defaults: { c: 1 } } }, []],
  ['a default of its field', { t: { indexes, defaults: { a: 1 } } }, ['byA']],
  ['uniqueness', { t: { indexes: { ...indexes, byA: { unique: ['a'] } } } }, ['byA']],
  ['a list', { t: { indexes: { ...indexes, byA: [{ each: 'a' }] } } }, ['byA']],
  ['a second name', { t: { indexes: { twin: ['a'], ...indexes } } }, ['twin']],
  ['a table before it', { s: { indexes: { own: ['a'] } }, t: { indexes } }, ['own']],
])('fills only what is new after %s', (_, program, expected) => {
  const node = filled({ t: { indexes } });
  node.restart(program);
  expect(node.filling).toEqual(expected);
  node.check();
});

it('begins a fill anew after a restart, and keeps duplicates and migrations', () => {
  const node = filled({});
  const progress = { names: ['first'], next: 'ü' };
  node.write(`${ownKeys.migrations}t`, progress);
  node.restart({ t: { indexes: { byA: { unique: ['a'] } } } });
  for (let steps = 1; node.filling.length > 0; steps += 7) {
    node.work(steps);
    node.restart();
  }
  node.work();
  for (const next of [() => node.restart(), () => node.loadSnapshot()]) {
    next();
    expect(node.derived.size).toBe(100);
    expect(node.indexes.duplicates.get(node.all[0] as IndexLayout)).toBe(90);
    expect(node.indexes.progress.get('t')).toEqual(progress);
  }
});

it('does not grow while restarts keep a fill from ending', () => {
  const node = filled({});
  const sizes = upTo(20).map(() => {
    node.restart({ t: { indexes } });
    node.work(12);
    return node.derived.bytes;
  });
  expect(node.filling).toEqual(['byA', 'byB']);
  expect(Math.max(...sizes)).toBeLessThan(2 * (sizes[0] ?? 0));
});

it('follows records that change, go and return at each step of a fill', () => {
  const node = filled({});
  node.restart({ t: { indexes: { byA: { unique: ['a'] }, byB: ['b'] } } });
  for (let n = 0; node.work(1) === 1; n += 1) {
    const at = (n * 35) % 100;
    node.write(`t/${at}`, [null, { a: at % 10, b: at }, { a: n % 7 }][n % 3] ?? null);
  }
  expect(node.derived.size).toBe(node.check().derived.size);
});

it('fills an index anew that release 0.4 has stored halfway', () => {
  const node = filled({ t: { indexes } });
  const saved = node.indexes.save() as Catalogue;
  const [first, ...others] = saved.indexes;
  node.indexes.resume({ ...saved, indexes: [{ ...first, next: 't/5' }, ...others] });
  expect(node.filling).toEqual(['byA']);
  node.work();
  expect(node.derived.size).toBe(node.check().derived.size);
});

it.each<[unknown, unknown, number]>([
  ['\x01', '\0\x01', 1],
  [1 + 2 ** -52, -1 - 254 * 2 ** -52, 1],
  [false, '', 1],
  [null, 1, 0],
  ['\0', null, 0],
  [1, undefined, 0],
])('counts two records with the values %j and %j as %i duplicates', (a, b, count) => {
  const node = filled({ t: { indexes: { byBoth: { unique: ['a', 'b'] } } } }, 2, { a, b });
  node.loadSnapshot();
  expect(node.indexes.duplicates.get(node.all[0] as IndexLayout) ?? 0).toBe(count);
  node.check();
});

it('fills an index that is named again while it is dropped, and reuses the numbers', () => {
  const node = filled({ t: { indexes } });
  for (const n of upTo(10)) {
    node.restart({});
    node.work(2);
    node.write('t/99', { a: n });
    node.restart({ t: { indexes } });
    node.work();
    expect(node.derived.bytes).toBe(node.check().derived.bytes);
  }
});

it('completes the index of a small table before that of a large one', () => {
  const node = filled({});
  node.restart({ t: { indexes }, u: { indexes: { small: ['a'] } } });
  node.work(2);
  expect(node.filling).toEqual(['byA', 'byB']);
});

it.each<[string, object, object]>([
  ['large records', { c: 'x'.repeat(100_000) }, ['a']],
  ['long lists', { c: upTo(50) }, [{ each: 'c' }]],
])('takes %s one at a time', (_, more, index) => {
  const node = filled({}, 5, more);
  node.restart({ t: { indexes: { index } } });
  node.work(1);
  expect([...node.indexes.filling.values()].map(({ next }) => next)).toEqual(['t/0\0']);
});
