/** Warnings about a reducer that copies a large state, or differs between nodes. */
import { runInThisContext } from 'node:vm';
import { OrderedMap } from 'immutable';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SlowReducerWarning } from '../../adapters/reducer/checks/slow-reducer.js';
import { codecsOf } from '../../adapters/reducer/codecs.js';
import { ReducerMachine } from '../../adapters/reducer/machine.js';
import { PurityWarning } from '../../adapters/reducer/checks/purity.js';

/** The warnings after commands that took so long. */
function warningsAfter(times: readonly number[], state: unknown): readonly string[] {
  const warnings: string[] = [];
  const warning = new SlowReducerWarning((text) => warnings.push(text));
  for (const ms of times) if (warning.sampleNextCommand()) warning.onApplied(ms, state);
  return warnings;
}

const entries = Array.from({ length: 5000 }, (_, at) => [`user ${at}`, at] as const);
const record = Object.fromEntries(entries);
const slow = new Array<number>(100).fill(25);

describe('the warning about a slow reducer', () => {
  it.each<[string, unknown, string]>([
    ['a large object', record, 'the state has 5000 entries'],
    ['a large object in the state', { count: 1, users: record }, 'state.users has 5000 entries'],
    ['the largest of two', { few: [1, 2], users: entries }, 'state.users has 5000 entries'],
    ['a Map', { byName: new Map(entries) }, 'state.byName has 5000 entries'],
    ['a small state', { count: 1 }, 'All other commands wait'],
    ['a state without parts', 7, 'All other commands wait'],
    ['an immutable collection', { users: OrderedMap(record) }, 'All other commands wait'],
  ])('comes once, and says what is large: %s', (_, state, text) => {
    const warnings = warningsAfter(slow, state);
    expect(warnings).toHaveLength(1);
    expect(warnings[0]).toContain('the reducer takes 25 ms for a command');
    expect(warnings[0]).toContain(text);
  });

  it('comes for a reducer that becomes slow later', () => {
    const fast = new Array<number>(1000).fill(0.1);
    expect(warningsAfter([...fast, ...slow.slice(0, 40)], record)).toHaveLength(1);
  });

  it.each([
    ['fast', new Array<number>(1000).fill(1.9)],
    ['slow at times', Array.from({ length: 1000 }, (_, at) => (at % 3 === 0 ? 50 : 0.1))],
  ])('does not come for a reducer that is %s', (_, times) => {
    expect(warningsAfter(times, record)).toEqual([]);
  });
});

function warningsOf(reducer: () => unknown, commands = 3): readonly string[] {
  const warnings: string[] = [];
  const warning = new PurityWarning((text) => warnings.push(text));
  for (let i = 0; i < commands; i += 1) warning.run(reducer);
  return warnings;
}

describe('the warning about a clock or a random function in a reducer', () => {
  it.each<[string, () => unknown]>([
    ['Date.now()', () => Date.now()],
    ['Math.random()', () => Math.random()],
    ['performance.now()', () => performance.now()],
    ['crypto.randomUUID()', () => crypto.randomUUID()],
    ['crypto.getRandomValues()', () => crypto.getRandomValues(new Uint8Array(1))],
  ])('comes once, and names %s', (name, reducer) => {
    const text = 'gives another value on each node: put the value into the command';
    expect(warningsOf(reducer)).toEqual([`the reducer calls ${name}, which ${text}`]);
  });

  it.each([
    ['new Date()', 1],
    ['+new Date', 1],
    ['[new Date(), Date.now()]', 1],
    ['new Date( state )', 0],
    ['0 /* new Date() */', 0],
    ['0 // new Date()\n', 0],
  ])('comes for the source text %j: %i times', (source, count) => {
    const code = `(state) => ({ state, result: ${source} })`;
    const reducer = runInThisContext(code) as (state: number) => { state: number; result: unknown };
    const codecs = codecsOf<null, unknown>();
    const warn = vi.fn();
    const application = new ReducerMachine({ reducer, initialState: 0 }, codecs, warn);
    for (const index of [1, 2]) {
      application.apply(codecs.commands.encode(null), { term: 1, index, offset: 0 });
    }
    expect(warn.mock.calls).toEqual(Array(count).fill([expect.stringContaining('new Date()')]));
  });

  it('does not come for a reducer that only converts and computes', () => {
    class Day extends Date {}
    const reducer = (): unknown => [new Date(7), new Day(7), Date.UTC(2000), Math.max(1, 2)];
    expect(warningsOf(reducer)).toEqual([]);
    const warning = new PurityWarning(() => undefined);
    expect(warning.run(() => new Day(7) instanceof Day && new Date(7) instanceof Date)).toBe(true);
  });

  it('leaves the functions as they were, also after an exception', () => {
    const replaced = [globalThis, Math, performance, crypto];
    const before = replaced.map((owner) => Object.getOwnPropertyDescriptors(owner));
    const fail = (): never => {
      throw new Error('refused');
    };
    expect(() => new PurityWarning(() => undefined).run(fail)).toThrow('refused');
    expect(replaced.map((owner) => Object.getOwnPropertyDescriptors(owner))).toEqual(before);
  });
});

it('a warning that can not be reported does not change what a command does', () => {
  const codecs = codecsOf<unknown, number>();
  const reducer = (sum: number): { state: number; result: number } => {
    return { state: sum + 1, result: Date.now() > 0 ? 1 : 0 };
  };
  const fail = (): never => {
    throw new Error('the log is closed');
  };
  const application = new ReducerMachine({ reducer, initialState: 0 }, codecs, fail);
  application.apply(codecs.commands.encode(null), { term: 1, index: 1, offset: 0 });
  expect(application.state).toBe(1);
});

it('the state check warns once of values in an OrderedMap that a snapshot would change', () => {
  const initialState = OrderedMap({ a: { match: /a/.exec('a') }, b: { match: /b/.exec('b') } });
  const reducer = () => ({ state: initialState, result: null });
  const warn = vi.fn();
  const application = new ReducerMachine({ reducer, initialState }, codecsOf(), warn);
  expect([...application.checksums()]).toEqual([expect.any(Number)]);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('use [...array]')]]);
});

it('a state that can be encoded only in part has no checksum', () => {
  const initialState = ['x'.repeat(1 << 20), new Date(NaN)];
  const reducer = () => ({ state: initialState, result: null });
  const checksums = [...new ReducerMachine({ reducer, initialState }, codecsOf()).checksums()];
  expect([checksums[0], checksums.at(-1)]).toEqual([expect.any(Number), null]);
});

it('applies commands with a slow reducer, and warns once', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const reducer = (state: number, result: unknown) => {
    vi.advanceTimersByTime(25);
    return { state, result };
  };
  const [codecs, warn] = [codecsOf(), vi.fn()];
  const application = new ReducerMachine({ reducer, initialState: 0 }, codecs, warn);
  // The bytes of the first four results are cached.
  const values = new Array<unknown[]>(5).fill([null, undefined, true, false, 0, '']).flat();
  const results = values.map((value, index) =>
    application.apply(codecs.commands.encode(value), { term: 1, index, offset: 0 }),
  );
  expect(results.map(({ result }) => codecs.results.decode(result))).toStrictEqual(values);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('takes 25 ms')]]);
});
