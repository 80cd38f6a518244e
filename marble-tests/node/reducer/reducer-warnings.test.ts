/** Warnings about a reducer that copies a large state, or differs between nodes. */
import { OrderedMap } from 'immutable';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SlowReducerWarning } from '../../../adapters/node/reducer/checks/slow-reducer.js';
import { codecsOf } from '../../../adapters/node/reducer/codecs.js';
import { ReducerMachine } from '../../../adapters/node/reducer/machine.js';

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

it('a warning that can not be reported does not change what a command does', () => {
  const codecs = codecsOf<unknown, number>();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const reducer = (sum: number): { state: number; result: number } => {
    vi.advanceTimersByTime(25);
    return { state: sum + 1, result: 0 };
  };
  const fail = vi.fn((): never => {
    throw new Error('the log is closed');
  });
  const application = new ReducerMachine({ reducer, initialState: 0 }, codecs, fail);
  for (let index = 1; index <= 30; index += 1)
    application.apply(codecs.commands.encode(null), { term: 1, index, offset: 0 });
  expect([application.state, fail.mock.calls.length]).toEqual([30, 1]);
});

it('a state of an old log that a snapshot would change has a checksum, but no snapshot', () => {
  const reducer = () => ({ state: { cells: new Array<number>(9) }, result: null });
  const codecs = codecsOf();
  const application = new ReducerMachine({ reducer, initialState: { cells: [] } }, codecs);
  application.apply(codecs.commands.encode(null), { term: 1, index: 1, offset: 0 });
  expect([...application.checksums()]).toEqual([expect.any(Number)]);
  expect(() => [...application.snapshot()]).toThrow('use [...array] (at state.cells)');
});

it('-0 and 0 have one checksum, which nodes of each release compare', () => {
  const checksumsOf = (initialState: number[]) => {
    const reducer = () => ({ state: initialState, result: null });
    return [...new ReducerMachine({ reducer, initialState }, codecsOf()).checksums()];
  };
  expect(checksumsOf([-0])).toEqual(checksumsOf([0]));
});

it('a migrate that a log may have already is not refused for holes, and its state is frozen', () => {
  const reducer = <State>(state: State) => ({ state, result: null });
  const migrate = () => ({ cells: new Array<number>(2), at: new Date(0) });
  const previous = { reducer, initialState: 0 };
  const { state } = new ReducerMachine(
    { reducer, initialState: migrate(), version: 2, migrate, previous },
    codecsOf(),
  );
  expect(() => state.at.setTime(1)).toThrow('in place');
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
