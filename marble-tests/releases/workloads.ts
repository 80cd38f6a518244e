/** Counters in the key-value store, in a `replica()` and on the bare operator. */
import { setTimeout as sleep } from 'node:timers/promises';
import { exhaustMap, firstValueFrom, map, mergeMap, type Observable, timer } from 'rxjs';
import { expect, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { until } from '../clusters/processes/cluster.js';
import { commandLine, type Version } from './versions.js';

type StoreModule = typeof import('rxraft/key-value');
type ClientModule = typeof import('rxraft/client');

interface Counter {
  /** Raises the counter to `next`, and returns its value. It is safe to repeat. */
  readonly increment: (next: number) => Promise<number>;
  /** Sends a command at which the reducer throws, and expects that outcome. */
  readonly fail?: () => Promise<void>;
  /** The value that the connected node has. */
  readonly read: () => Promise<number>;
  /** The values that a follower of the counter sees. */
  readonly value$: Observable<number>;
}

export interface Workload {
  readonly name: string;
  readonly program: string;
  readonly writesPerStep: number;
  /** The connection ends with the test. */
  readonly connect: (addresses: readonly string[]) => Counter;
}

const options = { webSocket: WebSocket };

/** The writers that write at the same time, in each step of a counter. */
const writers = [0, 1, 2, 3];

function keyCounter(module: StoreModule, addresses: readonly string[]): Counter {
  const store = module.keyValueClient(addresses, options);
  onTestFinished(() => store.close());
  return {
    async increment(next) {
      if (Object.hasOwn(store, 'transaction') && next % 2 === 0) {
        await store.transaction({
          checks: [{ key: 'count', value: String(next - 1) }],
          operations: [
            { put: 'count', value: String(next) },
            { put: `recent/${next}`, value: '', ttlMs: 100 },
          ],
        });
      } else {
        await store.compareAndSet('count', next === 1 ? undefined : String(next - 1), String(next));
      }
      return Number(await store.get('count'));
    },
    read: async () => Number(await store.get('count', { consistency: 'stale' })),
    value$: store.watch$({ key: 'count' }).pipe(
      mergeMap((event) =>
        'changes' in event ? event.changes : 'values' in event ? event.values : [],
      ),
      map(({ value }) => Number(value)),
    ),
  };
}

function reducerCounter({ client, observe }: ClientModule, addresses: readonly string[]): Counter {
  const counter = client<number, number>(addresses, options);
  onTestFinished(() => counter.close());
  const reducer = (sum: number, by: number) => {
    if (by < 0) throw new RangeError('a negative step');
    return { state: sum + by, result: sum + by };
  };
  const { state$ } = observe(addresses, { ...options, reducer });
  const value$ = state$.pipe(map((sum) => sum / writers.length));
  return {
    async increment(next) {
      const sums = writers.map((at) => counter.dispatch(1, { requestId: `${at} to ${next}` }));
      return Math.max(...(await Promise.all(sums))) / writers.length;
    },
    fail: () => expect(counter.dispatch(-1)).rejects.toMatchObject({ name: 'CommandFailed' }),
    read: () => firstValueFrom(value$),
    value$,
  };
}

export async function workloadsOf(release: Version): Promise<[store: Workload, replica: Workload]> {
  const store = await release.import<StoreModule>('rxraft/key-value');
  const client = await release.import<ClientModule>('rxraft/client');
  return [
    {
      name: 'the key-value store',
      program: commandLine,
      writesPerStep: 1,
      connect: (addresses) => keyCounter(store, addresses),
    },
    {
      name: 'a replica',
      program: 'marble-tests/releases/counter.mjs',
      writesPerStep: writers.length,
      connect: (addresses) => reducerCounter(client, addresses),
    },
  ];
}

/** Sends a request to each node of counter-loop.mjs in turn, until one succeeds. */
export async function askAny(addresses: readonly string[], path: string): Promise<number> {
  let answer = NaN;
  await until(`a node answers ${path}`, async () => {
    for (const address of addresses) {
      const response = await fetch(`http://${address}${path}`).catch(() => null);
      const text = await response?.text().catch(() => undefined);
      if (!response?.ok || text === undefined) continue;
      answer = Number(text);
      return true;
    }
    return false;
  });
  return answer;
}

export const operatorWorkload: Workload = {
  name: 'the bare operator',
  program: 'marble-tests/releases/counter-loop.mjs',
  writesPerStep: writers.length,
  connect: (addresses) => ({
    async increment(next) {
      const counts = writers.map((at) => askAny(addresses, `/raise/${at}/${next}`));
      return Math.min(...(await Promise.all(counts)));
    },
    fail: async () => expect(await askAny(addresses, '/fail')).toBe(-1),
    read: () => askAny(addresses, '/local'),
    value$: timer(0, 200).pipe(exhaustMap(() => askAny(addresses, '/read'))),
  }),
};

/**
 * Counts while `work` runs, and returns the last value. Each write builds on the one before, so a
 * lost or doubled write fails the next. `moreWrites` waits for some steps, by default for more
 * than a snapshot's worth.
 */
export async function countDuring(
  counter: Counter,
  work: (moreWrites: (steps?: number) => Promise<void>) => Promise<void>,
): Promise<number> {
  let count = 0;
  const done = new AbortController();
  const increment = (tries: number): Promise<number> =>
    counter.increment(count + 1).catch(async (error: unknown) => {
      // Each release has its own RequestError. A page repeats its commands by itself.
      const isRequestError = error instanceof Error && 'outcome' in error && !('code' in error);
      if (!isRequestError || tries === 1) throw error;
      await sleep(200);
      return increment(tries - 1);
    });
  const write = async (): Promise<void> => {
    for (; !done.signal.aborted; count += 1) expect(await increment(20)).toBe(count + 1);
  };
  const moreWrites = (steps = 30): Promise<void> => {
    const goal = count + steps;
    return until('further writes', async () => count >= goal, 60_000);
  };
  await Promise.all([write(), work(moreWrites).finally(() => done.abort())]);
  return count;
}

/** Each node has this value, and the next write builds on it. */
export async function expectCount(
  { connect }: Workload,
  addresses: readonly string[],
  count: number,
): Promise<void> {
  for (const address of addresses) {
    await expect.poll(connect([address]).read).toBe(count);
  }
  expect(await connect(addresses).increment(count + 1)).toBe(count + 1);
}
