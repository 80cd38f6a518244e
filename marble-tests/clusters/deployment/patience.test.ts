/** Bursts and the end of a lease, for each kind of client of three whole nodes. */
import { firstValueFrom, ReplaySubject, switchMap } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { KeyValueStore } from '../../../adapters/data/key-value/client.js';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import type { NodeHandle } from '../../../adapters/node/replica/handle.js';
import type { Member, StartOptions } from './cluster.js';
import { Cluster } from './cluster.js';
import { System } from './system.js';

type Store = KeyValueStore<string, string>;

class SmallCluster extends Cluster {
  readonly stores = new Map<Member, Store>();

  protected override launch(member: Member, options: StartOptions): NodeHandle {
    const node = keyValueNode({
      ...options,
      limits: { maxPending: 400, maxPendingBytes: 200_000 },
    });
    this.stores.set(member, node);
    return node;
  }
}

/** Runs `use` on a node, or with a client of it. */
async function run<T>(
  kind: string,
  role: string,
  use: (store: Store, other: Store) => Promise<T>,
): Promise<T | undefined> {
  const system = new System(1);
  const cluster = new SmallCluster(system, 3);
  try {
    for (const member of cluster.members) cluster.start(member);
    const leader = await cluster.elected();
    const member = role === 'leader' ? leader : cluster.any(leader);
    const connect = ({ address }: Member): Store =>
      keyValueClient([address], { webSocket: WebSocket });
    const own = kind === 'node' ? cluster.stores.get(member) : undefined;
    let result: Promise<T> | undefined;
    let isDone = false;
    system.after(own ? member.process : system.operator, 1000, () => {
      result = use(own ?? connect(member), connect(cluster.any(member)));
      void Promise.allSettled([result]).then(() => (isDone = true));
    });
    await cluster.until('the program has ended', () => isDone);
    return await result;
  } finally {
    await cluster.sockets.finish();
    system.restore();
  }
}

describe.each([
  ['client', 'leader'],
  ['client', 'follower'],
  ['node', 'leader'],
  ['node', 'follower'],
])('a %s at the %s', (kind, role) => {
  it.each([
    [1500, 0],
    [40, 20_000],
  ])(
    'applies %i writes of up to %i bytes in order, beside another burst',
    async (length, bytes) => {
      const valueAt = (at: number): string | undefined =>
        at === 0 ? undefined : `${at}`.padEnd(at % 3 === 0 ? bytes : 0);
      const chain = (store: Store, key: number): Promise<string>[] =>
        Array.from({ length }, (_, at) =>
          store.compareAndSet(`${key}`, valueAt(at), valueAt(at + 1)),
        );
      const outcomes = await run(kind, role, (...stores) => Promise.all(stores.flatMap(chain)));
      expect(new Set(outcomes)).toEqual(new Set(['done']));
    },
  );

  it('answers a burst of reads', async () => {
    const values = await run(kind, role, async (store) => {
      await store.put('k', 'v');
      return Promise.all(Array.from({ length: 2000 }, () => store.get('k')));
    });
    expect(new Set(values)).toEqual(new Set(['v']));
  });
});

it('a write does not overtake the first transaction of a client', async () => {
  const outcomes = await run('client', 'leader', (store) =>
    Promise.all([store.put('k', 'v', { ttlMs: 60_000 }), store.delete('k')]),
  );
  expect(outcomes).toEqual([undefined, 'done']);
});

it.each([true, false])(
  'a busy client ends its lease at close; unsubscribed: %s',
  async (isOver) => {
    const count = await run('client', 'follower', async (store, other) => {
      const held$ = new ReplaySubject<void>(1);
      const holding = store
        .lease$({ ttlMs: 600_000 })
        .pipe(switchMap((lease) => store.put('held', 'v', { lease })))
        .subscribe(held$);
      await firstValueFrom(held$);
      void Promise.allSettled(Array.from({ length: 2000 }, () => store.put('k', 'v')));
      if (isOver) holding.unsubscribe();
      const close: () => unknown = store.close;
      await close();
      return other.count({ prefix: 'held' });
    });
    expect(count).toBe(0);
  },
);
