/** The data of a snapshot: what `save` and `load` do by default, and when they fail. */
import { OrderedMap } from 'immutable';
import { Subject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { snapshotCodec, stateCodec } from '../../adapters/codec/state-codec.js';
import { byteCodec, textCodec, valueCodec } from '../../adapters/codec/values.js';
import { inlineSnapshots } from '../../adapters/codec/snapshot-store.js';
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
    error: (error: unknown) => errors.push(error),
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
const sumIn = ({ byName }: Sums) => byName.get('x') as { sum: number };
const inPlace = (state: Sums, by: number) => (
  (sumIn(state).sum += by),
  { state: { ...state }, result: null }
);
const copying = (state: Sums, by: number) => ({
  state: sums(sumIn(state).sum + by),
  result: null,
});

it('the snapshot of a reducer that copies is the state itself, so its constants stay the same', () => {
  const { machine, apply, restore, snapshots } = run({ reducer: copying, initialState: sums(0) });
  apply(1);
  machine.takeSnapshot();
  expect(snapshots[0]).toBe(machine.state);
  const received = sums(10);
  restore(received);
  expect(machine.state).toBe(received);
});

describe('with the default save and load', () => {
  it('initialState and a loaded state are frozen', () => {
    const { machine, restore } = run({ reducer: copying, initialState: sums(0) });
    expect(() => inPlace(machine.state, 1)).toThrow('read only');
    restore(sums(10));
    expect(() => inPlace(machine.state, 1)).toThrow('read only');
  });

  it('an initialState that a snapshot would restore as something else is refused', () => {
    const start = (counts: unknown) => () =>
      stateMachine({ reducer: (state) => ({ state, result: null }), initialState: { counts } });
    expect(start(Object.create(null))).toThrow(/initialState.*without a prototype/);
    expect(start({})).not.toThrow();
  });
});

describe('with its own save and load', () => {
  const same = <T>(state: T) => state;
  const shallow = (state: Sums) => ({ ...state });
  const deep = (state: Sums) => structuredClone(state);

  it.each([
    ['save shares objects', inPlace, shallow, deep],
    ['an async save does', inPlace, async (state: Sums) => shallow(state), deep],
    ['load does', inPlace, deep, same],
    ['both copy', inPlace, deep, deep],
    ['the reducer copies', copying, same, same],
  ])('later commands change no snapshot if %s', async (_, reducer, save, load) => {
    const node = run<Sums>({ reducer, initialState: sums(0), save, load });
    node.apply(1);
    node.machine.takeSnapshot();
    await expect.poll(() => node.snapshots).toHaveLength(1);
    node.apply(2);
    const received = sums(10);
    node.restore(received);
    node.apply(4);
    expect([node.snapshots, received, node.machine.state]).toEqual([[sums(1)], sums(10), sums(14)]);
    expect([warnings, node.errors]).toEqual([[], []]);
  });

  describe('that share an instance of a class with the snapshot', () => {
    class Till {
      constructor(public sum: number) {}
    }
    const afterSnapshot = (add: (till: Till) => Till) => {
      const reducer = (till: Till) => ({ state: add(till), result: null });
      const node = run({ reducer, initialState: new Till(0), save: same, load: same });
      node.machine.takeSnapshot();
      node.apply(1);
      expect(node.snapshots).toEqual([new Till(0)]);
      return node;
    };

    it('a reducer that copies goes on', () => {
      const { machine, errors } = afterSnapshot(({ sum }) => new Till(sum + 1));
      expect([machine.state, errors]).toEqual([new Till(1), []]);
    });

    it('a reducer that changes it ends the node, instead of skipping the command', () => {
      const { errors } = afterSnapshot((till) => ((till.sum += 1), till));
      expect(String(errors)).toContain('Let save convert instances');
    });
  });

  it('a Buffer in the data comes back as a Uint8Array', () => {
    class Buffer extends Uint8Array {}
    const save = () => ({ bytes: Buffer.of(1) });
    const node = run({ reducer: copying, initialState: sums(0), save, load: () => sums(0) });
    node.machine.takeSnapshot();
    const states = stateCodec(valueCodec());
    expect(states.decode(states.encode(node.snapshots[0]))).toStrictEqual({
      bytes: Uint8Array.of(1),
    });
  });

  it('JSON may turn into text what load can restore, but may not drop a Map', () => {
    const json = snapshotCodec<unknown>({
      encode: (data) => textCodec.encode(JSON.stringify(data)),
      decode: (bytes) => JSON.parse(textCodec.decode(bytes)) as unknown,
    });
    const encode = (data: unknown) => () => {
      const node = run<Sums, unknown>({
        reducer: copying,
        initialState: sums(0),
        save: () => data,
        load: () => sums(0),
      });
      node.machine.takeSnapshot();
      return json.encode(node.snapshots[0]);
    };
    expect(
      encode({
        at: new Date(0),
        till: new (class {
          sum = 0;
        })(),
      }),
    ).not.toThrow();
    expect(encode(sums(0))).toThrow('(at state.byName)');
  });

  it('the snapshot has copies of bytes, dates and Sets, and keeps a cycle', () => {
    const parts = () => ({ bytes: Uint8Array.of(1), at: new Date(1), tags: new Set([[1]]) });
    const initialState = { ...parts(), self: {} };
    initialState.self = initialState;
    const reducer = (state: typeof initialState) => {
      state.bytes.fill(2);
      state.at.setTime(2);
      for (const tag of state.tags) tag.push(2);
      return { state, result: null };
    };
    const { machine, apply, snapshots } = run({ reducer, initialState, save: same, load: same });
    machine.takeSnapshot();
    apply(1);
    expect(snapshots).toEqual([{ ...parts(), self: snapshots[0] }]);
  });
});

it('a thenable of save or load is called once, and used as soon as it settles', () => {
  const settles: (() => void)[] = [];
  const later = (state: Sums) =>
    ({ then: (use: (state: Sums) => void) => settles.push(() => use(state)) }) as never;
  const node = run<Sums>({ reducer: copying, initialState: sums(0), save: later, load: later });
  node.restore(sums(10));
  settles[0]?.();
  node.apply(1);
  node.machine.takeSnapshot();
  settles[1]?.();
  expect([node.snapshots, settles.length]).toEqual([[sums(11)], 2]);
});

it('the default load refuses a class that an adapter has stripped, unless it has no methods', () => {
  class Fields {
    sum = 0;
  }
  class Till extends Fields {
    isEmpty(): boolean {
      return this.sum === 0;
    }
  }
  const errorsOf = (initialState: Fields) => {
    const node = run({ reducer: (state) => ({ state, result: null }), initialState });
    node.restore(structuredClone(initialState));
    return node.errors;
  };
  expect(errorsOf(new Fields())).toEqual([]);
  expect(errorsOf(new Till())).toMatchObject([{ name: 'ConfigError', field: 'load' }]);
});

it.each<[string, object]>([
  ['the state itself', {}],
  ['saveAndLoad', saveAndLoad(inlineSnapshots)],
  ['an own save', { save: (state: unknown) => ({ state }), load: () => [] }],
])('with %s, the next snapshot waits for a log of a quarter of its size', async (_, options) => {
  const { apply, snapshots } = run<unknown, unknown>({
    reducer: (state) => ({ state, result: null }),
    initialState: Array<string>(800).fill('x'.repeat(100)),
    snapshotEvery: { entries: 1 },
    ...options,
  });
  // Each command counts as about 200 bytes.
  for (const [commands, count] of [
    [1, 1],
    [80, 1],
    [40, 2],
  ] as const) {
    for (let done = 0; done < commands; done += 1) apply(1);
    await new Promise((resolve) => setTimeout(resolve));
    expect(snapshots).toHaveLength(count);
  }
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
  ])('as %s does, the node warns once and goes on', async (_, save) => {
    const { machine, apply, snapshots, errors } = fails(save);
    for (const by of [1, 1]) {
      apply(by);
      await new Promise((resolve) => setTimeout(resolve));
      expect(warnings).toHaveLength(1);
    }
    expect([machine.state, snapshots, errors]).toEqual([sums(2), [], []]);
  });

  it.each([
    ['a disk', new StoreError('failed', 'data', 'no space left')],
    ['fetch', new TypeError('fetch failed')],
  ])('as %s does, the node ends', async (_, error) => {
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

it('the default load takes a state that only looks like the name of a file', () => {
  const upload = { digest: 'a'.repeat(64), pieces: 1, bytes: 3 };
  const { machine, restore } = run({
    reducer: (state) => ({ state, result: null }),
    initialState: { digest: '', pieces: 0, bytes: 0 },
  });
  restore(upload);
  expect(machine.state).toBe(upload);
});

describe('an own load', () => {
  const initialState = { lots: OrderedMap<number, number>() };
  type Lots = typeof initialState;
  const reducer = ({ lots }: Lots, lot: number) => ({
    state: { lots: lots.set(lot, 0) },
    result: null,
  });
  const states = stateCodec(valueCodec<unknown>());
  const withFee = () =>
    run<Lots, unknown>({
      reducer,
      initialState,
      save: (state) => state,
      load: (saved) => ({ fee: 1, ...(saved as Lots) }),
    });
  const stored = () => {
    const { machine, apply, snapshots } = run({ reducer, initialState });
    apply(7);
    machine.takeSnapshot();
    return states.decode(states.encode(snapshots[0]));
  };

  it('gets the collections of a snapshot that the default save has made', () => {
    const { machine, restore } = withFee();
    restore(stored());
    expect(machine.state).toEqual({ fee: 1, lots: OrderedMap([[7, 0]]) });
  });

  it('gets the collections that its save has returned, from the bytes of 0.8', () => {
    const { machine, apply, restore, snapshots } = withFee();
    apply(7);
    machine.takeSnapshot();
    const bytes = states.encode(snapshots[0]);
    const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
    expect(hex).toBe('c100c191c40e960291a46c6f7473079207000000');
    restore(states.decode(bytes));
    expect(machine.state).toEqual({ fee: 1, lots: OrderedMap([[7, 0]]) });
  });

  it("gets a state with a user's key $sealedState", () => {
    const { machine, restore } = withFee();
    restore({ $sealedState: 1 });
    expect(machine.state).toEqual({ fee: 1, $sealedState: 1 });
  });

  it('gets no snapshot that another codec has changed', () => {
    const { machine, restore, errors } = withFee();
    restore(JSON.parse(JSON.stringify(stored())));
    expect([machine.state, String(errors)]).toEqual([
      initialState,
      expect.stringContaining('the same one'),
    ]);
  });

  it('gets plain data as it is, and its snapshots keep their bytes', () => {
    const load = vi.fn((pairs: [number, number][]) => ({ lots: OrderedMap(pairs) }));
    const { machine, apply, restore, snapshots } = run({
      reducer,
      initialState,
      save: ({ lots }) => [...lots],
      load,
    });
    apply(7);
    machine.takeSnapshot();
    restore(snapshots[0] ?? []);
    expect(load.mock.calls[0]?.[0]).toEqual(snapshots[0]);
    expect(states.encode(snapshots[0])).toEqual(valueCodec().encode([[7, 0]]));
  });
});
