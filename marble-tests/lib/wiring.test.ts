/** Mistakes in the wiring of a loop, `retry`, and a loop with several subscribers. */
import { catchError, firstValueFrom, NEVER, of, retry, Subject, tap, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import type { Action } from '../../lib/index.js';
import { loop, raft, selectCommitIndex, selectRole, shareNode } from '../../lib/index.js';
import { marbles } from '../marbles.js';

const config = { id: 'a', initialVoters: ['a'] };
const machine = stateMachine({ reducer: () => ({ state: 0, result: 0 }), initialState: 0 });
const idle = () => NEVER;
const adapters = { clock: idle, storage: idle, network: idle, stateMachine: idle };

it.each([
  [/^storage .* store\.storage, but it is an object/, { storage: memoryStore() }],
  [/^storage .* a promise: await it/, { storage: Promise.resolve(idle) }],
  [/^storage .* it throws/, { storage: memoryStore }],
  [/^clock .* clock\(\), .* call it/, { clock }],
  [/^clock .* its result is missing/, { clock: () => undefined }],
  [/^clock .* a number/, { clock: 400 }],
  [/^network .*\.node\(id\), but it is an object/, { network: memoryNetwork() }],
  [/^network .* an Observable/, { network: new Subject() }],
  [/^stateMachine .*\.adapter, but it is an object/, { stateMachine: machine }],
  [/^stateMachine .* it is missing/, { stateMachine: undefined, statemachine: idle }],
])('a loop names a wrong adapter: %s', async (message, wrong: object) => {
  const action$ = loop(raft(config), { ...adapters, ...wrong });
  await expect(firstValueFrom(action$)).rejects.toThrow(message);
});

it('a loop names a wrong core', async () => {
  await expect(firstValueFrom(loop(config as never, adapters))).rejects.toThrow(/^core .* raft\(/);
});

describe('retry on a loop', () => {
  it(
    'keeps the first error as the cause when the store refuses to start again',
    marbles((m) => {
      const cause = new Error('the network has failed');
      const { recovered, storage } = memoryStore();
      const network = () => m.cold<never>('--#', {}, cause);
      const action$ = loop(raft({ ...config, ...recovered }), { ...adapters, storage, network });
      const causeOf = (error: Error) => of([error.name, error.cause]);
      const role$ = action$.pipe(retry(3), selectRole(), catchError(causeOf));
      m.expect(role$).toBeObservable('f-(e|)', { f: 'follower', e: ['StoreError', cause] });
    }),
  );

  it('does not make an error its own cause', async () => {
    const error = new Error('again');
    const action$ = loop(raft(config), { ...adapters, clock: () => throwError(() => error) });
    await expect(firstValueFrom(action$.pipe(retry(1)))).rejects.not.toHaveProperty('cause');
  });
});

describe('shareNode', () => {
  const actions = {
    f: { type: 'roleChanged', role: 'follower', currentTerm: 0, leaderId: null },
    l: { type: 'roleChanged', role: 'leader', currentTerm: 1, leaderId: 'a' },
    c: { type: 'committed', commitIndex: 1 },
    d: { type: 'committed', commitIndex: 2 },
    t: { type: 'setElectionTimeout', role: 'leader' },
  } satisfies Record<string, Action>;

  it(
    'starts one node, and gives a late subscriber only its current state',
    marbles((m) => {
      const node$ = m.cold<Action>('flct------d|', actions);
      const action$ = node$.pipe(shareNode());
      m.expect(action$).toBeObservable('          flct------d|', actions);
      m.expect(action$, '-----^').toBeObservable('-----(lc)-d|', actions);
      m.expect(node$).toHaveSubscriptions('       ^----------!');
    }),
  );

  it.each(['fl|', 'fl#', 'fl'])('replays nothing of a node that has ended: %s', (node) =>
    marbles((m) => {
      const action$ = m.cold<Action>(node, actions).pipe(shareNode());
      m.expect(action$, '^--!').toBeObservable(node, actions);
      m.expect(action$, '----^').toBeObservable(`----${node}`, actions);
    })(),
  );

  it(
    'does not go back when a late subscriber makes the node act at once',
    marbles((m) => {
      const node$ = new Subject<Action>();
      m.cold<Action>('lc', actions).subscribe(node$);
      const action$ = node$.pipe(shareNode());
      action$.subscribe();
      const index$ = action$.pipe(
        tap((action) => action === actions.l && node$.next(actions.d)),
        selectCommitIndex(),
      );
      m.expect(index$, '---^').toBeObservable('---d', { d: 2 });
    }),
  );
});
