/** Actions are plain data (law 3), so a node and its selectors work with copies of them. */
import type { MonoTypeOperatorFunction, Observable } from 'rxjs';
import {
  asapScheduler,
  BehaviorSubject,
  catchError,
  delay,
  distinctUntilChanged,
  filter,
  identity,
  lastValueFrom,
  map,
  mergeMap,
  NEVER,
  of,
  pipe,
  subscribeOn,
  takeUntil,
  tap,
} from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { storesInUse } from '../../../adapters/codec/for-state-machine.js';
import { latency, memoryNetwork, partition } from '../../../adapters/network/memory-network.js';
import { whileLeader } from '../../../adapters/node/recipes/while-leader.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { alphabet } from '../../../adapters/tools/index.js';
import type { Action, Input, RaftConfig } from '../../../lib/index.js';
import { loop, ofType, raft, selectStatus, shareNode } from '../../../lib/index.js';
import { adapterOf } from '../../../lib/loop.js';
import { marbles } from '../../marbles.js';
import type { Open } from './parts.js';
import { composable } from './parts.js';

const { stores } = await composable();

type Batch = readonly number[];
type Copying = <T>() => MonoTypeOperatorFunction<T>;
const copyings = {
  'no operator': () => identity,
  'a spread': () => map((each) => ({ ...each })),
  structuredClone: () => map((each) => structuredClone(each)),
} satisfies Record<string, Copying>;

const initialVoters = ['a', 'b', 'c'];
const times = { electionTimeoutMs: { minimum: 12, jitter: 12 }, heartbeatMs: 4 };
const reducer = (sum: number, by: number) => {
  if (by < 0) throw new RangeError('negative');
  return { state: sum + by, result: sum + by };
};

/** Node a leads from frame 16 on. `operator` follows each core. */
function cluster(operator: () => MonoTypeOperatorFunction<Action<Batch, number>>) {
  const cut$ = new BehaviorSubject('');
  const network = memoryNetwork<Batch, number>({
    link: (from, to) =>
      pipe(
        partition(cut$.pipe(map((cut) => cut === from || cut === to))),
        latency({ minimumMs: 1 }),
      ),
  });
  const start = (id: string, random: number) => {
    const machine = stateMachine({ reducer, initialState: 0 });
    const { recovered, storage } = memoryStore<Batch, number>();
    const core = raft({ id, initialVoters, ...recovered, limits: { trailingEntries: 0 } });
    const action$ = loop(pipe(core, operator()), {
      clock: clock({ ...times, random: () => random }),
      storage,
      network: network.node(id),
      stateMachine: machine.adapter,
    }).pipe(shareNode());
    return { machine, action$, running: action$.subscribe() };
  };
  return { a: start('a', 0), b: start('b', 0.5), c: start('c', 0.9), cut$ };
}

/** The only voter, on a store of any kind. */
async function alone(open: Open, copying: Copying, rules = { reducer }) {
  const store = await open();
  const machine = stateMachine({ ...rules, initialState: 0 });
  const core = raft<never, never>({ id: 'a', initialVoters: ['a'], ...store.recovered });
  const action$ = loop<never, never>(pipe(core, copying()), {
    clock: clock(times),
    storage: pipe(copying(), store.storage),
    network: () => NEVER,
    stateMachine: machine.adapter as never,
  });
  return { store, machine, action$ };
}

describe.each<[string, Copying]>(Object.entries(copyings))('behind %s', (_, copying) => {
  it(
    'selectStatus shows the lag of a follower, also to a late subscriber',
    marbles((m) => {
      const { a, cut$ } = cluster(copying);
      const lag$ = a.action$.pipe(
        selectStatus(),
        map(({ lastIndex, peers }) => `${lastIndex - (peers[1]?.matchIndex ?? 0)}`),
        distinctUntilChanged(),
      );
      m.cold('39ms c-------------h', { c: 'c', h: '' }).subscribe(cut$);
      m.cold('39ms ---p').subscribe(() => void a.machine.dispatch(1));
      m.expect(lag$, '39ms ^ 40ms !').toBeObservable('39ms 0--1-----------------0');
    }),
  );

  it(
    'whileLeader works during each leadership',
    marbles((m) => {
      const { a, b } = cluster(copying);
      const work = (action$: Observable<Action>) =>
        whileLeader(action$, ({ term }) => of(`${term}`));
      m.cold('30ms x').subscribe(() => void a.machine.transferLeadership('b'));
      m.expect(work(a.action$), '^ 50ms !').toBeObservable('18ms 1');
      m.expect(work(b.action$), '^ 50ms !').toBeObservable('35ms 2');
    }),
  );

  it(
    'whileLeader waits for a stateMachine that gets its actions late',
    marbles((m) => {
      const { recovered, storage } = memoryStore<Batch, number>();
      const { adapter } = stateMachine({ reducer, initialState: 0 });
      const action$ = loop(raft({ id: 'a', initialVoters: ['a'], ...recovered }), {
        clock: clock({ ...times, random: () => 0 }),
        storage,
        network: () => NEVER,
        stateMachine: pipe(copying(), delay(3), adapter),
      }).pipe(copying());
      const work$ = whileLeader(action$, () => of('w'));
      m.expect(work$, '^ 30ms !').toBeObservable('16ms w');
    }),
  );

  it(
    'the leader tries each command, and does not log one that fails',
    marbles((m) => {
      const { a, b } = cluster(copying);
      const outcome$ = m
        .cold('30ms x--y', { x: -1, y: 2 })
        .pipe(mergeMap((by) => a.machine.dispatch$(by).pipe(catchError(() => of('f')))));
      const logged$ = b.action$.pipe(
        ofType('apply'),
        mergeMap(({ entries }) => entries.commands?.flatMap((batch) => batch ?? []) ?? []),
      );
      m.expect(outcome$, '^ 50ms !').toBeObservable('32ms f--2', { f: 'f', 2: 2 });
      m.expect(logged$, '^ 50ms !').toBeObservable(' 36ms 2', { 2: 2 });
    }),
  );

  describe.each(['diskStore', 'indexedDbStore', 'memoryStore'] as const)('%s', (name) => {
    async function vote(open: Open, term: number, config?: Partial<RaftConfig<never, never>>) {
      const store = await open();
      const lastPosition = alphabet.at(0, 1);
      const message = { type: 'requestVoteCall', from: 'b', term, isTransfer: true, lastPosition };
      const core = raft({ id: 'a', initialVoters, ...(config ?? store.recovered) });
      const input$ = of({ type: 'received', message } as Input<never, never>);
      const written$ = input$.pipe(core, ofType('persist'), copying(), store.storage);
      await lastValueFrom(written$).finally(() => store.close());
    }

    it('refuses a core without `recovered`, or with that of another store', async () => {
      const [open, openOther] = [stores[name](), stores[name]()];
      for (const each of [open, openOther]) await vote(each, 1);
      const other = await openOther();
      await other.close();
      for (const config of [{}, other.recovered]) {
        await expect(vote(open, 2, config)).rejects.toMatchObject({ reason: 'foreign' });
      }
      await vote(open, 2);
    });

    it('lets stateMachine notice an edited reducer at a restart', async () => {
      const open = stores[name]();
      const first = await alone(open, copying);
      const running = whileLeader(first.action$, () => first.machine.dispatch$(2)).subscribe();
      onTestFinished(() => running.unsubscribe());
      await vi.waitUntil(() => first.machine.state > 0, 10_000);
      running.unsubscribe();
      await first.store.close();
      const edited = { reducer: (sum: number, by: number) => reducer(sum, 2 * by) };
      const { action$, store } = await alone(open, copying, edited);
      onTestFinished(() => store.close());
      await expect(lastValueFrom(action$)).rejects.toMatchObject({ name: 'ReplayDiffers' });
    });
  });
});

it.each(['diskStore', 'indexedDbStore', 'memoryStore'] as const)(
  'stateMachine notices an edited reducer if %s is subscribed after the core',
  async (name) => {
    const before = storesInUse.size;
    const open = stores[name]();
    const first = await alone(open, () => identity);
    const running = whileLeader(first.action$, () => first.machine.dispatch$(2)).subscribe();
    await vi.waitUntil(() => first.machine.state > 0, 10_000).finally(() => running.unsubscribe());
    await first.store.close();
    const late: Open = async () => {
      const store = await open();
      return { ...store, storage: pipe(store.storage, subscribeOn(asapScheduler)) };
    };
    const edited = { reducer: (sum: number, by: number) => reducer(sum, 2 * by) };
    const { action$, store, machine } = await alone(late, () => identity, edited);
    onTestFinished(() => store.close());
    const wrong$ = machine.state$.pipe(filter(Boolean));
    await expect(lastValueFrom(action$.pipe(takeUntil(wrong$)))).rejects.toMatchObject({
      name: 'ReplayDiffers',
    });
    expect(storesInUse.size).toBe(before);
  },
);

/** The paths of all functions, accessors, symbols and properties that are not enumerable. */
function hiddenIn(value: unknown, path: string): string[] {
  if (typeof value === 'function' || typeof value === 'symbol') return [path];
  if (typeof value !== 'object' || value === null) return [];
  return Reflect.ownKeys(value).flatMap((key) => {
    if (Array.isArray(value) && key === 'length') return [];
    const property = Reflect.getOwnPropertyDescriptor(value, key) ?? {};
    const isPlain = typeof key === 'string' && property.enumerable && 'value' in property;
    return isPlain ? hiddenIn(property.value, `${path}.${key}`) : `${path}.${String(key)}`;
  });
}

it('no action has a hidden property or a function', async () => {
  const actions: Action[] = [];
  const collecting = <T>() => tap<T>((action) => actions.push(action as Action));
  marbles((m) => {
    const { a, b, c, cut$ } = cluster(collecting);
    const ignored = { error: () => undefined };
    const steps = [
      () => cut$.next('c'),
      () => [a, b].forEach(({ machine }) => machine.dispatch$(1).subscribe(ignored)),
      () => [a, b].forEach(({ machine }) => machine.read$().subscribe(ignored)),
      () => a.machine.takeSnapshot(),
      () => cut$.next(''),
      () => void a.machine.transferLeadership('b'),
      () => [a, b, c].forEach(({ running }) => running.unsubscribe()),
    ];
    steps.forEach((step, at) => m.cold(`${30 * (at + 1)}ms x`).subscribe(step));
  })();
  of(alphabet.received(alphabet.vote('a', 1)))
    .pipe(raft({ id: 'a', ...memoryStore().recovered }), collecting())
    .subscribe();
  const open = stores.diskStore();
  for (const sum of [1, 2]) {
    const { store, machine, action$ } = await alone(open, () => identity);
    const work = () => machine.dispatch$(1);
    const running = whileLeader(action$.pipe(collecting()), work).subscribe();
    await vi.waitUntil(() => machine.state === sum, 10_000).finally(() => running.unsubscribe());
    await store.close();
  }
  expect(new Set(actions.map(({ type }) => type))).toEqual(new Set(Object.keys(adapterOf)));
  expect(new Set(actions.flatMap((action) => hiddenIn(action, action.type)))).toEqual(new Set());
  expect(structuredClone(actions)).toStrictEqual(actions);
});
