/** No number of queued, repeated or refused requests overflows the stack. */
import type { Observable, ObservableInput } from 'rxjs';
import {
  catchError,
  concatMap,
  count,
  defer,
  from,
  lastValueFrom,
  map,
  mergeMap,
  of,
  range,
  repeat,
  retry,
  startWith,
  Subject,
} from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { turnScheduler } from '../../adapters/clock/index.js';
import { NotLeader } from '../../adapters/errors.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { loop, raft } from '../../lib/index.js';
import { marbles } from '../marbles.js';

const many = 20_000;
const counter = {
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
  initialState: 0,
};

/** A single voter whose parts all answer at once. It leads after `elect`. */
function start(options = {}) {
  const machine = stateMachine({ ...counter, ...options });
  const { recovered, storage } = memoryStore<readonly number[], number>();
  const timeout$ = new Subject<{ type: 'timedOut' }>();
  const errors: unknown[] = [];
  const running = loop(raft({ id: 'a', initialVoters: ['a'], ...recovered }), {
    clock: () => timeout$,
    storage,
    network: memoryNetwork<readonly number[], number>().node('a'),
    stateMachine: machine.adapter,
  }).subscribe({ error: (error: unknown) => errors.push(error) });
  onTestFinished(() => running.unsubscribe());
  return { machine, running, errors, elect: () => timeout$.next({ type: 'timedOut' }) };
}

type Machine = ReturnType<typeof start>['machine'];
const nameOf = <T>(request$: Observable<T>) =>
  request$.pipe(catchError((error: unknown) => of((error as Error).name)));

describe.each<[string, (machine: Machine) => ObservableInput<number>]>([
  ['dispatch$', (machine) => machine.dispatch$(1)],
  ['read$', (machine) => machine.read$()],
  ['the promise of dispatch', (machine) => machine.dispatch(1)],
  ['the promise of read', (machine) => machine.read()],
])('%s', (_, request) => {
  it('gives each request behind concatMap its outcome when the node stops', async () => {
    const { machine, running, elect } = start({ scheduler: turnScheduler });
    elect();
    const outcome$ = range(1, many).pipe(concatMap(() => nameOf(from(request(machine)))));
    const outcomes = lastValueFrom(outcome$.pipe(count()));
    running.unsubscribe();
    expect(await outcomes).toBe(many);
  });

  it('can be retried at once until the node leads', async () => {
    const { machine, errors, elect } = start();
    let tries = 0;
    const try$ = defer(() => {
      tries += 1;
      if (tries === many) elect();
      return request(machine);
    });
    await lastValueFrom(try$.pipe(retry()));
    expect([tries, errors]).toEqual([many, []]);
  });

  it('can be repeated on a leader that answers at once', async () => {
    const { machine, errors, elect } = start();
    elect();
    const answer$ = defer(() => request(machine)).pipe(repeat(many));
    expect([await lastValueFrom(answer$.pipe(count())), errors]).toEqual([many, []]);
  });

  it('refuses a short queue, and any number side by side, before subscribe returns', () => {
    const { machine } = start();
    const refusal$ = defer(() => nameOf(from(request(machine))));
    const counts: number[] = [];
    refusal$.pipe(repeat(200), count()).subscribe((each) => counts.push(each));
    range(1, 5000)
      .pipe(
        mergeMap(() => refusal$),
        count(),
      )
      .subscribe((each) => counts.push(each));
    expect(counts).toEqual([200, 5000]);
  });

  it(
    'keeps its frame in a diagram, for one refusal and for many',
    marbles((m) => {
      const { machine } = start();
      const refusal$ = defer(() => request(machine));
      m.expect(refusal$, '                  --^').toBeObservable('--#', {}, new NotLeader(null));
      m.expect(refusal$.pipe(retry(many)), '--^').toBeObservable('--#', {}, new NotLeader(null));
    }),
  );
});

it('the core answers each of 300,000 proposals of one turn', () => {
  const proposal$ = range(1, 300_000).pipe(
    map((proposal) => ({ type: 'proposed', proposal, commands: [1] }) as const),
    startWith({ type: 'timedOut' } as const),
  );
  const answers: number[] = [];
  proposal$
    .pipe(
      raft({ id: 'a' }),
      count(({ type }) => type === 'rejected'),
    )
    .subscribe((each) => answers.push(each));
  expect(answers).toEqual([300_000]);
});
