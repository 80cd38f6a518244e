/** The operator `raft`: subscription, queue, turns and errors. */
import type { SchedulerAction, SchedulerLike, Subscription } from 'rxjs';
import { NEVER, Subject, VirtualTimeScheduler, filter, map, of, share, take, tap } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { RaftConfig, StorageAction } from '../../lib/index.js';
import { clusterOf, emptyEntries, InvariantError, Node, raft } from '../../lib/index.js';
import { hasStackRoom } from '../../lib/stack.js';
import { marbles } from '../marbles.js';
import type { TestInput, TestAction } from './alphabet.js';
import {
  abc,
  apply,
  at,
  broadcast,
  call,
  commandsAfter,
  configChanged,
  showing,
  dropped,
  entriesAfter,
  persist,
  persisted,
  preVoteCall,
  preVoted,
  pristine,
  proposed,
  received,
  rejected,
  restarted,
  roleChanged,
  timedOut,
  timer,
  vote,
  voteCall,
} from './alphabet.js';

const one = restarted([1]);

/** The only voter needs no votes. */
const alone = restarted([1], { entries: entriesAfter(at(0, 0), [1], clusterOf(['a'])) });

const waking: Record<string, TestAction> = {
  f: roleChanged('follower', 1, null),
  k: configChanged(abc, 1),
  s: timer('follower'),
};

const candidacy: Record<string, TestAction> = {
  ...waking,
  k: configChanged(clusterOf(['a']), 1),
  C: roleChanged('candidate', 2, null),
  S: timer('candidate'),
  w: {
    ...(persist(1, { vote: [2, 'a'] }) as StorageAction<string, string>),
    startedFrom: { currentTerm: 1, votedFor: null, entries: emptyEntries(at(1, 1)) },
  },
};

const withoutReports = filter<TestAction>(
  ({ type }) => type !== 'logReported' && type !== 'statusChanged',
);

describe('an operator', () => {
  it(
    'starts a new node for each subscription',
    marbles((m) => {
      const action$ = m.cold('------t----', { t: timedOut }).pipe(raft(alone), withoutReports);
      const expected = '      (fks)-(CSw)';
      m.expect(action$).toBeObservable(expected, candidacy);
      m.expect(action$).toBeObservable(expected, candidacy);
    }),
  );

  it(
    'completes with its input',
    marbles((m) => {
      m.expect(NEVER.pipe(raft(one), withoutReports)).toBeObservable('(fks)', waking);
      m.expect(m.cold<TestInput>('|').pipe(raft(one), withoutReports)).toBeObservable(
        '(fks|)',
        waking,
      );
      const late$ = m.cold<TestInput>('-------|');
      m.expect(late$.pipe(raft(one), withoutReports)).toBeObservable('(fks)--|', waking);
      m.expect(late$).toHaveSubscriptions(['^------!']);
    }),
  );

  it(
    'emits the actions of its last inputs before it completes',
    marbles((m) => {
      const actions = {
        ...candidacy,
        n: rejected(1, 'notLeader'),
        o: rejected(2, 'notLeader'),
      };
      const both$ = of(proposed(1, 'x'), proposed(2, 'y'));
      m.expect(both$.pipe(raft(alone), withoutReports)).toBeObservable('(nofks|)', actions);
      const turn$ = m.hot('------(t|)', { t: timedOut });
      const expected = '   (fks)-(CSw|)';
      m.expect(turn$.pipe(raft(alone), withoutReports)).toBeObservable(expected, actions);
      m.expect(turn$.pipe(raft(alone, m.scheduler), withoutReports)).toBeObservable(
        expected,
        actions,
      );
    }),
  );

  it(
    'forwards an error of its input',
    marbles((m) => {
      const input$ = m.hot<TestInput>('------#', {}, new Error('lost'));
      const expected = '          (fks)-#';
      m.expect(input$.pipe(raft(one), withoutReports)).toBeObservable(
        expected,
        waking,
        new Error('lost'),
      );
    }),
  );

  it(
    'unsubscribes from its input',
    marbles((m) => {
      const input$ = m.hot('------t--t--', { t: timedOut });
      const stop = '        -------!';
      const expected = '    (fks)-(CSw)';
      m.expect(input$.pipe(raft(alone), withoutReports), stop).toBeObservable(expected, candidacy);
      m.expect(input$).toHaveSubscriptions(['^------!']);
    }),
  );

  it('emits nothing after it was unsubscribed during a turn', () => {
    const seen: string[] = [];
    const inputs = new Subject<TestInput>();
    inputs.pipe(raft(one), withoutReports, take(2)).subscribe((action) => seen.push(action.type));
    inputs.next(timedOut);
    expect(seen).toEqual(['roleChanged', 'configChanged']);
    expect(inputs.observed).toBe(false);
  });
});

describe('the reports', () => {
  const letters: Partial<Record<TestAction['type'], string>> = {
    logReported: 'l',
    statusChanged: 's',
  };
  const lettered = map(({ type }: TestAction) => letters[type] ?? 'x');
  const inputs: Record<string, TestInput> = { t: timedOut, p: proposed(1, 'x') };

  it(
    'have the log at the start, a refusal or a new role, and end a turn with a changed status',
    marbles((m) => {
      const input$ = m.hot('--------p----t------', inputs);
      const expected = '    (lxxxs)-(lx)-(lxxxs)';
      m.expect(input$.pipe(raft(alone), lettered)).toBeObservable(expected);
    }),
  );
});

describe('the queue', () => {
  it('I7: holds inputs that arrive during a turn until all subscribers have its actions', () => {
    const inputs = new Subject<TestInput>();
    const seen: string[] = [];
    const action$ = inputs.pipe(
      raft(one),
      withoutReports,
      tap((action) => {
        if (action.type === 'persist') inputs.next(persisted(action.sequence));
      }),
      share(),
    );
    action$.subscribe((action) => seen.push(`1 ${action.type}`));
    action$.subscribe((action) => seen.push(`2 ${action.type}`));
    inputs.next(timedOut);
    seen.length = 0;
    inputs.next(preVoted);
    // Each subscriber gets all actions of a turn before the next turn begins.
    expect(seen).toEqual(
      ['roleChanged', 'setElectionTimeout', 'persist', 'broadcastMessage'].flatMap((type) => [
        `1 ${type}`,
        `2 ${type}`,
      ]),
    );
  });

  it('hands inputs that arrived together to one turn', () => {
    const inputs = new Subject<TestInput>();
    const turns: number[] = [];
    const eager = tap((action: TestAction) => {
      if (action.type === 'persist') inputs.next(persisted(action.sequence));
      if (action.type === 'roleChanged' && action.role === 'leader') {
        for (let number = 0; number < 10; number += 1) inputs.next(proposed(number, 'x'));
      }
      if (action.type === 'apply') turns.push(action.entries.length);
    });
    inputs.pipe(raft(pristine(['a'])), eager).subscribe();
    inputs.next(timedOut);
    expect(turns).toEqual([2, 10]);
  });
});

describe('errors', () => {
  it(
    'I10: a broken invariant is the error of the stream',
    marbles((m) => {
      const input$ = m.hot('------q--', { q: persisted(1) });
      const expected = '    (fks)-#';
      const error = new InvariantError('write 1 was never issued');
      m.expect(input$.pipe(raft(one), withoutReports)).toBeObservable(expected, waking, error);
      m.expect(input$).toHaveSubscriptions(['^-----!']);
    }),
  );

  it(
    'I10: an invalid message is reported and has no other effect',
    marbles((m) => {
      const inputs = { a: received(vote('a', 9)), b: received(vote('b', 0)) };
      const actions = { x: dropped('a', 'fromSelf'), y: dropped('b', 'staleTerm') };
      const input$ = m.hot('-a-b-', inputs);
      const expected = '    -x-y-';
      m.expect(input$.pipe(raft(one), showing('dropped'))).toBeObservable(expected, actions);
    }),
  );
});

/** A scheduler whose steps take some frames. It records them in `steps`. */
function every(
  scheduler: SchedulerLike,
  frames: number,
  steps: Subscription[] = [],
): SchedulerLike {
  return {
    now: () => scheduler.now(),
    schedule: <T>(work: (this: SchedulerAction<T>, state?: T) => void): Subscription => {
      const step = scheduler.schedule(work, frames);
      steps.push(step);
      return step;
    },
  };
}

describe('turns', () => {
  const leader: RaftConfig<string, string> = { ...one, announceCommits: false };
  const inputs: Record<string, TestInput> = {
    t: timedOut,
    g: preVoted,
    p: persisted(1),
    v: received(vote('b', 2)),
    q: persisted(2),
    x: proposed(1, 'x'),
    y: proposed(2, 'y'),
    z: proposed(3, 'z'),
  };
  const to = ['b', 'c'];
  const emitted: Record<string, TestAction> = {
    R: broadcast(to, preVoteCall('a', 1, at(1, 1))),
    c: broadcast(to, voteCall('a', 2, at(1, 1))),
    h: broadcast(to, call('a', 2, { prev: at(1, 1), terms: [2] })),
    m: broadcast(to, call('a', 2, { round: 2, entries: commandsAfter(at(2, 2), ['x']) })),
    n: broadcast(to, call('a', 2, { round: 3, entries: commandsAfter(at(2, 3), ['y']) })),
    o: broadcast(to, call('a', 2, { round: 4, entries: commandsAfter(at(2, 4), ['z']) })),
    M: broadcast(to, call('a', 2, { round: 2, entries: commandsAfter(at(2, 2), ['x', 'y', 'z']) })),
    P: broadcast(to, call('a', 2, { round: 2, entries: commandsAfter(at(2, 2), ['x', 'y']) })),
    N: broadcast(to, call('a', 2, { round: 3, entries: commandsAfter(at(2, 4), ['z']) })),
  };

  it(
    'without a scheduler each input is a turn',
    marbles((m) => {
      const input$ = m.hot('tgpvq-(xyz)-', inputs);
      const expected = '    R-ch--(mno)-';
      const output$ = input$.pipe(raft(leader), showing('broadcastMessage'));
      m.expect(output$).toBeObservable(expected, emitted);
    }),
  );

  it(
    'with a scheduler all inputs of a turn produce one call per peer',
    marbles((m) => {
      const input$ = m.hot('tgpvq-(xyz)-', inputs);
      const expected = '    R-ch--M-----';
      const output$ = input$.pipe(raft(leader, m.scheduler), showing('broadcastMessage'));
      m.expect(output$).toBeObservable(expected, emitted);
    }),
  );

  it(
    'of three frames collect what arrives meanwhile',
    marbles((m) => {
      const input$ = m.hot('-(tg)-p---v---xy--z---', inputs);
      const expected = '    ---------c---h---P---N';
      const output$ = input$.pipe(raft(leader, every(m.scheduler, 3)), showing('broadcastMessage'));
      m.expect(output$).toBeObservable(expected, emitted);
    }),
  );

  it(
    'with more entries than an action may have are followed by another',
    marbles((m) => {
      const config = restarted([1, 1, 1, 1, 1], { limits: { entriesPerMessage: 2 } });
      const heartbeat = { h: received(call('b', 1, { prev: at(1, 5), commit: 5 })) };
      const pieces: Record<string, TestAction> = {
        A: apply(entriesAfter(at(0, 0), [1, 1])),
        B: apply(entriesAfter(at(1, 2), [1, 1])),
        C: apply(entriesAfter(at(1, 4), [1])),
      };
      const open$ = m.hot('-h----------', heartbeat);
      const atOnce = '     -(ABC)------';
      const inSteps = '    ----A--B--C-';
      m.expect(open$.pipe(raft(config), showing('apply'))).toBeObservable(atOnce, pieces);
      const step = every(m.scheduler, 3);
      m.expect(open$.pipe(raft(config, step), showing('apply'))).toBeObservable(inSteps, pieces);
      const ending$ = m.hot('-(h|)', heartbeat);
      const end = '          -(ABC|)';
      m.expect(ending$.pipe(raft(config, step), showing('apply'))).toBeObservable(end, pieces);
    }),
  );

  it('release their finished steps (law 6)', () => {
    const virtual = new VirtualTimeScheduler();
    const steps: Subscription[] = [];
    const counting = every(virtual, 0, steps);
    const input$ = new Subject<TestInput>();
    const subscription = input$.pipe(raft(one, counting)).subscribe();
    for (let turn = 0; turn < 100; turn += 1) {
      input$.next(proposed(turn, 'x'));
      virtual.flush();
    }
    expect(steps).toHaveLength(100);
    expect(steps.filter((step) => !step.closed).length).toBeLessThanOrEqual(1);
    subscription.unsubscribe();
    expect(steps.filter((step) => !step.closed)).toEqual([]);
  });
});

describe('a core that can not go on errors', () => {
  it('if its scheduler throws', () => {
    const fault = new Error('no more turns');
    const schedule = (): never => {
      throw fault;
    };
    const input$ = new Subject<TestInput>();
    const errors: unknown[] = [];
    input$
      .pipe(raft(one, { now: () => 0, schedule }))
      .subscribe({ error: (error: unknown) => errors.push(error) });
    input$.next(timedOut);
    expect(errors).toEqual([fault]);
  });

  it('at its next input, if a caller has left no room on the stack for the error', () => {
    const input$ = new Subject<TestInput>();
    const errors: unknown[] = [];
    const overflow = (): number => 1 + overflow();
    const node = new Node(one);
    node.handle = overflow;
    input$
      .pipe(raft(one, undefined, () => node))
      .subscribe({ error: (error: unknown) => errors.push(error) });
    const sendFromFullStack = (): number =>
      hasStackRoom() ? 1 + sendFromFullStack() : (input$.next(timedOut), 0);
    sendFromFullStack();
    input$.next(timedOut);
    expect(errors).toEqual([expect.any(RangeError)]);
  });
});
