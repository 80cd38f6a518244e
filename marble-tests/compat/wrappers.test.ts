/** Options and fields of the first release have their effect. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket as NodeSocket } from 'ws';
import { bareReplica } from '../../adapters/compat/bare-replica.js';
import { defaultLimits, deviceOf } from '../../adapters/compat/core.js';
import { machine } from '../../adapters/compat/machine.js';
import { rates } from '../../adapters/compat/recipes/rate-lease.js';
import { relay } from '../../adapters/compat/relay/relay.js';
import { relayedChannel } from '../../adapters/compat/relay/relayed-channel.js';
import { byteCodec } from '../../adapters/codec/values.js';
import { channelNetwork } from '../../adapters/network/channel/channel-network.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import { memoryStore, StoreError } from '../../adapters/storage/memory-store.js';
import { limitsOf } from '../../lib/config.js';

type Bytes = Uint8Array;
const patience = { timeout: 50_000 };
const parts = () => ({
  id: 'a',
  initialVoters: ['a', 'b'],
  store: memoryStore<Bytes, Bytes>(),
  network: memoryNetwork<Bytes, Bytes>().node('a'),
});

it.each([
  ['blockBytes', 'maxBatchBytes'],
  ['blockCommands', 'maxBatchCommands'],
  ['commandBytes', 'maxCommandBytes'],
  ['waiters', 'maxPending'],
  ['waitingBytes', 'maxPendingBytes'],
])('the limit %s is %s', (old, now) => {
  expect(() => machine({ ...rates, limits: { [old]: -1 } })).toThrow(now);
});

it.each(['heartbeatsAlone', 'maxHeartbeatsWithoutQuorum'])('%s overrides its default', (name) => {
  expect(limitsOf({ ...defaultLimits, [name]: 77 }).maxHeartbeatsWithoutQuorum).toBe(77);
});

it('patienceMs is timeoutMs', () => {
  expect(() => bareReplica({ ...parts(), ...rates, patienceMs: -1 })).toThrow('timeoutMs');
});

it('refuses a state that only codecs.states could save', () => {
  class Sum {
    readonly value = 0;
  }
  const states = { encode: () => new Uint8Array(), decode: () => new Sum() };
  const sum = { initialState: new Sum(), reducer: (state: Sum) => ({ state, result: null }) };
  expect(() => bareReplica({ ...parts(), ...sum, codecs: { states } })).toThrow('initialState');
});

it('fields have their old names', () => {
  expect(new StoreError('locked', 'here', 'wait').culprit).toBe('here');
  expect(deviceOf).toMatchObject({ apply: 'machine', persist: 'storage', dropped: null });
  expect(defaultLimits.heartbeatsAlone).toBe(defaultLimits.maxHeartbeatsWithoutQuorum);
});

it('a relay connects the nodes that have its token', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/relay`;
  const shared = {
    url,
    cluster: 'pages',
    token: 'secret',
    WebSocket: NodeSocket as unknown as typeof WebSocket,
  };
  const running = relay(server, shared).subscribe();
  const seen: (string | null)[] = [];
  const see = (text: string | null): void => void seen.push(text);
  running.add(relayedChannel({ ...shared, id: 'c', token: 'other', onLost: see }).subscribe());
  const nodes = ['a', 'b'].map((id) => {
    const channels = relayedChannel({ ...shared, id });
    const network = channelNetwork({
      cluster: 'pages',
      id,
      channels,
      commands: byteCodec,
      snapshots: byteCodec,
    });
    const node = bareReplica({ ...parts(), ...rates, id, network });
    node.role$.subscribe(see);
    return node;
  });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    running.unsubscribe();
    server.close();
  });
  await expect.poll(() => seen, patience).toContain('leader');
  await expect.poll(() => seen, patience).toContain('refused: token');
});
