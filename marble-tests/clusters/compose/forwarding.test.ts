/** What a `customReplica` does on a network with streams for requests, and on one without. */
import {
  BehaviorSubject,
  catchError,
  identity,
  lastValueFrom,
  map,
  noop,
  of,
  pipe,
  Subject,
  switchMap,
  timer,
  zip,
} from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { latency, memoryNetwork, partition } from '../../../adapters/network/memory-network.js';
import type { CustomReplicaOptions } from '../../../adapters/node/reducer/custom-replica.js';
import {
  ConfigError,
  customReplica,
  NotLeader,
} from '../../../adapters/node/reducer/custom-replica.js';
import { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { busNetwork } from '../../../examples/bus-network.js';

type Options = CustomReplicaOptions<number, number, number>;
type Bytes = Uint8Array;

const ids = ['a', 'b', 'c'];
const counter = {
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
};
const doubling = {
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + 2 * by, result: sum + 2 * by }),
  version: 2,
};

const diagram = (draw: Parameters<TestScheduler['run']>[0]) =>
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(draw);

const start = (id: string, options: Pick<Options, 'network'> & Partial<Options>) =>
  customReplica({
    ...counter,
    id,
    initialVoters: ids,
    priority: id === 'a' ? 1 : 'never',
    store: memoryStore(),
    ...options,
  });

function ownNetwork() {
  const bus$: Parameters<typeof busNetwork<Bytes, Bytes>>[1] = new Subject();
  return (id: string) => busNetwork<Bytes, Bytes>(id, bus$);
}

describe('a follower', () => {
  const outcomeOf = (node: ReturnType<typeof start> | undefined) =>
    timer(3000).pipe(
      switchMap(() => node?.dispatch$(1) ?? []),
      catchError((error: unknown) => of(error)),
    );

  it('on a memoryNetwork forwards a command through the links', () => {
    diagram(({ expectObservable }) => {
      const network = memoryNetwork<Bytes, Bytes>({ link: () => latency({ minimumMs: 10 }) });
      const [, b] = ids.map((id) => start(id, { network: network.node(id) }));
      // A ping that opens the stream, the command, and its entry each take a round trip.
      expectObservable(outcomeOf(b), '^ 9s !').toBe('3s 60ms (r|)', { r: 1 });
    });
  });

  it('on a memoryNetwork sends no command around a link that is cut', () => {
    diagram(({ expectObservable }) => {
      const cut$ = new BehaviorSubject(false);
      const network = memoryNetwork<Bytes, Bytes>({
        link: (from) => (from === 'b' ? partition(cut$) : identity),
      });
      const [a, b] = ids.map((id) => start(id, { network: network.node(id) }));
      timer(2999).subscribe(() => cut$.next(true));
      const outcome$ = zip(outcomeOf(b), timer(20_000)).pipe(
        map(([error]) => [error instanceof NotLeader, a?.state]),
      );
      expectObservable(outcome$, '^ 29s !').toBe('20s (r|)', { r: [true, 0] });
    });
  });

  it.each([
    ['before it has sent a command', 1, 'NotLeader'],
    ['after the leader has applied its command', 2, 'OutcomeUnknown'],
  ])('that stops %s does not blame the leader', async (_, sum, name) => {
    const cut$ = new BehaviorSubject(false);
    const network = memoryNetwork<Bytes, Bytes>({
      link: (_, to) => pipe(to === 'b' ? partition(cut$) : identity, latency({ minimumMs: 1 })),
    });
    const nodes = ids.map((id) => start(id, { network: network.node(id) }));
    for (const node of nodes) onTestFinished(() => node.stop());
    const [a, b] = nodes;
    await b?.dispatch(1);
    cut$.next(true);
    const outcome = b?.dispatch(1).catch(String);
    if (sum === 2) await expect.poll(() => a?.state).toBe(2);
    await b?.stop();
    expect(await outcome).toBe(`${name}: b has stopped before the answer came`);
    expect(await a?.dispatch(0)).toBe(sum);
  });

  it("on a user's network says at once that it can't forward, and names the leader", () => {
    diagram(({ expectObservable }) => {
      const network = ownNetwork();
      const [a, b] = ids.map((id) => start(id, { network: network(id) }));
      const message = expect.stringMatching(
        /^b can't forward requests to the leader a: its network carries only the messages of Raft/,
      ) as string;
      const error = expect.objectContaining({ name: 'NotLeader', leaderId: 'a', message }) as Error;
      expectObservable(outcomeOf(b), '^ 9s !').toBe('3s (e|)', { e: error });
      expectObservable(outcomeOf(a), '^ 9s !').toBe('3s (r|)', { r: 1 });
    });
  });
});

describe('a new version', () => {
  const replacing = { ...doubling, previous: counter };
  const wrapped = () => {
    const network = memoryNetwork<Bytes, Bytes>();
    return (id: string) => pipe(network.node(id), map(identity));
  };

  it.each([
    ["a user's network", ownNetwork],
    ['a wrapped network without `streams`', wrapped],
  ])('is refused at the start on %s', (_, make) => {
    const refused = () => start('a', { ...replacing, network: make()('a') });
    expect(refused).toThrow(ConfigError);
    expect(refused).toThrow(/version.* a can't activate it, because its network carries only/);
  });

  async function expectDoubling(nodes: ReturnType<typeof start>[]) {
    for (const node of nodes) onTestFinished(() => node.stop());
    expect(await nodes[0]?.dispatch(1)).toBe(2);
  }

  it('runs on a wrapped network with `streams`', () => {
    const network = memoryNetwork<Bytes, Bytes>();
    return expectDoubling(
      ids.map((id) => {
        const own = network.node(id);
        return start(id, { ...replacing, network: pipe(own, map(identity)), streams: own.streams });
      }),
    );
  });

  it("runs on a user's network in a cluster of one node", () =>
    expectDoubling([
      start('a', { ...replacing, initialVoters: ['a'], network: ownNetwork()('a') }),
    ]));

  it("runs on a user's network if it was active before the cluster grew; the next is refused", async () => {
    const network = ownNetwork();
    const disks = ids.map(() => new MemoryDisk<Bytes, Bytes>());
    const run = (at: number, rules: Partial<Options>) => {
      const id = ids[at] as string;
      const own = { id, network: network(id), store: memoryStore(disks[at]), onWarning: noop };
      const node = start(id, { ...rules, ...own, initialVoters: at === 0 ? ['a'] : [] });
      onTestFinished(() => node.stop().catch(noop));
      return node;
    };
    const a = run(0, replacing);
    expect(await a.dispatch(1)).toBe(2);
    const followers = [run(1, replacing), run(2, replacing)];
    await a.changeVoters(ids);
    await followers[0]?.stop();
    followers[0] = run(1, replacing);
    expect(await a.dispatch(1)).toBe(4);
    await expect.poll(() => followers.map(({ state }) => state)).toEqual([4, 4]);

    await followers[0].stop();
    const next = run(1, { ...counter, version: 3, previous: { ...doubling, previous: counter } });
    await expect(lastValueFrom(next.status$)).rejects.toThrow("b can't activate it");
    expect(await a.dispatch(1)).toBe(6);
  });

  it("runs on a user's network if it has no version to replace", () => {
    const network = ownNetwork();
    return expectDoubling(ids.map((id) => start(id, { ...doubling, network: network(id) })));
  });
});
