/** The data of a snapshot: what `save` and `load` do by default, and when they fail. */
import { List, OrderedMap, Range, Record as RecordOf } from 'immutable';
import { of, Subject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { stateCodec } from '../../adapters/codec/state-codec.js';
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

const unchanged = (state: Sums) => ({ state, result: null });

it('the snapshot of a reducer that copies is the state itself, so its constants stay the same', () => {
  const { machine, apply, restore, snapshots } = run({ reducer: copying, initialState: sums(0) });
  apply(1);
  machine.takeSnapshot();
  expect(snapshots[0]).toBe(machine.state);
  const received = sums(10);
  restore(received);
  expect(machine.state).toBe(received);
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

  it('is reported if it does so only once, and its snapshot is taken again', () => {
    const reducer = (state: Sums, by: number) =>
      (by === 0.5 ? inPlace : by === 0 ? unchanged : copying)(state, by);
    const { machine, apply, snapshots } = run({ reducer, initialState: sums(0) });
    for (let count = 0; count < 70; count += 1) apply(1);
    machine.takeSnapshot();
    for (const by of [0, 0, 0.5, 0.5]) apply(by);
    expect([warnings.length, snapshots.at(-1), machine.state]).toEqual([1, sums(70.5), sums(71)]);
  });

  it.each([
    [
      'the last of 3,000 rows',
      Array.from({ length: 3000 }, () => ({ n: 0 })),
      (rows: { n: number }[]) => ((rows.at(-1) as { n: number }).n += 1),
    ],
    ['a typed array', new Float64Array(3), (numbers: Float64Array) => numbers.fill(1)],
    ['an instance', new Error('e'), (error: Error) => Object.assign(error, { code: 1 })],
  ])('is reported if it changes %s', (_, part, change) => {
    const reducer = (state: { part: unknown }) => (
      change(state.part as never),
      { state, result: null }
    );
    run({ reducer, initialState: { part } }).apply(1);
    expect(warnings).toHaveLength(1);
  });

  describe('and changes one value of a snapshot once', () => {
    type Row = { n: number };
    const last = 39_999;
    const rows = () => Array.from({ length: last + 1 }, (): Row => ({ n: 0 }));
    const add = (row: Row | undefined) => ((row as Row).n += 1);
    const byKey = () => Object.fromEntries(rows().entries());

    /** Only the command 1 calls `change`. */
    function afterChange(part: unknown, change: (part: never) => unknown) {
      const reducer = (state: { part: unknown }, command: number) => {
        if (command === 1) change(state.part as never);
        return { state: { ...state }, result: null };
      };
      const node = run({ reducer, initialState: { part } });
      for (let count = 0; count < 70; count += 1) node.apply(0);
      node.machine.takeSnapshot();
      node.apply(1);
      return node;
    }

    it.each<[string, () => unknown, (part: never) => unknown]>([
      ['a long array', rows, (list: Row[]) => add(list[last])],
      ['a large object', byKey, (all: Record<number, Row>) => add(all[last])],
      [
        'a large Map',
        () => new Map(rows().entries()),
        (map: Map<0, Row>) => add(map.get(last as 0)),
      ],
      ['long bytes', () => new Uint8Array(last + 1), (bytes: Uint8Array) => (bytes[last] = 1)],
      ['a key', () => new Map([[0, 0]]), (map: Map<number, 0>) => map.set(1, 0).delete(0)],
      ['an immutable List', () => List(rows()), (list: List<Row>) => add(list.last())],
      [
        'an immutable Record',
        () => RecordOf({ row: { n: 0 }, endless: Range(0, Infinity) })(),
        (record: { row: Row }) => add(record.row),
      ],
    ])('in %s, is reported by the next snapshot, unlike its control', (_, part, change) => {
      afterChange(part(), () => undefined).machine.takeSnapshot();
      expect(warnings).toEqual([]);
      afterChange(part(), change).machine.takeSnapshot();
      expect(warnings).toEqual([expect.stringContaining('in place')]);
    });

    it.each([
      ['rows', () => [rows(), rows()]],
      ['keys', () => Object.fromEntries(Array<number>(250_001).fill(0).entries())],
      ['bytes', () => new Uint8Array(8_000_001)],
    ])('may go unnoticed among too many %s, which the first snapshot says', (_, part) => {
      afterChange(part(), () => undefined).machine.takeSnapshot();
      expect(warnings).toEqual([expect.stringContaining('over 250000 keys and values')]);
    });

    it('is also reported by the commands before the next snapshot', () => {
      const { apply, snapshots } = afterChange(rows(), (list: Row[]) => add(list[last]));
      for (let count = 0; count < 10_000; count += 1) apply(0);
      expect([warnings.length, snapshots.length]).toEqual([1, 2]);
    });
  });

  describe('among frequent snapshots of a large state', () => {
    /** Each command replaces `latest`, except that 1 changes it, and 2 changes the last row. */
    function frequent() {
      let reads = 0;
      const last = { n: 0 };
      const counted = new Proxy({}, { ownKeys: () => ((reads += 1), []) });
      const rows = [counted, ...Array.from({ length: 20_000 }, () => ({ n: 0 })), last];
      const initialState = { rows, latest: { n: 0 } };
      const reducer = (state: typeof initialState, command: number) => {
        if (command > 0) (command === 1 ? state.latest : last).n += 1;
        return { state: { ...state, latest: { n: 0 } }, result: null };
      };
      const node = run({ reducer, initialState, snapshotEvery: { entries: 1 } });
      for (let count = 0; count < 200; count += 1) node.apply(0);
      return { ...node, reads };
    }

    it('has a control, of which most snapshots do not read the parts that they share', () => {
      const { snapshots, reads } = frequent();
      expect([snapshots.length, warnings]).toEqual([200, []]);
      expect(reads).toBeLessThan(20);
    });

    it('has a control, whose snapshots also stop reading a part that it adds later', () => {
      let reads = 0;
      const added = new Proxy({}, { ownKeys: () => ((reads += 1), []) });
      const initialState = { rows: Array.from({ length: 20_000 }, () => ({ n: 0 })), added: {} };
      const reducer = (state: typeof initialState, count: number) => ({
        state: count === 200 ? { ...state, added } : state,
        result: null,
      });
      const { apply } = run({ reducer, initialState, snapshotEvery: { entries: 1 } });
      for (let count = 0; count < 3000; count += 1) apply(count);
      const earlier = reads;
      for (let count = 0; count < 200; count += 1) apply(0);
      expect(earlier).toBeGreaterThan(0);
      expect(reads - earlier).toBeLessThan(20);
    });

    it('is reported by the next snapshot if it changes a new part', () => {
      frequent().apply(1);
      expect(warnings).toHaveLength(1);
    });

    it('is reported by later commands if it changes a shared part', () => {
      const { apply } = frequent();
      apply(2);
      for (let count = 0; count < 3000 && warnings.length === 0; count += 1) apply(0);
      expect(warnings).toHaveLength(1);
    });
  });

  it('does not change the log through a command that it has kept', () => {
    type Post = { likes: number };
    const machine = stateMachine({
      reducer: (_: Post, post: Post) => ((post.likes += 1), { state: post, result: null }),
      initialState: { likes: 0 },
    });
    const command = [{ likes: 0 }];
    const entries = entriesOf(machine.appliedPosition, [{ type: 'command', command }]);
    of({ type: 'apply', entries } as const)
      .pipe(machine.adapter)
      .subscribe();
    expect([machine.state, command]).toEqual([{ likes: 1 }, [{ likes: 0 }]]);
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

describe('with its own save and load, a reducer that works in place', () => {
  const shallow = (state: Sums) => ({ ...state });
  const deep = (state: Sums) => structuredClone(state);

  it.each([
    ['is reported if save shares objects', shallow, deep, 1],
    ['is reported if an async save does', async (state: Sums) => shallow(state), deep, 1],
    ['is reported if load does', deep, shallow, 1],
    ['is not reported if both copy', deep, deep, 0],
  ])('%s', async (_, save, load, count) => {
    const node = run<Sums>({ reducer: inPlace, initialState: sums(0), save, load });
    node.apply(1);
    node.machine.takeSnapshot();
    await expect.poll(() => node.snapshots).toHaveLength(1);
    node.apply(1);
    node.restore(sums(10));
    node.apply(1);
    expect(warnings).toEqual(Array(count).fill(expect.stringContaining('deep copies')));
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

it('a change within an instance, as of its cache, starts no copying, but a later one does', () => {
  const initialState = { cache: Object.assign(new Error('e'), { hits: [0] }), list: [0] };
  const reducer = (state: typeof initialState, command: number) => {
    (command === 0 ? state.cache.hits : state.list).push(command);
    return { state, result: null };
  };
  const { machine, apply, snapshots } = run({ reducer, initialState });
  apply(0);
  machine.takeSnapshot();
  apply(1);
  expect(snapshots.map((each) => each === initialState)).toEqual([true, false]);
});

it('a plain snapshot of a class without methods is not reported', () => {
  class Fields {
    sum = 0;
  }
  const reducer = (state: Fields) => ({ state, result: null });
  run({ reducer, initialState: new Fields() }).restore(structuredClone(new Fields()));
  expect(warnings).toEqual([]);
});

it('the copy of a state keeps cycles, holes, prototypes, instances and frozen constants', () => {
  const [constant, instance] = [Object.freeze({ name: 'idle' }), new URL('https://example.org')];
  const changing = {
    bytes: 'Buffer' in globalThis ? Buffer.from([1]) : Uint8Array.of(1),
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
    expect(load.mock.calls[0]?.[0]).toBe(snapshots[0]);
    expect(states.encode(snapshots[0])).toEqual(valueCodec().encode([[7, 0]]));
  });
});
