/** The calls of the codec for one entry, on each node of a cluster. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'vitest';
import { describe, it, vi } from 'vitest';
import { clock, turnScheduler } from '../../../adapters/clock/index.js';
import type { Codec } from '../../../adapters/codec/values.js';
import { valueCodec } from '../../../adapters/codec/values.js';
import {
  broadcastChannel,
  channelNetwork,
} from '../../../adapters/network/channel/channel-network.js';
import {
  acceptPeers,
  websocketNetwork,
} from '../../../adapters/network/websocket/websocket-network.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { loop, raft } from '../../../lib/index.js';
import { composable } from './parts.js';

const { newPlace } = await composable();

type Batch = readonly string[];
/** The leader checks that a codec of the user gives back what it got. */
const check = ['encode', 'decode'];
const ids = ['a', 'b', 'c'];
const common = { cluster: 'c', snapshots: valueCodec<string>() };

const open = (node: string, commands: Codec<Batch>, folder: string) =>
  diskStore({ ...common, node, commands, folder });

const networks = {
  websocketNetwork: async ({ onTestFinished }: TestContext) => {
    const servers = ids.map(() => createServer().listen(0, '127.0.0.1'));
    await Promise.all(servers.map((server) => once(server, 'listening')));
    onTestFinished(() => servers.forEach((server) => server.close()));
    const serverOf = (id: string) => servers[ids.indexOf(id)] as (typeof servers)[number];
    const peers = (id: string) => `127.0.0.1:${(serverOf(id).address() as AddressInfo).port}`;
    return (id: string, commands: Codec<Batch>) =>
      websocketNetwork({ ...common, id, commands, peers, sockets: acceptPeers(serverOf(id)) });
  },
  channelNetwork: async () => {
    const channels = broadcastChannel(newPlace());
    return (id: string, commands: Codec<Batch>) =>
      channelNetwork({ ...common, id, commands, channels });
  },
};

describe.concurrent.each(Object.entries(networks))('diskStore and %s', (_, newNetwork) => {
  it.concurrent.for([
    { codecs: 'one codec', leader: [...check, 'encode'], follower: ['decode'] },
    {
      codecs: 'two codecs',
      leader: [...check, ...check, 'encode'],
      follower: ['decode', 'encode'],
    },
  ])('with $codecs: $leader on the leader, $follower on a follower', async (row, context) => {
    const { expect, onTestFinished } = context;
    const connect = await newNetwork(context);
    const start = async (id: string) => {
      const calls: string[] = [];
      const values = valueCodec<Batch>();
      const commands: Codec<Batch> = {
        encode: (batch) => (calls.push('encode'), values.encode(batch)),
        decode: (bytes) => (calls.push('decode'), values.decode(bytes)),
      };
      const place = newPlace();
      const store = await open(id, row.codecs === 'one codec' ? commands : { ...commands }, place);
      const machine = stateMachine({
        reducer: (all: string, text: string) => ({ state: all + text, result: null }),
        initialState: '',
        scheduler: turnScheduler,
      });
      const priority = id === 'a' ? 1 : 'never';
      const core = raft({ id, initialVoters: ids, priority, ...store.recovered }, turnScheduler);
      const running = loop(core, {
        clock: clock({ heartbeatMs: 300 }),
        storage: store.storage,
        network: connect(id, commands),
        stateMachine: machine.adapter,
      }).subscribe();
      const stop = () => (running.unsubscribe(), store.close());
      onTestFinished(stop);
      const storedCommands = async () => {
        await stop();
        const again = await open(id, values, place);
        await again.close();
        return again.recovered.entries?.commands?.filter((batch) => batch !== undefined);
      };
      return { machine, calls, storedCommands };
    };
    const nodes = await Promise.all(ids.map(start));
    // When all nodes have the first entry of the leader, the next goes to both in one message.
    await vi.waitUntil(() => nodes.every(({ machine }) => machine.appliedIndex > 1), 30_000);

    await Promise.all(['x', 'y'].map(async (text) => nodes[0]?.machine.dispatch(text)));
    await vi.waitUntil(() => nodes.every(({ machine }) => machine.state === 'xy'), 30_000);

    expect(nodes.map(({ calls }) => calls)).toEqual([row.leader, row.follower, row.follower]);
    for (const node of nodes) expect(await node.storedCommands()).toEqual([['x', 'y']]);
  });
});
