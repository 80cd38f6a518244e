/** The loop: where actions and inputs go, and how it ends. */
import type { OperatorFunction } from 'rxjs';
import {
  EMPTY,
  NEVER,
  Observable,
  Subject,
  concat,
  concatMap,
  delay,
  filter,
  finalize,
  ignoreElements,
  map,
  merge,
  mergeMap,
  of,
  pipe,
  share,
  take,
  takeUntil,
  tap,
  throwError,
} from 'rxjs';
import { describe, expect, it } from 'vitest';
import type {
  Adapters,
  ClockInput,
  NetworkInput,
  StateMachineInput,
  StorageAction,
  StorageInput,
} from '../../lib/index.js';
import { clusterOf, loop, raft, selectCommitted } from '../../lib/index.js';
import type { AdapterName } from '../../lib/loop.js';
import { marbles } from '../marbles.js';
import type { TestInput, TestAction } from './alphabet.js';
import {
  abc,
  apply,
  at,
  entriesAfter,
  committed,
  configChanged,
  showing,
  dropped,
  logOf,
  persist,
  pristine,
  restarted,
  roleChanged,
  send,
  snapshotAt,
  timedOut,
  timer,
  vote,
} from './alphabet.js';

type Core = OperatorFunction<TestInput, TestAction>;

type Set = Adapters<string, string>;

type Incoming = NetworkInput<string, string>;

type Asked = StateMachineInput<string, string>;

/** An adapter without inputs. It completes with its actions. */
function silent<A, I>(): OperatorFunction<A, I> {
  return (action$) => action$.pipe(ignoreElements());
}

function adapters(some: Partial<Set> = {}): Set {
  return { clock: silent(), storage: silent(), network: silent(), stateMachine: silent(), ...some };
}

/** A disk that answers at once. */
const promptDisk: Set['storage'] = map(({ sequence }): StorageInput => ({
  type: 'persisted',
  sequence,
}));

/** One action of each type. */
const everyAction: Record<string, TestAction> = {
  s: timer('follower'),
  w: persist(1, {}),
  b: { type: 'broadcastMessage', to: ['b', 'c'], message: vote('a', 1) },
  m: send('b', vote('a', 1)),
  i: { type: 'installSnapshot', to: 'b', term: 1, snapshot: snapshotAt(at(1, 1)) },
  a: apply(logOf(1)),
  r: { type: 'restore', snapshot: snapshotAt(at(1, 1)) },
  y: { type: 'accepted', proposal: 1, firstPosition: at(1, 1) },
  n: { type: 'rejected', proposal: 1, reason: 'notLeader', leaderId: null },
  R: { type: 'readReady', reads: [1], index: 1 },
  N: { type: 'readRefused', reads: [1], reason: 'notLeader', leaderId: null },
  f: roleChanged('follower', 1, null),
  c: committed(1),
  k: configChanged(abc, 1),
  d: dropped('b', 'invalid'),
};

describe('the stored log of a restarted node', () => {
  const stored = restarted([1, 1], { commitIndex: 2 });
  const indexes = pipe(
    selectCommitted(),
    map(({ position }) => String(position.index)),
  );
  const heartbeat: Incoming = {
    type: 'received',
    message: {
      type: 'appendEntriesCall',
      from: 'b',
      term: 1,
      round: 1,
      commitIndex: 2,
      entries: entriesAfter(at(1, 2), []),
    },
  };

  it.each([
    ['the clock first fires', '---m', '-----', '---(12)'],
    ['the node first answers', '----', '--h--', '--(12)'],
  ])('reaches the state machine at once, and all selectors when %s', (_, clock, network, seen) =>
    marbles((m) => {
      const applied$ = new Subject<TestAction>();
      m.expect(applied$.pipe(indexes)).toBeObservable('(12)');
      const action$ = loop(
        raft(stored),
        adapters({
          clock: () => m.cold<ClockInput>(clock, { m: { type: 'minimumElapsed' } }),
          network: () => m.cold(network, { h: heartbeat }),
          stateMachine: pipe(
            tap((action) => applied$.next(action)),
            ignoreElements(),
          ),
        }),
      ).pipe(share());
      m.expect(action$.pipe(indexes)).toBeObservable(seen);
      m.expect(action$.pipe(indexes)).toBeObservable(seen);
    })(),
  );

  it(
    'is emitted before the loop completes',
    marbles((m) => {
      const core = pipe(takeUntil<TestInput>(m.cold('--x')), raft(stored));
      m.expect(loop(core, adapters()).pipe(indexes)).toBeObservable('--(12|)');
    }),
  );
});

describe('each action', () => {
  it(
    'goes to its adapter and downstream; a report only downstream',
    marbles((m) => {
      const action$ = m.hot('-sbwmiarynRNfckd-', everyAction);
      const seen: [AdapterName, TestAction][] = [];
      const listen = <A extends TestAction>(adapter: AdapterName): OperatorFunction<A, never> =>
        pipe(
          tap((action) => seen.push([adapter, action])),
          ignoreElements(),
        );
      const all = loop(() => action$, {
        clock: listen('clock'),
        storage: listen('storage'),
        network: listen('network'),
        stateMachine: listen('stateMachine'),
      });
      m.expect(all).toBeObservable('-sbwmiarynRNfckd-', everyAction);
      m.flush();
      const types = (wanted: AdapterName): string[] =>
        seen.filter(([adapter]) => adapter === wanted).map(([, action]) => action.type);
      expect(types('clock')).toEqual(['setElectionTimeout']);
      expect(types('storage')).toEqual(['persist']);
      expect(types('network')).toEqual(['broadcastMessage', 'sendMessage', 'installSnapshot']);
      expect(types('stateMachine')).toEqual([
        ...['apply', 'restore', 'accepted', 'rejected', 'readReady', 'readRefused', 'roleChanged'],
      ]);
    }),
  );

  it('goes to its adapter first', () => {
    const order: string[] = [];
    const core: Core = () => of(persist(1, {}));
    const storage = pipe(
      tap<StorageAction<string, string>>(() => order.push('adapter')),
      ignoreElements(),
    );
    loop(core, adapters({ storage })).subscribe(() => order.push('downstream'));
    expect(order).toEqual(['adapter', 'downstream']);
  });
});

describe('an input of an adapter', () => {
  it(
    'goes to the core, in order',
    marbles((m) => {
      const seen: TestInput[] = [];
      const core: Core = (input$) =>
        input$.pipe(
          tap((input) => seen.push(input)),
          map(() => committed(seen.length)),
        );
      const timeout$ = m.hot<ClockInput>('       -t---', { t: timedOut });
      const persisted$ = m.hot<StorageInput>('   --p--', { p: { type: 'persisted', sequence: 1 } });
      const message$ = m.hot<Incoming>('            ---v-', {
        v: { type: 'received', message: vote('b', 1) },
      });
      const proposal$ = m.hot<Asked>('           x---x', {
        x: { type: 'proposed', proposal: 1, commands: ['x'] },
      });
      const expected = '                         12345';
      const all = {
        clock: () => timeout$,
        storage: () => persisted$,
        network: () => message$,
        stateMachine: () => proposal$,
      };
      const counts = Object.fromEntries([1, 2, 3, 4, 5].map((count) => [count, committed(count)]));
      m.expect(loop(core, all)).toBeObservable(expected, counts);
      m.flush();
      expect(seen.map((input) => input.type)).toEqual([
        ...['proposed', 'timedOut', 'persisted', 'received', 'proposed'],
      ]);
    }),
  );

  it('is kept until the core subscribes', () => {
    const seen: string[] = [];
    const core: Core = (input$) =>
      input$.pipe(
        tap((input) => seen.push(input.type)),
        ignoreElements(),
      );
    const speaking = <I>(input: I): OperatorFunction<unknown, I> => {
      return (action$) => merge(of(input), action$.pipe(ignoreElements()));
    };
    loop(core, {
      clock: speaking(timedOut),
      storage: speaking({ type: 'persisted', sequence: 1 }),
      network: speaking({ type: 'received', message: vote('b', 1) }),
      stateMachine: speaking({ type: 'proposed', proposal: 1, commands: ['x'] }),
    }).subscribe();
    expect(seen).toEqual(['timedOut', 'persisted', 'received', 'proposed']);
  });

  it('I7: during a turn waits for the next one: 100,000 of them do not grow the stack', () => {
    let applied = 0;
    const machine: Set['stateMachine'] = (action$) =>
      action$.pipe(
        filter((action) => action.type === 'apply'),
        tap((action) => (applied += action.entries.length)),
        filter(() => applied < 50_000),
        map((): Asked => ({ type: 'proposed', proposal: applied, commands: ['x'] })),
      );
    const clock: Set['clock'] = pipe(
      take(1),
      map((): ClockInput => timedOut),
    );
    const core = raft<string, string>(pristine(['a']));
    const subscription = loop(
      core,
      adapters({ storage: promptDisk, stateMachine: machine, clock }),
    ).subscribe();
    expect(applied).toBe(50_000);
    subscription.unsubscribe();
  });
});

describe('the end of a loop', () => {
  it(
    'completes the adapters, and then the loop',
    marbles((m) => {
      const action$ = m.hot('-s--|', { s: timer('follower') });
      const clock$ = m.cold<ClockInput>('--|');
      const network$ = m.cold<Incoming>('---|');
      const expected = '     -s-----|';
      const all = adapters({
        clock: (clockAction$) => concat(clockAction$.pipe(ignoreElements()), clock$),
        network: (networkAction$) => concat(networkAction$.pipe(ignoreElements()), network$),
      });
      m.expect(loop(() => action$, all)).toBeObservable(expected, { s: timer('follower') });
    }),
  );

  it(
    'waits for pending writes',
    marbles((m) => {
      const clock: Set['clock'] = pipe(
        take(1),
        map((): ClockInput => timedOut),
      );
      const written: number[] = [];
      const storage: Set['storage'] = concatMap(({ sequence }) =>
        of<StorageInput>({ type: 'persisted', sequence }).pipe(
          delay(6),
          tap(() => written.push(sequence)),
        ),
      );
      const stop$ = m.hot('----x');
      const alone = restarted([1], { entries: entriesAfter(at(0, 0), [1], clusterOf(['a'])) });
      const core = pipe(takeUntil<TestInput>(stop$), raft<string, string>(alone));
      const all = loop(core, adapters({ clock, storage })).pipe(showing('roleChanged'));
      const roles = { f: roleChanged('follower', 1, null), C: roleChanged('candidate', 2, null) };
      m.expect(all).toBeObservable('(fC)--|', roles);
      m.flush();
      expect(written).toEqual([1]);
    }),
  );

  it('unsubscribes from all adapters at once, also during a turn', () => {
    for (const count of [1, 2, 3]) {
      const released: string[] = [];
      const holding = <A, I>(name: string): OperatorFunction<A, I> => {
        return (action$) =>
          merge(action$.pipe(ignoreElements()), NEVER).pipe(finalize(() => released.push(name)));
      };
      loop(raft(restarted([1])), {
        clock: holding('clock'),
        storage: holding('storage'),
        network: holding('network'),
        stateMachine: holding('stateMachine'),
      })
        .pipe(take(count))
        .subscribe();
      expect(released.sort()).toEqual(['clock', 'network', 'stateMachine', 'storage']);
    }
  });
});

describe('the loop ends once, with the error, and releases all adapters, after', () => {
  const failure = new Error('disk full');
  const holding = (released: string[], some: Partial<Set>): Set => {
    const each = (name: keyof Set): never =>
      ((action$: Observable<never>) =>
        ((some[name] ?? silent()) as OperatorFunction<never, never>)(action$).pipe(
          finalize(() => released.push(name)),
        )) as never;
    return {
      clock: each('clock'),
      storage: each('storage'),
      network: each('network'),
      stateMachine: each('stateMachine'),
    };
  };

  it.each<[string, Partial<Set>]>([
    ['an error of an adapter', { storage: mergeMap(() => throwError(() => failure)) }],
    [
      'a throw inside an adapter',
      {
        storage: map((): StorageInput => {
          throw failure;
        }),
      },
    ],
    ['an error on subscription', { stateMachine: () => throwError(() => failure) }],
  ])('%s', (_, some) => {
    const released: string[] = [];
    const errors: unknown[] = [];
    const core: Core = () => concat(of(persist(1, {})), NEVER);
    loop(core, holding(released, some)).subscribe({
      error: (error: unknown) => errors.push(error),
    });
    expect(errors).toEqual([failure]);
    expect(released.sort()).toEqual(['clock', 'network', 'stateMachine', 'storage']);
  });

  it('a throw while an adapter is created', () => {
    const errors: unknown[] = [];
    const machine: Set['stateMachine'] = () => {
      throw failure;
    };
    const all = adapters({ stateMachine: machine });
    loop(() => NEVER, all).subscribe({ error: (error: unknown) => errors.push(error) });
    expect(errors).toEqual([failure]);
  });

  it('a broken invariant of the core', () => {
    const released: string[] = [];
    const errors: unknown[] = [];
    const liar: Set['storage'] = () => of({ type: 'persisted', sequence: 99 });
    loop(raft<string, string>(restarted([1])), holding(released, { storage: liar })).subscribe({
      error: (error: unknown) => errors.push(String(error)),
    });
    expect(errors).toEqual(['InvariantError: write 99 was never issued']);
    expect(released.sort()).toEqual(['clock', 'network', 'stateMachine', 'storage']);
  });

  it('an error before the core is subscribed', () => {
    let started = false;
    const core: Core = () => {
      started = true;
      return EMPTY;
    };
    const clock: Set['clock'] = () => throwError(() => failure);
    const errors: unknown[] = [];
    loop(core, adapters({ clock })).subscribe({ error: (error: unknown) => errors.push(error) });
    expect(errors).toEqual([failure]);
    expect(started).toBe(false);
  });

  it('inputs after the end are ignored', () => {
    const late = new Subject<StorageInput>();
    const stop$ = new Subject<void>();
    const seen: string[] = [];
    const storage: Set['storage'] = (action$) => merge(action$.pipe(ignoreElements()), late);
    const core = pipe(takeUntil<TestInput>(stop$), raft<string, string>(restarted([1])));
    loop(core, adapters({ storage })).subscribe({
      next: (action) => seen.push(action.type),
      complete: () => seen.push('end'),
    });
    stop$.next();
    late.next({ type: 'persisted', sequence: 1 });
    late.complete();
    expect(seen.slice(5)).toEqual(['end']);
  });
});
