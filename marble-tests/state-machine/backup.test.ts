/** The state of a running node as a backup: encoded by `stateCodec`, and given to `seedStore`. */
import { Map as UnorderedMap, OrderedMap } from 'immutable';
import { filter, firstValueFrom, ReplaySubject } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { stateCodec, valueCodec } from '../../adapters/codec/index.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import type { StateMachineOptions } from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { seedStore } from '../../adapters/storage/index.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import type { Action, LogPosition } from '../../lib/index.js';
import { loop, ofType, raft, selectRole } from '../../lib/index.js';

type Lots = OrderedMap<string, number>;
type Options<State> = StateMachineOptions<State, string, null, unknown, unknown>;

const states = stateCodec(valueCodec());
const lots: Options<Lots> = {
  initialState: OrderedMap(),
  reducer: (state, lot) => ({ state: state.set(lot, 0), result: null }),
};
const fast = { electionTimeoutMs: { minimum: 20, jitter: 20 }, heartbeatMs: 5 };

async function lead<State>(options: Options<State>, disk = new MemoryDisk(), id = 'a') {
  const machine = stateMachine(options);
  const { recovered, storage } = memoryStore(disk);
  const adapters = { clock: clock(fast), storage, network: memoryNetwork().node(id) };
  const core = raft({ id, initialVoters: [id], ...recovered });
  const action$ = new ReplaySubject<Action>(1000);
  const running = loop(core, { ...adapters, stateMachine: machine.adapter }).subscribe(action$);
  onTestFinished(() => running.unsubscribe());
  await firstValueFrom(
    action$.pipe(
      selectRole(),
      filter((role) => role === 'leader'),
    ),
  );
  return { machine, action$ };
}

async function restored<State>(options: Options<State>, position: LogPosition, bytes: Uint8Array) {
  const disk = new MemoryDisk();
  await seedStore(memoryStore(disk), { position, data: states.decode(bytes) }, ['z']);
  return (await lead(options, disk, 'z')).machine;
}

type Machine = Awaited<ReturnType<typeof lead<Lots>>>['machine'];

it.each<[string, (machine: Machine) => unknown]>([
  ['state', (machine) => machine.state],
  ['read()', (machine) => machine.read()],
  ['state$', (machine) => firstValueFrom(machine.state$)],
  [
    'a marker',
    async ({ applied$ }) => Reflect.get(await firstValueFrom(applied$), 'state') as unknown,
  ],
])('%s with an OrderedMap is restored, also after later commands', async (_, stateOf) => {
  const { machine } = await lead(lots);
  await machine.dispatch('vase');
  const [state, position] = [await stateOf(machine), machine.appliedPosition];
  await machine.dispatch('lamp');
  const copy = await restored(lots, position, states.encode(state));
  await copy.dispatch('rug');
  expect([...(await copy.read()).keys()]).toEqual(['vase', 'rug']);
  expect(copy.appliedPosition).toEqual({
    term: 2 ** 26 + 1,
    index: position.index + 2,
  });
});

it('the initial state is restored before the node runs', async () => {
  const { state, appliedPosition } = stateMachine({ ...lots, initialState: OrderedMap({ a: 1 }) });
  const copy = await restored(lots, appliedPosition, states.encode(state));
  expect((await copy.read()).toObject()).toEqual({ a: 1 });
});

it('a state that has no collection of immutable now is decoded at once', async () => {
  const { machine } = await lead<unknown>({
    initialState: OrderedMap(),
    reducer: (_, lot) => ({ state: new Set([lot]), result: null }),
  });
  await machine.dispatch('vase');
  expect(states.decode(states.encode(machine.state))).toEqual(new Set(['vase']));
});

it.each<[string, unknown, unknown, string]>([
  ['initialState has no collection', null, OrderedMap({ a: 1 }), 'put one into initialState too'],
  ['a collection has no order', OrderedMap(), [OrderedMap(), UnorderedMap()], 'use an OrderedMap'],
])('a state is refused if %s', async (_, initialState, state, advice) => {
  const { machine } = await lead({ initialState, reducer: () => ({ state, result: null }) });
  await machine.dispatch('vase');
  expect(() => states.encode(machine.state)).toThrow(advice);
});

it('an object around the state is refused, with advice', () => {
  const { state, appliedPosition } = stateMachine(lots);
  expect(() => states.encode({ appliedPosition, state })).toThrow('not a copy or an object around');
});

it("with a save of the program's own, the error names a way that works", async () => {
  const options: Options<Lots> = {
    ...lots,
    save: (state) => ({ saved: state }),
    load: (data) => (data as { saved: Lots }).saved,
  };
  const { machine, action$ } = await lead(options);
  await machine.dispatch('vase');
  expect(() => states.encode(machine.state)).toThrow('the snapshot.data of a persist action');
  machine.takeSnapshot();
  const { snapshot } = await firstValueFrom(
    action$.pipe(
      ofType('persist'),
      filter((action) => action.snapshot !== null),
    ),
  );
  const copy = await restored(
    options,
    snapshot?.position as LogPosition,
    states.encode(snapshot?.data),
  );
  expect((await copy.read()).toObject()).toEqual({ vase: 0 });
});

it('a node that is added later with an empty store gets the state', async () => {
  const { machine: old } = await lead(lots);
  await old.dispatch('vase');
  const disk = new MemoryDisk();
  await seedStore(memoryStore(disk), { position: old.appliedPosition, data: old.state }, ['a']);
  const network = memoryNetwork();
  const [a, b] = [disk, new MemoryDisk()].map((each, at) => {
    const [id, machine] = [at === 0 ? 'a' : 'b', stateMachine(lots)];
    const { recovered, storage } = memoryStore(each);
    const core = raft({ id, ...recovered });
    const adapters = { clock: clock(fast), storage, network: network.node(id) };
    const running = loop(core, { ...adapters, stateMachine: machine.adapter }).subscribe();
    onTestFinished(() => running.unsubscribe());
    return machine;
  });
  await expect.poll(() => a?.read()).toBeDefined();
  await a?.changeConfig({ voters: ['a'], newVoters: [], nonVoters: ['b'] });
  await expect.poll(() => b?.state.toObject()).toEqual({ vase: 0 });
});

it('a state machine does not search initialState for collections before it needs them', () => {
  let reads = 0;
  const initialState = {
    get lots() {
      return (reads += 1);
    },
  };
  stateMachine({ initialState, reducer: (state) => ({ state, result: null }) });
  // Freezing reads it once.
  expect(reads).toBe(1);
});
