/** How a client handles nodes that are slow, silent or hostile. */
import type { AddressInfo } from 'node:net';
import { lastValueFrom } from 'rxjs';
import { afterEach, expect, it } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { client } from '../../../adapters/node/reducer/client.js';
import { valueCodec } from '../../../adapters/codec/values.js';
import type { WebSocketClass } from '../../../adapters/node/rpc/connection.js';
import type { Failure } from '../../../adapters/node/rpc/protocol.js';
import { decodeRequests, encodeAnswer } from '../../../adapters/node/rpc/protocol.js';
import { OutcomeUnknown } from '../../../adapters/errors.js';
import type { NodeAnswer, NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';

type Answer = NodeAnswer | Failure;
type Answers = (request: NodeRequest, socket: WebSocket) => Answer | null;

const webSocket = WebSocket as unknown as WebSocketClass;
const protocol = nodeProtocol();
const done: Answer = { type: 'result', result: valueCodec().encode(1) };
const servers: WebSocketServer[] = [];

afterEach(async () => {
  for (const server of servers.splice(0)) {
    for (const socket of server.clients) socket.terminate();
    await new Promise((resolve) => server.close(resolve));
  }
});

/** Resolves with the address. If `answers` returns null, the node does not answer. */
async function serve(answers: Answers, isAdmitted = true): Promise<string> {
  const server = new WebSocketServer({
    port: 0,
    maxPayload: protocol.maxFrameBytes,
    host: '127.0.0.1',
    verifyClient: () => isAdmitted,
  });
  servers.push(server);
  server.on('connection', (socket) =>
    socket
      .on('error', () => undefined)
      .on('message', (data) => {
        for (const { asked } of decodeRequests(protocol, data as Buffer)) {
          const answer = answers(asked.request, socket);
          if (answer !== null) socket.send(encodeAnswer(protocol, asked.id, answer));
        }
      }),
  );
  await new Promise((resolve) => server.on('listening', resolve));
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const connect = (urls: readonly string[], timeoutMs = 10_000) =>
  client<string, number>(urls, { webSocket, timeoutMs });

it('asks the next node after one that did not answer in time', async () => {
  const silent = await serve(() => null);
  const correct = await serve(() => done);
  const { dispatch, close } = connect([silent, correct], 1000);
  await expect(dispatch('x')).rejects.toThrow('no answer in time');
  expect(await dispatch('y')).toBe(1);
  close();
});

it('keeps waiting for other answers after one request has timed out', async () => {
  const late: (() => void)[] = [];
  const slow = await serve((_, socket) => {
    late.push(() => socket.send(encodeAnswer(protocol, late.length, done)));
    return null;
  });
  const { dispatch, close } = connect([slow], 2000);
  const first = dispatch('x').catch((error: unknown) => error);
  await expect.poll(() => late.length).toBe(1);
  await new Promise((resolve) => setTimeout(resolve, 1000));
  const second = dispatch('y');
  expect(await first).toBeInstanceOf(OutcomeUnknown);
  late.at(-1)?.();
  expect(await second).toBe(1);
  close();
});

it('pauses before it asks the same node again', async () => {
  let count = 0;
  const unsure = await serve(() => {
    count += 1;
    return { type: 'unknown', text: 'the answer is too large' };
  });
  const reconnectDelayMs = { minimum: 60_000, maximum: 60_000 };
  const options = { webSocket, reconnectDelayMs };
  const { dispatch, close } = client<string, number>([unsure, unsure, unsure], options);
  const outcome = dispatch('x', { requestId: 'a' }).catch((error: unknown) => error);
  await expect.poll(() => count).toBe(1);
  await new Promise((resolve) => setTimeout(resolve, 200));
  expect(count).toBe(1);
  close();
  expect(await outcome).toBeInstanceOf(OutcomeUnknown);
});

it('does not pause after it was closed', async () => {
  let isAsked = false;
  const silent = await serve(() => {
    isAsked = true;
    return null;
  });
  const reconnectDelayMs = { minimum: 600_000, maximum: 600_000 };
  const options = { webSocket, reconnectDelayMs, timeoutMs: 600_000 };
  const { dispatch, close } = client<string, number>([silent], options);
  const outcome = dispatch('x').catch((error: unknown) => error);
  await expect.poll(() => isAsked).toBe(true);
  close();
  expect(await outcome).toBeInstanceOf(OutcomeUnknown);
});

it('does not pause if that node then closes the connection, because it stops', async () => {
  const stopping = await serve((_, socket) => {
    setTimeout(() => socket.close(), 20);
    return { type: 'unknown', text: 'lost the connection to the leader' };
  });
  const correct = await serve(() => done);
  const reconnectDelayMs = { minimum: 60_000, maximum: 60_000 };
  const options = { webSocket, reconnectDelayMs };
  const { dispatch, close } = client<string, number>([stopping, correct, correct], options);
  expect(await dispatch('x')).toBe(1);
  close();
});

it('rejects a text frame (H10)', async () => {
  const address = await serve((_, socket) => {
    socket.send(String(2 ** 30));
    return null;
  });
  const { dispatch, close } = connect([address], 1000);
  await expect(dispatch('x')).rejects.toThrow('the node breaks the protocol: text');
  close();
});

it('reports that all nodes deny access, and does not try again', async () => {
  const urls = [await serve(() => done, false), await serve(() => done, false)];
  const { put, watch$, close } = keyValueClient(urls, { webSocket, timeoutMs: 600_000 });
  const denial = { name: 'NotApplied', message: expect.stringContaining('Unauthorized') as string };
  await expect(put('k', 'v')).rejects.toMatchObject(denial);
  await expect(lastValueFrom(watch$({ key: 'k' }))).rejects.toMatchObject(denial);
  close();
});

it('asks the next node if only one denies access', async () => {
  const { dispatch, close } = connect([await serve(() => done, false), await serve(() => done)]);
  expect(await dispatch('x')).toBe(1);
  close();
});

it('repeats a command of unknown outcome while the node is overloaded', async () => {
  const answers: Answer[] = [
    { type: 'unknown', text: 'lost' },
    { type: 'refused', reason: 'overloaded', text: 'full' },
  ];
  const { dispatch, close } = connect([await serve(() => answers.shift() ?? done)]);
  expect(await dispatch('x')).toBe(1);
  close();
});
