/** Node drops a request that follows the body of a declined offer of another protocol at once. */
import { once } from 'node:events';
import { createServer, request, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { sendReply } from '../../../adapters/node/server/reply.js';

it.each([
  ['closes', { connection: 'Upgrade', upgrade: 'h2c' }, 'close'],
  ['keeps', {}, 'keep-alive'],
])('a reply before the end of the body %s a connection with %o', async (_, headers, connection) => {
  const server = createServer((...both) => sendReply(...both, { status: 413, body: 'too large' }));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const call = request({ host: '127.0.0.1', port, method: 'PUT', headers });
  call.write('the first part');
  const [reply] = (await once(call, 'response')) as [IncomingMessage];
  call.end('the rest');
  expect([reply.headers.connection, (await reply.toArray()).join('')]).toEqual([
    connection,
    'too large',
  ]);
});
