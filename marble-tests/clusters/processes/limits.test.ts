/** A client without any right can't take what a node, its peers and other clients need. */
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import { cleanUp, freePorts, Run, temporaryFolder } from './cluster.js';
import { askOn, put } from './load.js';

const sockets: WebSocket[] = [];

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.terminate();
  await cleanUp();
});

it('more clients than the process may open files leave room for the disk and health checks', async () => {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const place = ['--data', join(temporaryFolder(), 'a'), '--listen', address];
  const node = new Run(['node', '--alone', '--id', 'a', ...place], { openFiles: 256 });
  await node.waitForOutput(/leads in term/);
  const writer = await connect(address, nodeProtocol());
  expect(await askOn(writer, put('first', 'x'))).toEqual({ type: 'done' });
  const results = Array.from({ length: 300 }, async () => {
    const socket = new WebSocket(`ws://${address}/client`, nodeProtocol().name);
    sockets.push(socket);
    return new Promise((resolve) => {
      socket.on('open', () => resolve('open'));
      socket.on('error', () => resolve('refused'));
    });
  });
  expect(new Set(await Promise.all(results))).toEqual(new Set(['open', 'refused']));
  // Opens new files.
  expect(await writer.ask({ type: 'snapshot' })).toMatchObject({ type: 'snapshotTaken' });
  expect(await askOn(writer, put('last', 'x'))).toEqual({ type: 'done' });
  expect((await fetch(`http://${address}/health`)).status).toBe(200);
  writer.close();
  expect(await node.stop('SIGTERM')).toMatchObject({ code: 0, stderr: '' });
});
