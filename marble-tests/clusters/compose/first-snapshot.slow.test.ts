/** Whatever the state and the reducer, the first snapshot neither ends a cluster nor splits it. */
import { List, OrderedMap } from 'immutable';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { saveAndLoad } from '../../../adapters/storage/index.js';
import type { AnyStore } from './parts.js';
import { composable } from './parts.js';
import type { Program } from './trio.js';
import { range, Trio } from './trio.js';

const { stores, networks } = await composable();

let warnings: string[] = [];
beforeEach(() => {
  warnings = [];
  vi.spyOn(console, 'warn').mockImplementation((text: string) => warnings.push(text));
});
afterEach(() => vi.restoreAllMocks());

type Wiring = readonly [keyof typeof stores, keyof typeof networks, 'files'?];
const inMemory: Wiring = ['memoryStore', 'memoryNetwork'];
const onDisk: Wiring = ['diskStore', 'rxjs/webSocket'];
const inPages: Wiring = ['indexedDbStore', 'broadcastChannel'];
const inFiles: Wiring = ['diskStore without a codec', 'websocketNetwork', 'files'];
const ofGuide: Wiring = ["the guide's store", "the guide's network"];
const named = (wiring: Wiring): [string, Wiring] => [`${wiring[0]} on ${wiring[1]}`, wiring];

/** Two nodes take 12 commands and restart. A late node joins, and all take 2 more. */
async function run<State>(
  [store, network, files]: Wiring,
  program: () => ReturnType<Program<State>>,
) {
  const options = ({ snapshots }: AnyStore) => ({
    ...program(),
    ...(files && saveAndLoad<State, never>(snapshots as never)),
  });
  const trio = new Trio('loop', () => stores[store](), await networks[network](), options);
  await trio.found('c');
  // On a slow machine, the founders say that they wait for each other.
  warnings = warnings.filter((text) => !text.includes('begins when all its voters run'));
  await trio.dispatch(range(0, 12));
  await trio.stop('a', 'b');
  await trio.start('a', 'b');
  await trio.dispatch([12]);
  await trio.start('c');
  await trio.dispatch([13]);
  return trio;
}

const all = range(0, 14);
const pure =
  <State>(initialState: State, next: (state: State, command: number) => State) =>
  () => ({
    initialState,
    reducer: (state: State, command: number) => ({ state: next(state, command), result: null }),
  });
const nested = (depth: number, value: unknown): unknown =>
  depth === 0 ? value : [nested(depth - 1, value)];

describe.each([inMemory, onDisk, inPages, inFiles, ofGuide].map(named))('%s', (_, wiring) => {
  it('a state with Maps, dates, bigints and 100 levels works, without a warning', async () => {
    const rest = { at: new Date(5), big: 2n ** 70n, deep: nested(100, 1) };
    const program = pure({ byKey: null as Map<number, unknown> | null }, ({ byKey }, key) => ({
      byKey: new Map(byKey).set(key, rest),
    }));
    const trio = await run(wiring, program);
    const state = { byKey: new Map(all.map((key) => [key, rest])) };
    await expect.poll(() => trio.states()).toEqual([state, state, state]);
    expect([trio.installed.has('c'), warnings]).toEqual([true, []]);
  });

  it('a state of immutable collections works, without a warning', async () => {
    const trio = await run(
      wiring,
      pure(OrderedMap<number, List<number>>(), (map, key) => map.set(key, List([key]))),
    );
    const entries = all.map((key) => [key, [key]]);
    const read = () => trio.states().map((map) => map.map((list) => list.toArray()).toArray());
    await expect.poll(read).toEqual([entries, entries, entries]);
    expect([trio.installed.has('c'), warnings]).toEqual([true, []]);
  });
});

describe.each([inMemory, onDisk, inPages, ofGuide].map(named))('%s', (_, wiring) => {
  it('a reducer that works in place gives equal states with its own save and load', async () => {
    const trio = await run(wiring, () => ({
      initialState: { log: [] as number[] },
      reducer: (state, command) => (state.log.push(command), { state, result: null }),
      save: (state) => state as never,
      load: (state) => state,
    }));
    await expect.poll(() => trio.states().map(({ log }) => log.at(-1))).toEqual([13, 13, 13]);
    const [first] = trio.states();
    expect(trio.states()).toEqual([first, first, first]);
    expect(first?.log).toEqual(first?.log.toSorted((a, b) => a - b));
    expect(trio.installed).toContain('c');
    expect(warnings).toEqual([]);
  });
});

class Seen {
  constructor(readonly commands: ReadonlySet<number> = new Set()) {}

  with(command: number): Seen {
    return new Seen(new Set([...this.commands, command]));
  }
}
const ofClass = pure({ seen: new Seen() }, ({ seen }, command) => ({ seen: seen.with(command) }));

it.each([onDisk, inPages, inFiles, ofGuide].map(named))(
  "a state that %s can't save keeps the log, so all nodes start and catch up",
  async (_, wiring) => {
    const trio = await run(wiring, ofClass);
    const state = { seen: new Seen(new Set(all)) };
    await expect.poll(() => trio.states()).toStrictEqual([state, state, state]);
    expect(trio.installed.size).toBe(0);
    expect(warnings).toContainEqual(
      expect.stringMatching(/can't be saved in a snapshot .*not a plain object/),
    );
  },
);

it.each(['broadcastChannel', 'websocketNetwork', "the guide's network"] as const)(
  "a state that %s can't send ends no leader, and is reported",
  async (network) => {
    const trio = await run(['memoryStore', network], ofClass);
    await expect
      .poll(() => warnings)
      .toContainEqual(expect.stringContaining("can't send its snapshot"));
    await trio.dispatch([14]);
    expect(trio.errors).toEqual([]);
  },
);

it('a state with classes reaches a late node whole over memoryNetwork', async () => {
  const trio = await run(inMemory, ofClass);
  const state = { seen: new Seen(new Set(all)) };
  await expect.poll(() => trio.states()).toStrictEqual([state, state, state]);
  expect([trio.installed.has('c'), warnings]).toEqual([true, []]);
});

it('files on a network that sends only their names end the late node with the remedy', async () => {
  const trio = new Trio(
    'loop',
    () => stores.diskStore(),
    await networks.memoryNetwork(),
    ({ snapshots }) => ({
      ...pure(0, (sum, by) => sum + by)(),
      ...saveAndLoad<number, never>(snapshots as never),
    }),
  );
  await trio.found('c');
  await trio.dispatch(range(0, 12));
  await trio.stop('a', 'b');
  await trio.start('a', 'b', 'c');
  await expect.poll(() => String(trio.errors[0])).toContain('give diskStore the option snapshots');
});

it('a cluster changes from the codec to saveAndLoad on its folders', async () => {
  let hasFiles = false;
  const trio = new Trio(
    'loop',
    () => stores.diskStore(),
    await networks.websocketNetwork(),
    ({ snapshots }) => ({
      ...pure(new Set<number>(), (seen, command) => new Set([...seen, command]))(),
      ...(hasFiles && saveAndLoad<Set<number>, never>(snapshots as never)),
    }),
  );
  for (const commands of [range(0, 7), range(7, 14)]) {
    await (hasFiles ? trio.start('a', 'b') : trio.found('c'));
    await trio.dispatch(commands);
    await trio.stop('a', 'b');
    hasFiles = true;
  }
  await trio.start('a', 'b', 'c');
  await expect.poll(() => trio.states()).toEqual([new Set(all), new Set(all), new Set(all)]);
  expect(trio.installed).toContain('c');
});
