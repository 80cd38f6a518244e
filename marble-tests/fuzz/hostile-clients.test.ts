/**
 * Sends invalid frames and HTTP requests to two real nodes, as a client and as a third node, and
 * checks that they still serve a correct client.
 */
import { connect as connectTcp } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { byteCodec } from '../../adapters/codec/values.js';
import type { Answer } from '../../adapters/data/key-value/protocol.js';
import { messageCodec } from '../../adapters/codec/messages.js';
import {
  decodeTransaction,
  isTransaction,
} from '../../adapters/data/store/transactions/encoding.js';
import { release } from '../../adapters/node/replica/formats.js';
import type { NodeRequest } from '../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../adapters/node/replica/protocol.js';
import { decodeRequests } from '../../adapters/node/rpc/protocol.js';
import { askStatus } from '../../adapters/node/server/ask-node.js';
import { Random } from '../../adapters/tools/testing/simulation/faults.js';
import { cleanUp, freePorts, type Run, until } from '../clusters/processes/cluster.js';
import { get, LoadClient, put } from '../clusters/processes/load.js';
import type { FuzzTarget } from './target.js';
import { answersTarget, requestsTarget } from './targets/clients.js';
import { handshakeTarget } from './targets/handshake.js';
import { messagesTarget } from './targets/messages.js';
import { snapshotsTarget } from './targets/snapshots.js';
import { mutateBytes, mutateText } from './mutate.js';
import { seed } from '../search.js';
import { NodeProcess } from '../clusters/processes/nodes.js';

const total = Number(process.env['RXRAFT_FUZZ_INPUTS'] ?? 2_000_000);
/** Each uses seven sockets, which is thousands of times slower than a function call. */
const rounds = Math.max(10, Math.ceil(total / 2000));
const framesEach = 20;

const codec = messageCodec(byteCodec);

afterEach(cleanUp);

/** Sends the frames, and waits until the node has read them or has closed the connection. */
function sendFrames(
  url = '',
  protocol: string | undefined,
  frames: readonly (Uint8Array | string)[],
): Promise<void> {
  return new Promise((resolve) => {
    const socket = new WebSocket(url, protocol);
    const end = (): void => {
      clearTimeout(timer);
      socket.terminate();
      resolve();
    };
    const timer = setTimeout(end, 5000);
    socket.on('error', end);
    socket.on('close', end);
    socket.on('open', () => {
      for (const frame of frames) socket.send(frame, () => undefined);
      // The pong follows when all frames have been read.
      socket.on('pong', end);
      socket.ping();
    });
  });
}

/** Sends bytes on a plain socket, and waits until it is closed. */
function sendBytes(port: number, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve) => {
    const socket = connectTcp(port, '127.0.0.1', () => socket.end(bytes));
    socket.on('error', () => undefined);
    socket.on('close', () => resolve());
    // The node waits for the rest of an incomplete request.
    socket.setTimeout(500, () => socket.destroy());
    socket.resume();
  });
}

const requests = [
  'GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n',
  'GET /status HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n',
  'PUT /kv/a HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 3\r\nConnection: close\r\n\r\nabc',
  'GET /kv/a%2fb?stale HTTP/1.1\r\nHost: 127.0.0.1\r\nIf-None-Match: *\r\nConnection: close\r\n\r\n',
  'PUT /kv/a HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close, Upgrade\r\nUpgrade: h2c\r\n' +
    'Content-Length: 3\r\n\r\nabc',
  'GET /peer HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
    'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n',
];

/** Members trust each other, so a valid message of `c` is left out. */
function isInvalid(frame: Uint8Array): boolean {
  try {
    return codec.decode(frame).from !== 'c';
  } catch {
    return true;
  }
}

/**
 * A valid request may delete the keys of the correct client. It may also take the vote of a running
 * node, once a message of `c` makes that look safe. Neither is a fault of the node.
 */
function sparesHonestParts(frame: Uint8Array): boolean {
  try {
    return !decodeRequests(nodeProtocol(), frame).some(({ asked: { request } }) =>
      request.type === 'dispatch' ? deletesRange(request.command) : takesVote(request),
    );
  } catch {
    return true;
  }
}

function takesVote(request: NodeRequest): boolean {
  const running = ['a', 'b'];
  if (request.type === 'changeVoters') return running.some((id) => !request.voters.includes(id));
  return (request.type === 'barrier' || request.type === 'remove') && running.includes(request.id);
}

function deletesRange(command: Uint8Array): boolean {
  try {
    const operations = isTransaction(command) ? decodeTransaction(command).operations : [];
    return operations.some(({ type }) => type === 'deleteRange');
  } catch {
    return false;
  }
}

/** Starts three members, and kills the third one, which is hostile from then on. */
async function openNodes(): Promise<{ nodes: readonly Run[]; ports: readonly number[] }> {
  const ports = await freePorts(3);
  const ids = ['a', 'b', 'c'];
  const peers = ids.map((id, at) => `${id}=127.0.0.1:${ports[at]}`).join(',');
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const started = ids.map((id, at) =>
    new NodeProcess(id, addresses[at] ?? '', ['--peers', peers]).launch({
      nodeFlags: ['--import', new URL('own-addresses.mjs', import.meta.url).href],
      env: { OWN_ADDRESSES: addresses.join() },
    }),
  );
  await Promise.all(started.map((node) => node.waitForOutput(/leads in term|follows/, 60_000)));
  const [third] = started.slice(2);
  await third?.stop('SIGKILL');
  const nodes = started.slice(0, 2);
  return { nodes, ports: ports.slice(0, 2) };
}

/** Without a release, the node would drop the first messages while it asks for the status. */
const lineage = { incarnation: 0, history: null, release };

const hello = (to: string, use: string): string =>
  JSON.stringify(['rxraft', 2, 'a,b,c', 'c', to, use, '', '', lineage]);

/** Raises the term of the first node in leaps, while the other one stands still. */
async function separateTerms(port = 0, other?: Run): Promise<void> {
  const random = Random.of(seed, rounds);
  other?.kill('SIGSTOP');
  const isFarAhead = async (): Promise<boolean> => {
    const status = await askStatus(`127.0.0.1:${port}`, 5000);
    if (status instanceof Error) return false;
    if (status.term > 2 ** 34) return true;
    const term = status.term + 2 ** 32 - random.below(2 ** 30);
    const vote = codec.encode({ type: 'requestVoteReply', from: 'c', term, voteGranted: false });
    await sendFrames(`ws://127.0.0.1:${port}/peer`, undefined, [hello('a', 'messages'), vote]);
    return false;
  };
  await until('the terms are far apart', isFarAhead, 60_000).finally(() => other?.kill('SIGCONT'));
}

async function round(number: number, port: number, to: string): Promise<void> {
  const random = Random.of(seed, number);
  const some = (target: FuzzTarget<Uint8Array>): Uint8Array[] =>
    Array.from({ length: framesEach }, () => target.generate(random));
  const [first = ''] = requests;
  const [client, peer] = ['client', 'peer'].map((path) => `ws://127.0.0.1:${port}/${path}`);
  await Promise.all([
    sendFrames(client, nodeProtocol().name, some(requestsTarget).filter(sparesHonestParts)),
    sendFrames(client, nodeProtocol().name, some(answersTarget)),
    sendFrames(peer, undefined, [hello(to, 'messages'), ...some(messagesTarget).filter(isInvalid)]),
    sendFrames(peer, undefined, [hello(to, 'snapshot'), ...some(snapshotsTarget)]),
    sendFrames(peer, undefined, some(handshakeTarget).map(String)),
    sendBytes(port, mutateBytes(random, Buffer.from(random.pick(requests) ?? first))),
    sendBytes(port, Buffer.from(mutateText(random, random.pick(requests) ?? first))),
  ]);
}

it(`hostile sockets, RXRAFT_SEED=${seed}: the nodes still serve a correct client`, async () => {
  const { nodes, ports } = await openNodes();
  const correct = new LoadClient(ports.map((port) => `127.0.0.1:${port}`));
  await until('a leader', async () => (await correct.ask(put('x', 'y'))).type === 'done', 60_000);
  for (let number = 0; number < rounds; number += 1) {
    const at = number % 2;
    const attack = round(number, ports[at] ?? 0, at === 0 ? 'a' : 'b');
    // On a busy machine the leader may change: then the request is repeated.
    const request = put(`honest ${number % 10}`, `${number}`);
    await until('done', async () => (await correct.ask(request)).type === 'done', 60_000);
    await attack;
    let answer: Answer = { type: 'missing' };
    await until(
      'an answer',
      async () => {
        answer = await correct.ask(get(`honest ${number % 10}`));
        return answer.type !== 'unknown' && answer.type !== 'refused';
      },
      60_000,
    );
    expect(answer).toEqual({ type: 'value', value: new Uint8Array(Buffer.from(`${number}`)) });
  }
  await separateTerms(ports[0], nodes[1]);
  for (const node of nodes) await node.waitForOutput(/in term \d{11}/, 60_000);
  await until('done', async () => (await correct.ask(put('x', 'z'))).type === 'done', 60_000);
  const inputs = rounds * (5 * framesEach + 2);
  console.log(`${inputs.toLocaleString('en')} inputs on ${rounds * 7} sockets`);
  correct.close();
  for (const node of nodes) {
    expect(await node.stop('SIGTERM')).toMatchObject({ code: 0, stderr: '' });
  }
}, 3_600_000);
