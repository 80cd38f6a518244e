/** The writes of one caller keep their order while the leader changes. */
import { describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { KeyValueStore } from '../../../adapters/data/key-value/client.js';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import type { NodeHandle } from '../../../adapters/node/replica/handle.js';
import type { Member, StartOptions } from './cluster.js';
import { Cluster } from './cluster.js';
import { System } from './system.js';

class StoreCluster extends Cluster {
  readonly nodes = new Map<Member, ReturnType<typeof keyValueNode<string, string>>>();

  protected override launch(member: Member, options: StartOptions): NodeHandle {
    const node = keyValueNode(options);
    this.nodes.set(member, node);
    return node;
  }
}

const count = 900;

/** Each write needs the value of the one before it. A rejected one has the outcome null. */
async function outcomesOf(kind: string, role: string, change: string, seed: number) {
  const system = new System(seed);
  const cluster = new StoreCluster(system, 3);
  try {
    for (const member of cluster.members) cluster.start(member);
    const leader = await cluster.elected();
    const member = role === 'leader' ? leader : cluster.any(leader);
    const addresses = [member, ...cluster.others(member)].map(({ address }) => address);
    const caller = kind === 'node' ? member.process : system.operator;
    let store: KeyValueStore<string, string> | undefined;
    const outcomes: (string | null)[] = [];
    for (let at = 0; at < count; at += 1) {
      system.after(caller, 1000 + Math.floor(at / 3), () => {
        store ??=
          kind === 'node'
            ? cluster.nodes.get(member)
            : keyValueClient(addresses, { webSocket: WebSocket });
        void store
          ?.compareAndSet('k', at === 0 ? undefined : `${at}`, `${at + 1}`)
          .catch(() => null)
          .then((outcome) => outcomes.push(outcome));
      });
    }
    await cluster.wait(1100);
    if (change === 'transfer') await cluster.ask({ type: 'transfer', to: null }, leader);
    else cluster.end(leader, change === 'stop' ? 'stop' : 'kill');
    await cluster.wait(12_000);
    expect(cluster.leader).not.toBe(leader);
    return outcomes;
  } finally {
    await cluster.sockets.finish();
    system.restore();
  }
}

describe.each([2, 3])('with the seed %i', (seed) => {
  it.each([
    ['node', 'leader', 'transfer'],
    ['node', 'follower', 'transfer'],
    ['node', 'follower', 'stop'],
    ['node', 'follower', 'kill'],
    ['client', 'leader', 'transfer'],
    ['client', 'leader', 'stop'],
    ['client', 'leader', 'kill'],
    ['client', 'follower', 'transfer'],
    ['client', 'follower', 'stop'],
    ['client', 'follower', 'kill'],
  ])('a %s at the %s has all writes applied in order, across a %s', async (...how) => {
    const outcomes = await outcomesOf(...how, seed);
    expect(outcomes.filter((outcome) => outcome === 'done')).toHaveLength(count);
  });

  it('a leader that stops applies its own writes in order, until it rejects them', async () => {
    const outcomes = await outcomesOf('node', 'leader', 'stop', seed);
    expect(new Set(outcomes.filter((outcome) => outcome !== null))).toEqual(new Set(['done']));
  });
});

it.each([1, 2, 3])('a lease outlasts writes that time out at a frozen leader: %i', async (seed) => {
  const system = new System(seed);
  const cluster = new StoreCluster(system, 3);
  try {
    for (const member of cluster.members) cluster.start(member);
    const leader = await cluster.elected();
    const addresses = [leader, ...cluster.others(leader)].map(({ address }) => address);
    const errors: unknown[] = [];
    system.after(system.operator, 500, () => {
      const store = keyValueClient(addresses, { webSocket: WebSocket, timeoutMs: 1000 });
      for (const ttlMs of [2000, 2500, 3000, 4000]) {
        store.lease$({ ttlMs }).subscribe({ error: (error: unknown) => errors.push(error) });
      }
      setInterval(() => void store.put('k', 'v').catch(() => null), 20);
    });
    await cluster.wait(1500 + seed * 137);
    cluster.freeze(leader);
    await cluster.wait(5000);
    expect(errors).toEqual([]);
  } finally {
    await cluster.sockets.finish();
    system.restore();
  }
});
