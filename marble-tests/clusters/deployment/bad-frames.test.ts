/** Bad frames cause no election. Only virtual time shows that: a busy machine causes its own. */
import net from 'node:net';
import { describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { encodeHello } from '../../../adapters/network/websocket/handshake.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { seeds } from '../../search.js';
import type { Member } from './cluster.js';
import { Cluster } from './cluster.js';
import { simulate } from './scenarios.js';
import { System } from './system.js';

type Frame = Uint8Array | string;

/** Resolves with the code and the reason with which the node closes the connection. */
function send({ address }: Member, path: 'client' | 'peer', ...frames: Frame[]): Promise<string> {
  const protocols = path === 'client' ? [nodeProtocol().name] : [];
  const socket = new WebSocket(`ws://${address}/${path}`, protocols);
  socket.on('open', () => frames.forEach((frame) => socket.send(frame)));
  return new Promise((resolve) => {
    socket.on('close', (code, reason) => resolve(`${code} ${reason.toString()}`));
    socket.on('error', (error) => resolve(error.message));
  });
}

function sendRaw({ host }: Member, bytes: Uint8Array): Promise<unknown> {
  return new Promise((resolve) => {
    net.connect({ host, port: 1 }).on('close', resolve).resume().end(bytes);
  });
}

describe.each(seeds)('with seed %i', (seed) => {
  it('the leader keeps its term while all nodes refuse bad frames', async () => {
    const cluster = new Cluster(new System(seed), 3);
    const { members, random } = cluster;
    const terms = () => members.map(({ status }) => status?.term);
    const garbage = Array.from({ length: 50 }, (_, at) =>
      Uint8Array.from({ length: 1 + 6 * at }, () => random.below(256)),
    );
    await simulate(cluster, seed, async () => {
      await cluster.recover();
      await cluster.wait(1000);
      const before = terms();
      for (const member of members) {
        for (const frame of ['text', Buffer.alloc(0), Buffer.alloc(1 << 20, 0x91)]) {
          expect(await cluster.run(() => send(member, 'client', frame))).toMatch(/^1007 /);
        }
        const ids = { cluster: cluster.name, from: 'constructor', to: member.id };
        const hello = encodeHello({ ...ids, use: 'messages', token: '', voters: '' });
        expect(await cluster.run(() => send(member, 'peer', hello))).toContain('sender');
        const sendEverywhere = (bytes: Uint8Array) => [
          send(member, 'client', bytes, bytes, 'text'),
          send(member, 'peer', bytes, hello),
          sendRaw(member, bytes),
        ];
        await cluster.run(() => Promise.all(garbage.flatMap(sendEverywhere)));
      }
      await cluster.wait(2000);
      await cluster.applied(10, members);
      expect(terms()).toEqual(before);
    });
  });
});
