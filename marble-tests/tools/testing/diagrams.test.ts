/** Errors that show marble diagrams, and replicas in virtual time. */
import { mergeMap, Subject } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { clock } from '../../../adapters/clock/clock.js';
import { memoryNetwork } from '../../../adapters/network/memory-network.js';
import { customReplica } from '../../../adapters/node/reducer/custom-replica.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import { compareDiagrams, diagram, record } from '../../../adapters/tools/testing/diagrams.js';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';

const add = (sum: number, by: number) => ({ state: sum + by, result: sum + by });

/** The message of the error, or null. */
function messageOf(test: () => void): string | null {
  try {
    test();
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

afterEach(() => vi.useRealTimers());

describe('the error of a diagram', () => {
  type Values = Record<string, unknown> | undefined;
  const difference = (marbles: string, expected: Values, stream: string, actual: Values) =>
    messageOf(
      diagram(({ cold, expectObservable }) =>
        expectObservable(cold(stream, actual)).toBe(marbles, expected),
      ),
    );

  it.each([
    ['a|', '-a|', undefined, ['a|', '-a|']],
    ['a-b|', 'a-(bc|)', undefined, ['a-b|', 'a-(bc|)']],
    ['a 99ms b', 'a 98ms b', undefined, ['a 98ms -b', 'a 98ms b']],
    ['-x', '-x', { x: { sum: 1 } }, ['-x', '-a', 'a: {"sum":1}']],
    ['-#', '-|', undefined, ['-#', '-|', '#: "error"']],
  ])('shows %s and %s', (expected, actual, values, [first, second, ...legend]) => {
    const lines = [`expected  ${first}`, `actual    ${second}`, ...legend];
    const message = difference(expected, undefined, actual, values);
    expect(message).toBe(['the stream differs from its diagram', ...lines].join('\n'));
    expect(difference(actual, values, actual, values)).toBeNull();
  });
});

describe('a recording', () => {
  it('is compared with a diagram, a frame per millisecond', async () => {
    vi.useFakeTimers();
    const stream$ = new Subject<string>();
    const recording = record(stream$);
    await vi.advanceTimersByTimeAsync(20);
    stream$.next('a');
    await vi.advanceTimersByTimeAsync(3);
    stream$.complete();
    recording.toBe('20ms a--|');
    expect(messageOf(() => recording.toBe('20ms a-|'))).toContain('expected   20ms a-|');
    recording.unsubscribe();
  });
});

describe('a replica', () => {
  it('runs in a diagram from the first frame on, with the results of commands and reads', () => {
    const scheduler = new TestScheduler(compareDiagrams);
    scheduler.run(({ cold, expectObservable }) => {
      const electionTimeoutMs = { minimum: 4, jitter: 8 };
      const { isLeader$, dispatch, read } = customReplica({
        id: 'a',
        initialVoters: ['a'],
        reducer: add,
        initialState: 0,
        scheduler: null,
        store: memoryStore(),
        network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
        clock: clock({ electionTimeoutMs, heartbeatMs: 2, random: () => 0, scheduler }),
      });
      expectObservable(isLeader$, '^ 999ms !').toBe('f---t', { f: false, t: true });
      const result$ = cold('       -----a--r').pipe(
        mergeMap((what) => (what === 'a' ? dispatch(5) : read((sum) => -sum))),
      );
      expectObservable(result$).toBe('-----a--r', { a: 5, r: -5 });
    });
    expect(scheduler.now()).toBeGreaterThan(999);
  });

  it.each([
    ['all of them', undefined],
    ['without performance.now', ['setTimeout', 'setInterval', 'setImmediate', 'Date'] as const],
  ])('answers when fake timers are advanced: %s', async (_, toFake) => {
    vi.useFakeTimers(toFake && { toFake: [...toFake, 'clearTimeout', 'clearInterval'] });
    const cluster = new ReplicaCluster({ reducer: add, initialState: 0 });
    const added = cluster.node('b').dispatch(3);
    // Not the asynchronous function: no other promise settles meanwhile.
    vi.advanceTimersByTime(1000);
    expect(await added).toBe(3);
    void cluster.stop();
    await vi.advanceTimersByTimeAsync(3000);
    expect(vi.getTimerCount()).toBe(0);
  });
});

it('a replica that has started on real timers keeps them while timers are faked', async () => {
  const node = customReplica({
    id: 'a',
    initialVoters: ['a'],
    reducer: add,
    initialState: 0,
    timeoutMs: 50_000,
    store: memoryStore(),
    network: memoryNetwork<Uint8Array, Uint8Array>().node('a'),
  });
  await node.dispatch(1);
  vi.useFakeTimers();
  const during = node.dispatch(1);
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
  expect([await during, await node.dispatch(1)]).toEqual([2, 3]);
  await node.stop();
});
