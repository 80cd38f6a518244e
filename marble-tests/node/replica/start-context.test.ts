/** The code that a node calls sees the `AsyncLocalStorage` of the node's start. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { asyncScheduler, filter, firstValueFrom, map, skip, timer } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { turnScheduler } from '../../../adapters/clock/turn-scheduler.js';
import type { CustomReplica } from '../../../adapters/node/reducer/options.js';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';

type Counter = CustomReplica<number, number, null>;
type Seen = Set<string | undefined>;

const storage = new AsyncLocalStorage<string>();
const current = (): string | undefined => storage.getStore();

// Virtual time would run all timers in the context of the test.
describe.each([
  ['turnScheduler', turnScheduler],
  ['asyncScheduler', asyncScheduler],
])('on %s', (_, scheduler) => {
  /** Starts the leader a and the follower b, each in the context of its id. */
  async function start(): Promise<{ a: Counter; b: Counter; seen: Record<'a' | 'b', Seen> }> {
    const seen: Record<'a' | 'b', Seen> = { a: new Set(), b: new Set() };
    const cluster = new ReplicaCluster({
      ids: [],
      initialVoters: ['a', 'b'],
      reducer: (sum: number, by: number) => ({ state: sum + by, result: null }),
      initialState: 0,
      scheduler,
      heartbeatMs: 20,
      electionTimeoutMs: { minimum: 50, jitter: 10 },
    });
    onTestFinished(() => cluster.stop());
    const startNode = (id: 'a' | 'b'): Counter => {
      const node = cluster.start(id, {
        priority: id === 'a' ? 1 : 'never',
        reducer: (sum, by) => {
          seen[id].add(current());
          return { state: sum + by, result: null };
        },
      });
      node.status$.subscribe(() => seen[id].add(current()));
      return node;
    };
    const a = storage.run('a', startNode, 'a');
    const b = storage.run('b', startNode, 'b');
    await firstValueFrom(b.leader$.pipe(filter(Boolean)));
    return { a, b, seen };
  }

  it('reducers and subscribers see neither a request nor the other node', async () => {
    const { a, b, seen } = await start();
    await storage.run('ann', () => a.dispatch(1));
    await storage.run('bob', () => b.dispatch(1));
    await storage.run('cy', () => a.stop());
    expect(seen).toEqual({ a: new Set(['a']), b: new Set(['b']) });
  });

  it('a read on a follower does not see the request that has connected to the leader', async () => {
    const { b } = await start();
    const reads = ['ann', 'bob'].map((user) => storage.run(user, () => b.read(current)));
    expect(await Promise.all(reads)).not.toContain('ann');
  });

  it('an enterWith ends with its turn', async () => {
    const { a, seen } = await start();
    const entering = a.state$.pipe(skip(1)).subscribe(() => storage.enterWith('ann'));
    await a.dispatch(1);
    entering.unsubscribe();
    seen.a.clear();
    await a.dispatch(1);
    expect(seen.a).toEqual(new Set(['a']));
  });

  it("the program's own timer on the scheduler of a node keeps its request", async () => {
    const { a } = await start();
    const later$ = timer(0, a.scheduler).pipe(map(current));
    expect(await storage.run('ann', () => firstValueFrom(later$))).toBe('ann');
  });
});
