/** `dispatch$` and `read$`, on three nodes in virtual time. A message takes one frame. */
import { catchError, concatMap, from, map, merge, mergeMap, of, retry, take, timeout } from 'rxjs';
import { afterEach, expect, it, vi } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { NotApplied, NotLeader } from '../../adapters/errors.js';
import { latency, memoryNetwork } from '../../adapters/network/memory-network.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import { loop, raft } from '../../lib/index.js';
import { marbles } from '../marbles.js';

type Command = { by: number };
const counter = {
  reducer: (sum: number, { by }: Command) => {
    if (by < 0) throw new RangeError('negative');
    return { state: sum + by, result: sum + by };
  },
  initialState: 0,
};
const numbers = { 0: 0, 1: 1, 2: 2, 3: 3 };
const times = { electionTimeoutMs: { minimum: 6, jitter: 6 }, heartbeatMs: 2 };

afterEach(() => vi.restoreAllMocks());

/** Node a leads from frame 10 on. */
function three() {
  const network = memoryNetwork<readonly Command[], number>({
    link: () => latency({ minimumMs: 1 }),
  });
  const disk = new MemoryDisk<readonly Command[], number>();
  const start = (id: string, random: number) => {
    const machine = stateMachine(counter);
    const { recovered, storage } = memoryStore(id === 'a' ? disk : undefined);
    const adapters = {
      clock: clock({ ...times, random: () => random }),
      storage,
      network: network.node(id),
      stateMachine: machine.adapter,
    };
    loop(raft({ id, initialVoters: ['a', 'b', 'c'], ...recovered }), adapters).subscribe();
    return machine;
  };
  return { a: start('a', 0), b: start('b', 0.5), c: start('c', 1), disk };
}

it(
  'dispatch$ proposes nothing at the call, and its command anew after each result',
  marbles((m) => {
    const { a } = three();
    const add$ = a.dispatch$({ by: 1 });
    m.expect(add$, '    20ms ^').toBeObservable('      20ms --(1|)', numbers);
    m.expect(add$, '    20ms -----^').toBeObservable(' 20ms -------(2|)', numbers);
    m.expect(a.state$, '^ 40ms !').toBeObservable('0 19ms --1----2', numbers);
  }),
);

it(
  'unsubscribing from dispatch$ does not undo the command',
  marbles((m) => {
    const { a } = three();
    m.expect(a.dispatch$({ by: 1 }), '20ms ^!').toBeObservable('-');
    m.expect(a.state$, '^ 40ms !').toBeObservable('0 19ms --1', numbers);
  }),
);

it(
  'dispatch$ with timeout and retry applies its command once',
  marbles((m) => {
    const { a } = three();
    const add$ = a.dispatch$({ by: 1 }).pipe(timeout(1), retry(5));
    m.expect(add$, '    20ms ^').toBeObservable('      20ms --(1|)', numbers);
    m.expect(a.state$, '^ 40ms !').toBeObservable('0 19ms --1', numbers);
  }),
);

it(
  'the state has the command when dispatch$ emits, so commands can be chained',
  marbles((m) => {
    const { a } = three();
    const state$ = from([1, 2]).pipe(
      concatMap((by) => a.dispatch$({ by }).pipe(map(() => a.state))),
    );
    m.expect(state$, '20ms ^').toBeObservable('20ms --1-(3|)', numbers);
  }),
);

it(
  'read$ asks a majority for each subscription',
  marbles((m) => {
    const { a } = three();
    const read$ = a.read$();
    m.expect(read$, '                 20ms ^').toBeObservable('        20ms --(0|)', numbers);
    m.expect(a.dispatch$({ by: 3 }), '20ms ---^').toBeObservable('     20ms -----(3|)', numbers);
    m.expect(read$, '                 20ms ------^').toBeObservable('  20ms --------(3|)', numbers);
  }),
);

it(
  'both error as their promises reject',
  marbles((m) => {
    const { a, b } = three();
    const name$ = a
      .dispatch$({ by: -1 })
      .pipe(catchError((error: unknown) => of((error as Error).name)));
    m.expect(name$, '20ms ^').toBeObservable('20ms --(f|)', { f: 'CommandFailed' });
    m.expect(b.dispatch$({ by: 1 }), '20ms ^').toBeObservable('20ms #', {}, new NotLeader('a'));
    m.expect(b.read$(), '20ms ^').toBeObservable('20ms #', {}, new NotLeader('a'));
    m.expect(stateMachine(counter).read$()).toBeObservable(
      '#',
      {},
      new NotApplied('the node has not started'),
    );
  }),
);

it(
  'dispatch$ sends the command as it was at the call, and warns once if it has changed',
  marbles((m) => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    const { a } = three();
    const command = { by: 1 };
    const add$ = a.dispatch$(command);
    command.by = 100;
    m.expect(merge(add$, add$), '20ms ^').toBeObservable('20ms --(12|)', numbers);
    m.flush();
    expect(warn.mock.calls).toEqual([[expect.stringContaining('defer(() => dispatch$')]]);
  }),
);

it.each(['dispatch', 'dispatch$'] as const)(
  'a snapshot at the result of %s has the index of that command',
  (name) =>
    marbles((m) => {
      const { a, disk } = three();
      m.cold('20ms x')
        .pipe(
          mergeMap(() => a[name]({ by: 1 })),
          take(1),
        )
        .subscribe(() => a.takeSnapshot());
      m.flush();
      expect(disk.recovered.snapshot).toMatchObject({ position: { index: 3 }, data: 1 });
    })(),
);
