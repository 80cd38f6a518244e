/** The data of a snapshot: what `save` and `load` do by default, and when they fail. */
import { Subject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { byteCodec, valueCodec } from '../../adapters/codec/values.js';
import { copyState } from '../../adapters/state-machine/copy-state.js';
import type { StateMachineOptions } from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { encodedSnapshots, saveAndLoad, StoreError } from '../../adapters/storage/index.js';
import type { StateMachineAction } from '../../lib/index.js';
import { clusterOf, entriesOf } from '../../lib/index.js';

let warnings: string[] = [];
beforeEach(() => {
  warnings = [];
  vi.spyOn(console, 'warn').mockImplementation((text: string) => warnings.push(text));
});
afterEach(() => vi.restoreAllMocks());

function run<State, Data = State>(
  options: StateMachineOptions<State, number, null, readonly number[], Data>,
) {
  const machine = stateMachine(options);
  const action$ = new Subject<StateMachineAction<readonly number[], Data>>();
  const [snapshots, errors]: [Data[], unknown[]] = [[], []];
  action$.pipe(machine.adapter).subscribe({
    next: (input) => input.type === 'snapshotTaken' && snapshots.push(input.data),
    error: (error) => errors.push(error),
  });
  const apply = (...command: number[]) =>
    action$.next({
      type: 'apply',
      entries: entriesOf(machine.appliedPosition, [{ type: 'command', command }]),
    });
  const restore = (data: Data) =>
    action$.next({
      type: 'restore',
      snapshot: { position: { term: 1, index: 9 }, config: clusterOf(['a']), data },
    });
  return { machine, apply, restore, snapshots, errors };
}

type Sums = { readonly byName: Map<string, { sum: number }> };
const sums = (sum: number): Sums => ({ byName: new Map([['x', { sum }]]) });
const inPlace = (state: Sums, by: number) => (
  (state.byName.get('x')!.sum += by),
  { state: { ...state }, result: null }
);
const copying = (state: Sums, by: number) => ({
  state: sums(state.byName.get('x')!.sum + by),
  result: null,
});

describe('a reducer that works in place', () => {
  it('changes neither a snapshot that was taken, nor one that was restored', () => {
    const { machine, apply, restore, snapshots } = run({ reducer: inPlace, initialState: sums(0) });
    apply(1);
    machine.takeSnapshot();
    apply(2);
    const received = sums(10);
    restore(received);
    apply(4);
    expect([snapshots, received, machine.state]).toEqual([[sums(1)], sums(10), sums(14)]);
  });

  it.each([
    ['is reported once, at its first command', { reducer: inPlace }, 1],
    [
      'is not reported with its own save and load',
      { reducer: inPlace, save: structuredClone, load: structuredClone },
      0,
    ],
    ['has a control that copies, and is not reported', { reducer: copying }, 0],
  ])('%s', (_, options, count) => {
    const { apply } = run<Sums>({ initialState: sums(0), ...options });
    apply(1);
    expect(warnings).toHaveLength(count);
    apply(...Array<number>(100).fill(1));
    expect(warnings).toHaveLength(count);
  });
});

it('the copy of a state keeps cycles, holes, prototypes, instances and frozen constants', () => {
  const [constant, instance] = [Object.freeze({ name: 'idle' }), new URL('https://example.org')];
  const changing = {
    bytes: Buffer.from([1]),
    at: new Date(1),
    tags: new Set([[1]]),
    bare: Object.create(null) as object,
    holes: Array<number>(2),
    wrapped: Object.freeze([{}]),
  };
  const state: Record<string, unknown> = { constant, instance, ...changing };
  state['self'] = state;
  const copy = copyState(state);
  expect(copy).toStrictEqual(state);
  expect(Object.keys(state).filter((key) => copy[key] === state[key])).toEqual([
    'constant',
    'instance',
  ]);
  expect(copy['self']).toBe(copy);
});

describe('if save fails', () => {
  const fails = (save: () => unknown) =>
    run({
      reducer: copying,
      initialState: sums(0),
      save,
      load: () => sums(0),
      snapshotEvery: { entries: 1 },
    });

  it.each([
    ['a codec', () => valueCodec().encode(Symbol('s'))],
    ['JSON.stringify', () => JSON.stringify(1n)],
    ['structuredClone', () => structuredClone(() => 1)],
    ['a promise of a codec', async () => valueCodec().encode(Symbol('s'))],
  ])('as %s does, the node warns and goes on', async (_, save) => {
    const { machine, apply, snapshots, errors } = fails(save);
    for (const count of [1, 2]) {
      apply(1);
      await expect.poll(() => warnings).toHaveLength(count);
    }
    expect([machine.state, snapshots, errors]).toEqual([sums(2), [], []]);
  });

  it('as a disk does, the node ends', async () => {
    const error = new StoreError('failed', 'data', 'no space left');
    const { apply, errors } = fails(() => Promise.reject(error));
    apply(1);
    await expect.poll(() => errors).toEqual([error]);
  });
});

it.each([byteCodec, valueCodec<Uint8Array>()])(
  'saveAndLoad on encodedSnapshots saves only what it can load again',
  async (codec) => {
    const { save, load } = saveAndLoad<string, Uint8Array>(encodedSnapshots(codec));
    expect(await load(await save('short'))).toBe('short');
    await expect(save('long'.repeat(100_000))).rejects.toThrow('leave out saveAndLoad');
  },
);

it('the default load refuses the name of a file instead of taking it for the state', () => {
  const { restore, errors } = run<unknown>({
    reducer: (state) => ({ state, result: null }),
    initialState: 0,
  });
  restore({ digest: 'a'.repeat(64), pieces: 1, bytes: 3 });
  expect(errors).toMatchObject([{ name: 'ConfigError', field: 'load' }]);
});
