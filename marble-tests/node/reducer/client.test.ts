/** The client of a replica: concurrent commands, retries, typed errors and limits. */
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createServer as createTcpServer } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Subscription } from 'rxjs';
import { firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { Client, ClientOptions } from '../../../adapters/node/reducer/client.js';
import { client } from '../../../adapters/node/reducer/client.js';
import { valueCodec } from '../../../adapters/codec/values.js';
import type { WebSocketClass } from '../../../adapters/node/rpc/connection.js';
import { clientUrl } from '../../../adapters/node/rpc/connection.js';
import { rpcServer } from '../../../adapters/node/rpc/server.js';
import type { Failure } from '../../../adapters/node/rpc/protocol.js';
import {
  CommandFailed,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
} from '../../../adapters/state-machine/state-machine.js';
import type { NodeAnswer, NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { freeAddresses } from '../../free-addresses.js';

type Answer = NodeAnswer | Failure;

const result = (value: unknown): NodeAnswer => ({
  type: 'result',
  result: valueCodec().encode(value),
});

/** A node with scripted answers. 'hang': it does not answer. 'cut': it closes its connections. */
class FakeNode {
  readonly requests: NodeRequest[] = [];
  answers: (Answer | Promise<Answer> | 'hang' | 'cut')[] = [];
  private server: Server = createServer();
  private serving: Subscription | null = null;
  address = '';

  async open(): Promise<void> {
    this.address ||= (await freeAddresses(1)).join();
    const [host = '', port = ''] = this.address.split(':');
    this.server = createServer();
    this.serving = rpcServer(this.server, {
      cluster: () => 'x',
      refusePage: () => null,
      protocol: nodeProtocol(),
      answer: (request, _, onAnswer) => void this.answer(request).then(onAnswer),
    }).subscribe();
    await new Promise<void>((resolve) => this.server.listen(Number(port), host, resolve));
  }

  close(): Promise<unknown> {
    this.serving?.unsubscribe();
    return new Promise((resolve) => this.server.close(resolve));
  }

  private answer(request: NodeRequest): Promise<Answer> {
    if (request.type === 'status') return Promise.resolve({ type: 'unknown', text: 'no status' });
    this.requests.push(request);
    const answer = this.answers.shift() ?? result(this.requests.length);
    if (answer === 'cut') {
      this.serving?.unsubscribe();
      void this.close().then(() => this.open());
    }
    if (answer === 'hang' || answer === 'cut') return new Promise(() => undefined);
    return Promise.resolve(answer);
  }
}

const webSocket = WebSocket as unknown as WebSocketClass;
let node: FakeNode;
let clients: Client<string, number>[];

function startNode(options: ClientOptions<string, number> = {}, urls = [node.address]) {
  const startNodes = client<string, number>(urls, { webSocket, ...options });
  clients.push(startNodes);
  return startNodes;
}

beforeEach(async () => {
  node = new FakeNode();
  clients = [];
  await node.open();
});
afterEach(async () => {
  for (const each of clients) each.close();
  await node.close();
});

describe('a client', () => {
  it('sends commands concurrently, and returns the result of each', async () => {
    const { dispatch, dispatch$ } = startNode();
    const results = await Promise.all(Array.from({ length: 100 }, (_, i) => dispatch(`${i}`)));
    expect(results).toEqual(results.map((_, i) => i + 1));
    const cold$ = dispatch$('x');
    expect(node.requests).toHaveLength(100);
    expect(await firstValueFrom(cold$)).toBe(101);
  });

  it('gives a command whose subscription has ended to the next one', async () => {
    const write$ = startNode().dispatch$('x');
    write$.subscribe().unsubscribe();
    expect([await firstValueFrom(write$), await firstValueFrom(write$)]).toEqual([1, 2]);
  });

  it.each<[Failure, new (...of: never[]) => Error, string]>([
    [{ type: 'refused', reason: 'failed', text: 'no' }, CommandFailed, 'the reducer threw: no'],
    [{ type: 'refused', reason: 'tooLarge', text: 'too long' }, NotApplied, 'too long'],
  ])('rejects with a typed error: %o', async (failure, type, text) => {
    node.answers = [failure];
    const error = await startNode()
      .dispatch('x')
      .catch((each: unknown) => each);
    expect(error).toBeInstanceOf(type);
    expect((error as Error).message).toBe(text);
    expect(node.requests).toHaveLength(1);
  });

  it('retries on another node if there is no leader', async () => {
    const noLeader: Failure = { type: 'refused', reason: 'noLeader', text: 'no leader' };
    const other = new FakeNode();
    await other.open();
    node.answers = [noLeader];
    const [unreachable = ''] = await freeAddresses(1);
    const { dispatch } = startNode({}, [unreachable, node.address, other.address]);
    expect(await dispatch('x')).toBe(1);
    expect([node.requests.length, other.requests.length]).toEqual([1, 1]);
    // Later commands go to the same node.
    expect(await dispatch('y')).toBe(2);
    clients[0]?.close();
    await other.close();
  });

  it('reconnects if the connection was lost while it was idle', async () => {
    const opened: WebSocket[] = [];
    class Noted extends WebSocket {
      constructor(url: string, protocol: string) {
        super(url, protocol);
        opened.push(this);
      }
    }
    const { dispatch } = startNode({ webSocket: Noted as unknown as WebSocketClass });
    expect(await dispatch('x')).toBe(1);
    await node.close();
    await node.open();
    await expect.poll(() => opened[0]?.readyState).toBe(WebSocket.CLOSED);
    // The command was not sent on the lost connection, so its outcome is known.
    expect(await dispatch('y')).toBe(2);
    expect(opened).toHaveLength(2);
  });

  it('keeps waiting for other answers of a node that refuses one command', async () => {
    const other = new FakeNode();
    await other.open();
    let answer: (answer: Answer) => void = () => undefined;
    const late = new Promise<Answer>((resolve) => (answer = resolve));
    node.answers = [late, { type: 'refused', reason: 'noLeader', text: 'no leader' }];
    const { dispatch } = startNode({}, [node.address, other.address]);
    const first = dispatch('x');
    await expect.poll(() => node.requests.length).toBe(1);
    expect(await dispatch('y')).toBe(1);
    expect(other.requests).toHaveLength(1);
    answer(result(7));
    expect(await first).toBe(7);
    clients[0]?.close();
    await other.close();
  });

  it('repeats a command under the same id after a lost connection', async () => {
    node.answers = ['cut'];
    const { dispatch } = startNode();
    expect(await dispatch('x')).toBe(2);
    const [first, second] = node.requests;
    expect(second).toEqual(first);
    expect(first).toHaveProperty('requestId.length', 24);
  });

  it('rejects with OutcomeUnknown if it can not repeat the command in time', async () => {
    node.answers = Array.from({ length: 1000 }, () => 'cut');
    await expect(startNode({ timeoutMs: 1500 }).dispatch('x')).rejects.toThrow(OutcomeUnknown);
  });

  it('rejects with OutcomeUnknown after an unexpected answer', async () => {
    node.answers = [{ type: 'readIndex', index: 1 }];
    await expect(startNode().dispatch('x')).rejects.toThrow(
      new OutcomeUnknown('the node sent an unexpected answer'),
    );
  });

  it('retries a command with a request id', async () => {
    node.answers = ['cut', { type: 'unknown', text: 'no leader any more' }];
    expect(await startNode().dispatch('x', { requestId: '1' })).toBe(3);
    expect(node.requests).toEqual([node.requests[0], node.requests[0], node.requests[0]]);
  });

  it('rejects with OutcomeUnknown if a retry is refused', async () => {
    node.answers = ['cut', { type: 'refused', reason: 'forbidden', text: 'no right' }];
    await expect(startNode().dispatch('x', { requestId: '1' })).rejects.toThrow(OutcomeUnknown);
  });

  it('rejects after the timeout, with OutcomeUnknown only if the command was sent', async () => {
    node.answers = ['hang'];
    const { dispatch } = startNode({ timeoutMs: 1000 });
    await expect(dispatch('x')).rejects.toThrow('no answer in time');
    const [unreachable = ''] = await freeAddresses(1);
    const error = await startNode({ timeoutMs: 1000 }, [unreachable])
      .dispatch('x')
      .catch((e: unknown) => e);
    expect(error).toBeInstanceOf(NotApplied);
    expect((error as Error).message).toContain(unreachable);
    expect(error).not.toBeInstanceOf(NotLeader);
  });

  it('rejects after the timeout if it can not connect', async () => {
    const silent = createTcpServer((socket) => void socket.on('error', () => undefined).resume());
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    const url = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const { dispatch } = startNode({ timeoutMs: 100, connectTimeoutMs: 1e6 }, [url]);
    await expect(dispatch('x')).rejects.toThrow(NotApplied);
    clients[0]?.close();
    await new Promise((resolve) => silent.close(resolve));
  });

  it('does not send a command whose timeout ended before the connection opened', async () => {
    const sockets = new WebSocketServer({ noServer: true });
    const streams: Duplex[] = [];
    // The first connection never opens, the second one too late.
    const slow = createServer().on('upgrade', (request, stream, head) => {
      if (streams.push(stream) === 1) return;
      setTimeout(() => sockets.handleUpgrade(request, stream, head, () => undefined), 350);
    });
    await new Promise<void>((resolve) => slow.listen(0, '127.0.0.1', resolve));
    const url = `127.0.0.1:${(slow.address() as AddressInfo).port}`;
    const reconnectDelayMs = { minimum: 50, maximum: 50 };
    const { dispatch } = startNode({ timeoutMs: 1000, connectTimeoutMs: 700, reconnectDelayMs }, [
      url,
    ]);
    await expect(dispatch('x')).rejects.toThrow(NotApplied);
    clients[0]?.close();
    for (const stream of streams) stream.destroy();
    await new Promise((resolve) => slow.close(resolve));
  });

  it('rejects pending and new commands after close()', async () => {
    node.answers = ['hang'];
    const { dispatch, close } = startNode();
    const waiting = dispatch('x');
    await expect.poll(() => node.requests.length).toBe(1);
    close();
    await expect(waiting).rejects.toThrow('the client was closed');
    await expect(dispatch('y')).rejects.toThrow('the client is closed');
  });

  it('enforces its limits, and refuses invalid options and commands', async () => {
    node.answers = ['hang'];
    const { dispatch } = startNode({ maxPending: 1, timeoutMs: 500 });
    const first = dispatch('x').catch((error: unknown) => error);
    await expect(dispatch('y')).rejects.toThrow(Overloaded);
    expect(await first).toBeInstanceOf(OutcomeUnknown);
    await expect(dispatch('x'.repeat(16 << 20))).rejects.toThrow('the limit is');
    await expect(dispatch('x', { requestId: '' })).rejects.toThrow('a request id is');
    await expect(dispatch((() => 1) as never)).rejects.toThrow('is a function');
    expect(() => startNode({}, [])).toThrow('no urls');
    await expect(startNode({ cluster: 'y', timeoutMs: 1500 }).dispatch('x')).rejects.toThrow(
      NotApplied,
    );
  });
});

it.each([
  ['127.0.0.1:7001', 'ws://127.0.0.1:7001/client'],
  ['http://a:1', 'ws://a:1/client'],
  ['https://a', 'wss://a/client'],
  ['wss://a/b', 'wss://a/b'],
])('the address %s means %s', (address, url) => {
  expect(clientUrl(address)).toBe(`${url}?batches=1&backlog=1`);
  expect(clientUrl(address, 'my cluster')).toBe(`${url}?batches=1&backlog=1&cluster=my+cluster`);
});
