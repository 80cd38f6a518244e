/** Operators around an adapter change nothing that its node does at a restart or for a follower. */
import type { MonoTypeOperatorFunction, Observable, OperatorFunction } from 'rxjs';
import {
  count,
  defer,
  filter,
  from,
  identity,
  lastValueFrom,
  map,
  merge,
  noop,
  of,
  pipe,
  Subject,
  takeUntil,
  tap,
} from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { byteCodec } from '../../../adapters/codec/values.js';
import {
  channelNetwork,
  subjectChannel,
} from '../../../adapters/network/channel/channel-network.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { alphabet } from '../../../adapters/tools/index.js';
import type { Input, RaftConfig } from '../../../lib/index.js';
import { clusterOf, entriesOf, lastIndex, loop, ofType, origin, raft } from '../../../lib/index.js';
import { VirtualRelay } from '../../network/virtual-relay.js';
import type { Open } from './parts.js';
import { composable } from './parts.js';

const { stores } = await composable();
const { at, call, received } = alphabet;

type Around = <A, B>(adapter: OperatorFunction<A, B>) => OperatorFunction<A, B>;
const between =
  (operator: <T>() => MonoTypeOperatorFunction<T>): Around =>
  (adapter) =>
    pipe(operator(), adapter, operator());
const arounds = {
  nothing: identity as Around,
  'a tap': between(() => tap(noop)),
  'a copying map': between(() => map((each) => ({ ...each }))),
  'a cloning map': between(() => map((each) => structuredClone(each))),
  'a defer': ((adapter) => (action$) => defer(() => adapter(action$))) as Around,
};

const initialVoters = ['a', 'b', 'c'];
const config = clusterOf(initialVoters);
const counter = {
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
  initialState: 0,
};

/** The log of the leader b: the voters, its term, and two commands. */
const log = entriesOf<readonly number[]>(origin, [
  { type: 'config', config },
  { type: 'term', term: 1 },
  { type: 'command', command: [40] },
  { type: 'command', command: [2] },
]);
const append = (entries: typeof log, commitIndex: number) =>
  received(call('b', 1, { entries: entries as never, commit: commitIndex })) as Input<never, never>;

/** Runs the follower a until it has handled these inputs. Returns its sum. */
async function follow(
  open: Open,
  around: Around,
  inputs: Input<never, never>[],
  options?: Partial<RaftConfig<never, never>>,
) {
  const store = await open();
  const machine = stateMachine(counter);
  const core = raft({ id: 'a', ...(options ?? store.recovered) });
  const input$ = new Subject<Input<never, never>>();
  // The test gives the inputs of the adapters, so the core gets only that of the loop itself.
  const scripted = (own$: Observable<Input<never, never>>) =>
    merge(
      own$.pipe(
        filter(({ type }) => type === 'notesRequested'),
        takeUntil(input$.pipe(count())),
      ),
      input$,
    ).pipe(core);
  const ended = lastValueFrom(
    loop<never, never>(scripted, {
      clock: () => of(),
      network: () => of(),
      storage: around(store.storage),
      stateMachine: machine.adapter as never,
    }),
  );
  inputs.forEach((input) => input$.next(input));
  input$.complete();
  await ended.finally(() => store.close());
  return machine.state;
}

async function contentOf(open: Open) {
  const store = await open();
  await store.close();
  return { ...store.recovered, generation: 0 };
}

describe.each(Object.entries(arounds))('with %s around it', (_, around) => {
  it.each([
    ['diskStore', 42],
    ['indexedDbStore', 42],
    ['memoryStore', 0],
  ] as const)(
    '%s restarts without a leader at %i, also after a run without a write',
    async (name, sum) => {
      const open = stores[name]();
      await follow(open, around, [append(log, 0)]);
      expect(await follow(open, around, [append(entriesOf(at(1, 4), []), 4)])).toBe(42);
      expect(await follow(open, around, [])).toBe(sum);
    },
  );

  describe.each(['diskStore', 'indexedDbStore', 'memoryStore'] as const)('%s', (name) => {
    const shorter = entriesOf<readonly number[]>(origin, [
      { type: 'config', config },
      { type: 'term', term: 1 },
    ]);
    const snapshot = { position: at(1, 3), config, data: 40 as never };
    const inputs = {
      'founds its cluster again': [{ initialVoters }, []],
      'gets the log again': [{}, [append(shorter, 0)]],
      'gets a snapshot': [{}, [{ type: 'snapshotReceived', from: 'b', term: 1, snapshot }]],
    } satisfies Record<string, [Partial<RaftConfig>, Input<never, never>[]]>;

    it.each(Object.entries(inputs))(
      'keeps its log if a node without `recovered` %s',
      async (_, [options, list]) => {
        const open = stores[name]();
        await follow(open, around, [append(log, 0)]);
        const content = await contentOf(open);
        await expect(follow(open, around, list, options)).rejects.toMatchObject({
          reason: 'foreign',
        });
        expect(await contentOf(open)).toEqual(content);

        await follow(open, around, list);
        expect(
          lastIndex((await contentOf(open)).entries as typeof log),
          'the control has `recovered`',
        ).toBe(4);
      },
    );
  });
});

describe('a follower of customReplica on a channelNetwork', () => {
  async function follower(around: Around, { hasStreams = false } = {}) {
    const relay = new VirtualRelay();
    const { time: scheduler, settle } = relay;
    const codecs = { commands: byteCodec, snapshots: byteCodec };
    const nodes = initialVoters.map((id) => {
      const channels = subjectChannel(relay.subject(id), { scheduler });
      const network = channelNetwork({ cluster: 'c', id, channels, scheduler, ...codecs });
      const node = customReplica({
        ...counter,
        id,
        initialVoters,
        scheduler,
        store: memoryStore(),
        clock: clock({ scheduler }),
        network: id === 'b' ? around(network) : network,
        streams: hasStreams ? network.streams : undefined,
        priority: id === 'a' ? 1 : 'never',
      });
      onTestFinished(() => settle(node.stop()));
      return node;
    });
    const [a, b] = nodes as [(typeof nodes)[0], (typeof nodes)[0]];
    await relay.pass(5000);
    return {
      leader: a,
      add: () => settle(b.dispatch(1).catch((error: unknown) => (error as Error).name)),
    };
  }

  it.each([
    ['nothing', 1, {}],
    ['a tap', 1, { hasStreams: true }],
    ['a defer', 1, { hasStreams: true }],
    ['a copying map', 1, { hasStreams: true }],
  ] as const)(
    'with %s around it gets %s for a command, with %o',
    async (name, outcome, options) => {
      const { add } = await follower(arounds[name], options);
      expect(await add()).toBe(outcome);
    },
  );

  it('without `streams`, sends no command around a filter that has just cut it off', async () => {
    let isCut = false;
    const { leader, add } = await follower(between(() => filter(() => !isCut)));
    isCut = true;
    expect([await add(), leader.state]).toEqual(['NotLeader', 0]);
  });

  it('refuses other `streams` than those of a network', () => {
    const network = memoryNetwork<Uint8Array, Uint8Array>().node('a');
    const options = { ...counter, id: 'a', initialVoters, network, streams: network as never };
    expect(() => customReplica({ ...options, store: memoryStore() })).toThrow('network.streams');
  });
});

it('a store refuses a copied write that lowers its term', async () => {
  const open = stores.memoryStore();
  const vote = async (currentTerm: number) => {
    const write = {
      type: 'persist',
      sequence: 1,
      hardState: { currentTerm, votedFor: null },
      entries: null,
      snapshot: null,
    } as const;
    return lastValueFrom(of(write).pipe((await open()).storage));
  };
  await vote(2);
  await expect(vote(1)).rejects.toMatchObject({ reason: 'foreign' });
  await expect(vote(2)).resolves.toEqual({ type: 'persisted', sequence: 1 });
});

it('a store takes a copied log again that is as long as its own, as from a tool', async () => {
  const open = stores.memoryStore();
  const hardState = { currentTerm: 1, votedFor: null };
  const write = {
    type: 'persist',
    sequence: 1,
    hardState,
    entries: log as never,
    snapshot: null,
  } as const;
  for (let run = 0; run < 2; run += 1) await lastValueFrom(of(write).pipe((await open()).storage));
  expect((await contentOf(open)).entries).toEqual(log);
});

it('a store notes no commit of a node that has its `recovered`, but another storage', async () => {
  const open = stores.diskStore();
  await follow(open, arounds.nothing, [append(log, 0)]);
  const elsewhere: Around = () => () => of();
  expect(await follow(open, elsewhere, [append(entriesOf(at(1, 4), []), 4)])).toBe(42);
  expect((await contentOf(open)).commitIndex).toBe(0);
});

it('a node without `loop` notes no commit, so a restart emits no log to its first subscriber alone', async () => {
  const open = stores.diskStore();
  await follow(open, arounds.nothing, [append(log, 0)]);
  const { recovered, storage } = await open();
  const action$ = of(append(entriesOf(at(1, 4), []), 4)).pipe(raft({ id: 'a', ...recovered }));
  const write$ = new Subject<never>();
  const closed = lastValueFrom(write$.pipe(storage), { defaultValue: null });
  expect(await lastValueFrom(action$.pipe(ofType('apply')))).toMatchObject({ entries: log });
  write$.complete();
  await closed;
  expect((await contentOf(open)).commitIndex).toBe(0);
});

it('the link to the store is no field that a diagram compares', async () => {
  const open = stores.diskStore();
  await follow(open, arounds.nothing, [append(log, 4)]);
  const { entries, ...rest } = await contentOf(open);
  const applied = await lastValueFrom(
    from([]).pipe(raft({ id: 'a', ...rest, entries, commitIndex: 4 }), ofType('apply')),
  );
  expect([entries, applied]).toStrictEqual([log, { type: 'apply', entries: log }]);
});
