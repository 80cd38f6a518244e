/** A socket of another library may read each frame into the same buffer. */
import { EventEmitter } from 'node:events';
import { map } from 'rxjs';
import { afterEach, expect, it } from 'vitest';
import type { OpenedSocket } from '../../adapters/network/websocket/options.js';
import { acceptPeers } from '../../adapters/network/websocket/websocket-network.js';
import { keepCommands } from '../../adapters/storage/disk/kept-commands.js';
import { entriesOf } from '../../lib/entries.js';
import type { AppendEntriesCall } from '../../lib/message.js';
import { cleanUp, Client, codec, hello, Node, Site, until } from './websocket-nodes.js';

afterEach(cleanUp);

function reusingItsBuffer(socket: OpenedSocket): OpenedSocket {
  const events = new EventEmitter();
  const buffer = Buffer.alloc(12_000);
  socket.on('message', (data: Buffer, isBinary: boolean) => {
    events.emit('message', buffer.subarray(0, data.copy(buffer)), isBinary);
  });
  return Object.assign(events, {
    readyState: 1,
    send: socket.send.bind(socket),
    close: socket.close.bind(socket),
    terminate: socket.terminate.bind(socket),
  });
}

it.each([
  ['of ws', (socket: OpenedSocket) => socket],
  ['that reuses its buffer', reusingItsBuffer],
])('the disk store gets the bytes of each command from a socket %s', async (_, wrap) => {
  const commands = {
    encode: (text: string) => new TextEncoder().encode(text),
    decode: (bytes: Uint8Array) => new TextDecoder().decode(bytes),
  };
  const kept = keepCommands(commands);
  const site = new Site();
  await site.open('b');
  const sockets = acceptPeers(await site.open('a')).pipe(
    map(({ socket, request }) => ({ socket: wrap(socket), request })),
  );
  const a = new Node(site, 'a', { sockets, commands: commands as never });
  const client = new Client(site, hello);
  await until(() => client.received.length > 0, 'the welcome');
  const sent = ['x', 'y'].map((letter) => commands.encode(letter.repeat(10_000)));
  sent.forEach((command, at) => {
    const entries = entriesOf({ term: 1, index: at + 1 }, [{ type: 'command', command }]);
    const call = { from: 'b', term: 1, round: 1, commitIndex: 0, entries };
    client.socket.send(codec.encode({ type: 'appendEntriesCall', ...call }));
  });
  await until(() => a.inputs.length === 2, 'both calls');
  const stored = a.inputs.map((input) => {
    const { message } = input as unknown as { message: AppendEntriesCall<string> };
    return new Uint8Array(kept.take(message.entries, 0) ?? []);
  });
  expect(stored).toEqual(sent);
});
