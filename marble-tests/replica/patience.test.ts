/** Renewals, releases and the order of writes under load, with fake timers. */
import { delay, switchMap } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { turnScheduler } from '../../adapters/clock/turn-scheduler.js';
import { lock, locks } from '../../adapters/recipes/locks.js';
import { ClusterClient } from '../../adapters/replica/cluster-client.js';
import type { NodeAnswer, NodeRequest } from '../../adapters/replica/protocol.js';
import { nodeProtocol } from '../../adapters/replica/protocol.js';
import { RpcClient } from '../../adapters/rpc/client.js';
import { KeyValueCluster } from '../../adapters/testing/key-value-cluster.js';
import type { Script } from '../rpc/scripted-socket.js';
import { scriptedSocket } from '../rpc/scripted-socket.js';
import { ReplicaCluster, settled } from './replica-cluster.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

describe.each(['a', 'b'])('the busy node %s', (id) => {
  const options = {
    scheduler: turnScheduler,
    limits: { maxPending: 2 },
    timeoutMs: 60_000,
    link: <T>() => delay<T>(20, turnScheduler),
  };
  const burst = (send: () => Promise<unknown>) =>
    Promise.allSettled(Array.from({ length: 500 }, send));

  it('keeps a lease, and ends it when it stops', async () => {
    const cluster = new KeyValueCluster(options);
    const store = cluster.node(id);
    const error = vi.fn();
    store
      .lease$({ ttlMs: 2000 })
      .pipe(switchMap((lease) => store.put('held', 'v', { lease })))
      .subscribe({ error });
    await vi.advanceTimersByTimeAsync(1000);
    const outcomes = burst(() => store.put('k', 'v'));
    await vi.advanceTimersByTimeAsync(4000);
    const held = () => settled(cluster.node('c').get('held', { consistency: 'stale' }));
    expect(await held()).toBe('v');
    await settled(store.stop());
    await vi.advanceTimersByTimeAsync(200);
    expect(await held()).toBeUndefined();
    expect(error).not.toHaveBeenCalled();
    expect((await outcomes).at(-1)).toMatchObject({ reason: { message: 'the node has stopped' } });
    await settled(cluster.stop());
  });

  it('keeps a lock, and sends its release before it stops', async () => {
    const cluster = new ReplicaCluster({ ...options, ...locks });
    const node = cluster.node(id);
    const error = vi.fn();
    const holding = lock(node, 'printer', { leaseMs: 2000 }).subscribe({ error });
    await vi.advanceTimersByTimeAsync(1000);
    void burst(() => node.dispatch({ type: 'release', name: 'other', token: 1 }));
    await vi.advanceTimersByTimeAsync(4000);
    expect(cluster.node('c').state).toHaveProperty('printer');
    holding.unsubscribe();
    await settled(node.stop());
    await vi.advanceTimersByTimeAsync(200);
    expect(cluster.node('c').state).toEqual({});
    expect(error).not.toHaveBeenCalled();
    await cluster.stop();
  });
});

describe('a client', () => {
  const done: NodeAnswer = { type: 'result', result: new Uint8Array() };
  const write = (number: number): NodeRequest => ({
    type: 'dispatch',
    requestId: null,
    command: Uint8Array.of(number),
  });
  const connect = (script: () => Script<NodeRequest, NodeAnswer>): ClusterClient =>
    new ClusterClient(['a'], {
      maxPending: 8,
      dialer: { open: () => scriptedSocket(nodeProtocol(), script()) },
    });

  it('keeps the order of its writes while the node is down', async () => {
    let script: Script<NodeRequest, NodeAnswer> = 'down';
    const client = connect(() => script);
    const numbers = Array.from({ length: 20 }, (_, at) => at);
    const applied: number[] = [];
    for (const number of numbers) {
      void client.ask(write(number));
      await vi.advanceTimersByTimeAsync(100);
    }
    script = (request) => {
      if (request.type === 'dispatch') applied.push(...request.command);
      return [done];
    };
    await vi.advanceTimersByTimeAsync(2000);
    expect(applied).toEqual(numbers);
    await client.close();
  });

  it('keeps the order of its writes when it moves from a follower to the leader', async () => {
    const applied: string[] = [];
    const open = (url: string) => {
      const socket = scriptedSocket(nodeProtocol(), (request) => {
        if (request.type !== 'dispatch') return [{ type: 'unknown', text: url }];
        applied.push(`${request.command.join()} at ${url}`);
        return [done];
      });
      const send = socket.send.bind(socket);
      let frames = 0;
      socket.send = (frame) =>
        void setTimeout(send, url === 'b' && ++frames === 1 ? 900 : 0, frame);
      return socket;
    };
    const client = new RpcClient(
      ['b', 'a'],
      nodeProtocol(),
      {
        request: { type: 'status' },
        leaderInfo: (answer) => ({ id: 'text' in answer ? answer.text : '', term: 1, leader: 'a' }),
      },
      { dialer: { open } },
    );
    for (const number of [1, 2]) {
      client.send(write(number), client.scheduler.now(), () => undefined);
      await vi.advanceTimersByTimeAsync(500);
    }
    expect(applied).toEqual(['1 at b', '2 at a']);
    client.close();
  });

  it('sends a renewal past a connection that is full', async () => {
    let connections = 0;
    const client = connect(() => (++connections === 1 ? () => [] : () => [done]));
    for (let number = 0; number < 20; number += 1) void client.ask(write(number));
    expect(await settled(client.ask(write(0), { purpose: 'renewal' }))).toEqual(done);
    await client.close();
  });

  it('gives up its releases 2 s after close, and leaves no timer', async () => {
    const client = connect(() => 'down');
    void client.ask(write(0), { purpose: 'release' });
    const closed = client.close();
    await vi.advanceTimersByTimeAsync(2001);
    await closed;
    expect(vi.getTimerCount()).toBe(0);
  });
});
