/** A program may route the actions without `loop`, but `stateMachine` must get `logReported`. */
import type { Observable } from 'rxjs';
import {
  asyncScheduler,
  filter,
  ignoreElements,
  merge,
  mergeMap,
  NEVER,
  of,
  pipe,
  skipWhile,
  Subject,
  subscribeOn,
  tap,
} from 'rxjs';
import { expect, it } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import type { Action, Input } from '../../../lib/index.js';
import type { AdapterName } from '../../../lib/loop.js';
import { entriesOf, loop, origin, raft } from '../../../lib/index.js';
import { adapterOf } from '../../../lib/loop.js';
import { marbles } from '../../marbles.js';

type Batch = readonly number[];

const reducer = (sum: number, by: number) => ({ state: sum + by, result: sum + by });
const timer = () => clock({ electionTimeoutMs: 12, heartbeatMs: 4, random: () => 0 });

const refusal = new TypeError(
  'stateMachine needs the first logReported of raft, which has start, to check your reducer. Use ' +
    'loop, or pass it all its actions and pass all its inputs back. Subscribe all adapters ' +
    'before the core, without subscribeOn. In a test that writes its own actions, let the first ' +
    'role be leader',
);

/** Emits only the end of the node. */
function routed(isPassed: (each: Action | Input) => boolean) {
  const machine = stateMachine({ reducer, initialState: 0 });
  const { recovered, storage } = memoryStore<Batch, number>();
  const action$ = new Subject<Action<Batch, number>>();
  const input$ = new Subject<Input<Batch, number>>();
  const actionsOf = (name: AdapterName) =>
    action$.pipe(filter((each) => adapterOf[each.type] === name && isPassed(each))) as never;
  const answer$: Observable<Input<Batch, number>> = merge(
    timer()(actionsOf('clock')),
    storage(actionsOf('storage')),
    machine.adapter(actionsOf('stateMachine')),
  );
  const core = raft({ id: 'a', initialVoters: ['a'], ...recovered });
  const node$ = merge(
    answer$.pipe(
      filter((input) => isPassed(input)),
      tap((input) => input$.next(input)),
    ),
    input$.pipe(
      core,
      tap((action) => action$.next(action)),
    ),
  );
  return { machine, end$: node$.pipe(ignoreElements()) };
}

it(
  'a node whose stateMachine gets no logReported ends at its start',
  marbles((m) => {
    const { end$ } = routed(({ type }) => type !== 'logReported');
    m.expect(end$, '^ 30ms !').toBeObservable('#', {}, refusal);
  }),
);

it(
  'a node whose stateMachine gets no roleChanged either ends before it acknowledges a command',
  marbles((m) => {
    const { machine, end$ } = routed(({ type }) => !['logReported', 'roleChanged'].includes(type));
    m.cold('20ms x')
      .pipe(mergeMap(() => machine.dispatch$(2)))
      .subscribe({ error: () => undefined });
    m.expect(end$, '^ 30ms !').toBeObservable('20ms #', {}, refusal);
    m.expect(machine.state$).toBeObservable('0 19ms |', { 0: 0 });
  }),
);

it.each([
  ['all actions and inputs', []],
  ['only the inputs of 0.8', ['termApplied', 'trialsBegun']],
])('a node that routes %s commits', (_, dropped) =>
  marbles((m) => {
    const { machine, end$ } = routed(({ type }) => !dropped.includes(type));
    m.cold('20ms x').subscribe(() => void machine.dispatch(2));
    m.expect(end$, '^ 30ms !').toBeObservable('');
    m.expect(machine.state$, '^ 29ms !').toBeObservable('0 19ms 2', { 0: 0, 2: 2 });
  })(),
);

it(
  'a node whose stateMachine is subscribed after the core ends at its first election',
  marbles((m) => {
    const { adapter, read$ } = stateMachine({ reducer, initialState: 0 });
    const { recovered, storage } = memoryStore<Batch, number>();
    const action$ = loop(raft({ id: 'a', initialVoters: ['a'], ...recovered }), {
      clock: timer(),
      storage,
      network: () => NEVER,
      stateMachine: pipe(adapter, subscribeOn(asyncScheduler, 1)),
    });
    // The refusal of this read is the first action that the state machine gets.
    m.cold('5ms x')
      .pipe(mergeMap(read$))
      .subscribe({ error: () => undefined });
    m.expect(action$.pipe(ignoreElements()), '^ 30ms !').toBeObservable('12ms #', {}, refusal);
  }),
);

it(
  'a stateMachine whose first action is a later logReported ends',
  marbles((m) => {
    const { adapter } = stateMachine({ reducer, initialState: 0 });
    const { recovered, storage } = memoryStore<Batch, number>();
    const action$ = loop(raft({ id: 'a', initialVoters: ['a'], ...recovered }), {
      clock: timer(),
      storage,
      network: () => NEVER,
      stateMachine: pipe(
        skipWhile((each) => !('role' in each && each.role === 'leader')),
        adapter,
      ),
    });
    m.expect(action$.pipe(ignoreElements()), '^ 30ms !').toBeObservable('12ms #', {}, refusal);
  }),
);

it(
  'a stateMachine that has begun as a leader ends at a report without the start',
  marbles((m) => {
    const { adapter } = stateMachine({ reducer, initialState: 0 });
    const state = { role: 'leader', currentTerm: 1 } as const;
    const action$ = m.cold('l-r', {
      l: { type: 'roleChanged', ...state, leaderId: 'a' } as const,
      r: {
        type: 'logReported',
        ...state,
        lastIndex: 1,
        lastCommandIndex: 0,
        triedAfter: 0,
      } as const,
    });
    m.expect(action$.pipe(adapter)).toBeObservable('--#', {}, refusal);
  }),
);

it('a stateMachine applies the actions of a test, which has no core', () => {
  const machine = stateMachine({ reducer, initialState: 0 });
  const entries = entriesOf<Batch>(origin, [
    { type: 'term', term: 1 },
    { type: 'command', command: [2, 3] },
  ]);
  of(
    { type: 'roleChanged', role: 'leader', currentTerm: 1, leaderId: 'a' } as const,
    { type: 'roleChanged', role: 'follower', currentTerm: 2, leaderId: null } as const,
    { type: 'apply', entries } as const,
  )
    .pipe(machine.adapter)
    .subscribe();
  expect(machine.state).toBe(5);
});
