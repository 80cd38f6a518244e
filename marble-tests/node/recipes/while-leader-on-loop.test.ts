/** Work on the leader of three loops, in virtual time. The node a asks for votes first. */
import type { Observable } from 'rxjs';
import {
  delay,
  filter,
  ignoreElements,
  map,
  NEVER,
  of,
  pipe,
  share,
  startWith,
  mergeMap,
  switchMap,
  takeUntil,
  timer,
} from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import { whileLeader } from '../../../adapters/node/recipes/while-leader.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import type { Action, Adapters, Input, RaftConfig } from '../../../lib/index.js';
import { clusterOf, loop, ofType, raft, selectRole, shareNode } from '../../../lib/index.js';
import { marbles } from '../../marbles.js';
import type { Batch } from './loops.js';
import { loops, timing } from './loops.js';

const sums = {
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
  initialState: 0,
};
const termOf = ({ term }: { readonly term: number }): Observable<string> => of(`${term}`);

/** The only voter, with an unshared loop. It leads from frame 4 on. */
function alone(
  config: Partial<RaftConfig<Batch<number>, number>> = {},
  adapters: Partial<Adapters<Batch<number>, number>> = {},
  stop$: Observable<unknown> = NEVER,
): Observable<Action> {
  const { recovered, storage } = memoryStore<Batch<number>, number>();
  const core = raft({ id: 'a', initialVoters: ['a'], ...recovered, ...config });
  return loop(pipe(takeUntil<Input<Batch<number>, number>>(stop$), core), {
    clock: clock({ ...timing, random: () => 0 }),
    storage,
    network: memoryNetwork<Batch<number>, number>().node('a'),
    stateMachine: stateMachine(sums).adapter,
    ...adapters,
  });
}

it(
  'runs during each leadership, also after a re-election',
  marbles((m) => {
    const { node } = loops(sums);
    const handOver = (from: string, to: string) => () =>
      void node(from).machine.transferLeadership(to);
    m.cold('---------x').subscribe(handOver('a', 'b'));
    m.cold('---------------x').subscribe(handOver('b', 'a'));
    const work = (id: string) =>
      whileLeader(node(id).action$, ({ term }) => timer(0, 2).pipe(map(() => `${term}`)));
    m.expect(work('a'), '^-------------------!').toBeObservable('----1-1-1------3-3-3');
    m.expect(work('b'), '^-------------------!').toBeObservable('---------2-2-2------');
    m.expect(work('c'), '^-------------------!').toBeObservable('');
  }),
);

it(
  'starts when the new leader has applied all commands of the old one',
  marbles((m) => {
    // The followers do not learn of the commit, and get one entry with each `apply`.
    const { node, cut$ } = loops(sums, {
      announceCommits: false,
      limits: { entriesPerMessage: 1 },
    });
    m.cold('---------(23)', { 2: 2, 3: 3 })
      .pipe(mergeMap(node('a').machine.dispatch$))
      .subscribe();
    m.cold('---------c', { c: ['a'] }).subscribe(cut$);
    const b = node('b');
    const elected$ = b.action$.pipe(
      selectRole(),
      switchMap((role) => (role === 'leader' ? of(`${b.machine.state}`) : NEVER)),
    );
    const sum$ = whileLeader(b.action$, () => of(`${b.machine.state}`));
    m.expect(elected$, '^ 30ms !').toBeObservable('17ms 2');
    m.expect(sum$, '^ 30ms !').toBeObservable('17ms 5');
  }),
);

it.each([
  ['stateMachine', {}],
  ['a state machine of its own', { stateMachine: ignoreElements() }],
])('starts at once for a late subscriber, with %s', (_, adapters) =>
  marbles((m) => {
    const action$ = alone({}, adapters).pipe(shareNode());
    m.expect(whileLeader(action$, termOf), '^ 20ms !').toBeObservable('4ms 1');
    m.expect(whileLeader(action$, termOf), '9ms ^ 9ms !').toBeObservable('9ms 1');
  })(),
);

it.each([
  ['stateMachine', () => stateMachine(sums).adapter],
  ['a state machine of its own', () => ignoreElements()],
])('waits for the disk of a new leader, with %s', (_, adapter) =>
  marbles((m) => {
    const storage = pipe(memoryStore<Batch<number>, number>().storage, delay(1));
    const action$ = alone({}, { storage, stateMachine: adapter() }).pipe(shareNode());
    m.expect(action$.pipe(selectRole()), '^ 20ms !').toBeObservable('f---cl', {
      f: 'follower',
      c: 'candidate',
      l: 'leader',
    });
    m.expect(whileLeader(action$, termOf), '^ 20ms !').toBeObservable('------1');
  })(),
);

it('waits for a state machine that still loads its snapshot', async () => {
  const disk = new MemoryDisk<Batch<number>, number>();
  const snapshot = { position: { term: 1, index: 9 }, config: clusterOf(['a']), data: 42 };
  const hardState = { currentTerm: 1, votedFor: 'a' };
  disk.write({ type: 'persist', sequence: 1, hardState, entries: null, snapshot });
  const { recovered, storage } = memoryStore(disk);
  let finish = (): void => undefined;
  const load = (sum: number) => new Promise<number>((resolve) => (finish = () => resolve(sum)));
  const machine = stateMachine({ ...sums, save: (sum: number) => sum, load });
  const action$ = alone(recovered, { storage, stateMachine: machine.adapter }).pipe(shareNode());
  const seen: unknown[] = [];
  const running = action$.pipe(ofType('apply')).subscribe(({ type }) => seen.push(type));
  running.add(whileLeader(action$, () => of(machine.state)).subscribe((sum) => seen.push(sum)));
  onTestFinished(() => running.unsubscribe());
  await vi.waitUntil(() => seen.length > 0, 10_000);
  finish();
  await vi.waitUntil(() => seen.length > 1, 10_000);
  expect(seen).toEqual(['apply', 42]);
});

it(
  'never runs on a node of priority 0, even if that has to lead',
  marbles((m) => {
    const action$ = alone({ priority: 0 }).pipe(shareNode());
    const role$ = action$.pipe(selectRole());
    m.expect(role$, '30ms ^ 9ms !').toBeObservable('30ms l', { l: 'leader' });
    m.expect(whileLeader(action$, termOf), '^ 40ms !').toBeObservable('');
  }),
);

it('starts an unshared loop once, and cancels the work when the loop ends', () => {
  const signals: AbortSignal[] = [];
  marbles((m) => {
    const work$ = whileLeader(alone({}, {}, m.cold('9ms s')), ({ signal }) => {
      signals.push(signal);
      return NEVER.pipe(startWith('w'));
    });
    m.expect(work$).toBeObservable('----w----|');
  })();
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
});

it.each([
  ['share()', share<Action>(), 5],
  [
    'an operator that leaves out statusChanged',
    pipe(
      shareNode(),
      filter(({ type }: Action) => type !== 'statusChanged'),
    ),
    0,
  ],
])('fails with the remedy behind %s', (_, operator, subscribeAtMs) => {
  const errors: unknown[] = [];
  marbles((m) => {
    const action$ = alone().pipe(operator);
    m.expect(action$.pipe(ignoreElements()), '^ 20ms !').toBeObservable('');
    timer(subscribeAtMs)
      .pipe(switchMap(() => whileLeader(action$, termOf)))
      .subscribe({ error: (error: unknown) => errors.push(error) });
  })();
  expect(String(errors)).toMatch(/^TypeError: whileLeader needs .* shareNode\(\)/);
});
