/** The key-value client: outcomes, watches, and how it finds the leader. */
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { Subscription } from 'rxjs';
import { firstValueFrom, lastValueFrom, take, toArray } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { byteCodec, DecodeError, textCodec, valueCodec } from '../../../adapters/codec/values.js';
import { rpcServer } from '../../../adapters/node/rpc/server.js';
import type { Failure } from '../../../adapters/node/rpc/protocol.js';
import type { RpcClientOptions } from '../../../adapters/node/rpc/client.js';
import { keyValueClient, StateFull } from '../../../adapters/data/key-value/client.js';
import type { Request, WatchAnswer } from '../../../adapters/data/key-value/protocol.js';
import { toStoreRequest } from '../../../adapters/data/key-value/protocol.js';
import type { NodeAnswer, NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import type { Answer } from '../../node/rpc/answers.js';
import { resultOf, valueReply, watchReply } from '../../node/rpc/answers.js';
import { maxKeyBytes } from '../../../adapters/data/store/commands.js';
import { Store } from '../../../adapters/data/store/store.js';
import { NotApplied, OutcomeUnknown } from '../../../adapters/state-machine/state-machine.js';
import { freeAddresses } from '../../free-addresses.js';

/** The leader that all nodes report, and the store that they share. */
let leader: string | null;
let store = new Store();

/** A node with scripted answers. It records its requests and does not forward them. */
class FakeNode {
  requests: Request[] = [];
  scripted: (Answer | 'hang')[] = [];
  events: WatchAnswer[] = [];
  /** The number of open connections. */
  open = 0;
  address = '';
  private server: Server = createServer();
  private serving: Subscription | null = null;

  constructor(readonly id: string) {}

  async start(): Promise<void> {
    const { events } = this;
    this.server = createServer();
    this.server.on('upgrade', (_, socket) => {
      this.open += 1;
      socket.on('close', () => (this.open -= 1));
    });
    this.serving = rpcServer(this.server, {
      cluster: () => 'x',
      protocol: nodeProtocol(),
      refusePage: () => null,
      answer: (request, _, onAnswer) => void this.answer(request).then(onAnswer),
      watch: (request, signal) => {
        if (request.type !== 'subscribe') return null;
        this.requests.push(toStoreRequest(request));
        return sendAll(events.splice(0), signal);
      },
    }).subscribe();
    this.address ||= (await freeAddresses(1)).join();
    const [, port] = this.address.split(':');
    await new Promise<void>((resolve) =>
      this.server.listen(Number(port), '127.0.0.1', () => resolve()),
    );
  }

  async stop(): Promise<void> {
    this.serving?.unsubscribe();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private async answer(asked: NodeRequest): Promise<Answer> {
    if (asked.type === 'status') return { type: 'status', status: statusOf(this) };
    const request = toStoreRequest(asked);
    this.requests.push(request);
    const answer = this.scripted.shift();
    if (answer === 'hang') return new Promise(() => undefined);
    if (answer !== undefined) return answer;
    if (request.type === 'command') return resultOf(store.change(request.command));
    if (request.type !== 'get') throw new Error(request.type);
    return valueReply(store.get(request.key));
  }
}

const statusOf = ({ id, address }: FakeNode) => ({
  id,
  cluster: 'x',
  address,
  pid: 1,
  role: 'follower' as const,
  term: 1,
  leader,
  commit: 0,
  applied: 0,
  keys: 0,
  members: {},
  voters: [],
  nonVoters: [],
});

async function* sendAll(
  answers: readonly WatchAnswer[],
  signal: AbortSignal,
): AsyncGenerator<NodeAnswer> {
  yield* answers.map(watchReply);
  await new Promise((resolve) => signal.addEventListener('abort', resolve));
}

let nodes: FakeNode[];
const closing: { close: () => void }[] = [];
const fast = { reconnectDelayMs: { minimum: 1, maximum: 10 } };
const urls = (): string[] => nodes.map(({ address }) => address);

function come(options: RpcClientOptions = {}, to = urls()) {
  const store = keyValueClient(to, { webSocket: WebSocket, ...fast, ...options });
  closing.push(store);
  return store;
}

beforeEach(async () => {
  leader = 'a';
  store = new Store();
  nodes = ['a', 'b', 'c'].map((id) => new FakeNode(id));
  await Promise.all(nodes.map((node) => node.start()));
});
afterEach(async () => {
  for (const each of closing.splice(0)) each.close();
  await Promise.all(nodes.map((node) => node.stop()));
});

describe('a client of the store', () => {
  it('supports put, get, compareAndSet and delete', async () => {
    const { put, get, compareAndSet, delete: remove } = come();
    await put('color', 'blue');
    expect(await get('color')).toBe('blue');
    expect(await get('other', { consistency: 'stale' })).toBeUndefined();
    expect(await compareAndSet('color', 'red', 'green')).toBe('conflict');
    expect(await compareAndSet('color', undefined, 'green')).toBe('conflict');
    expect(await compareAndSet('color', 'blue', 'green')).toBe('done');
    expect(await compareAndSet('new', undefined, '')).toBe('done');
    expect(await get('new')).toBe('');
    expect(await compareAndSet('new', '', undefined)).toBe('done');
    expect(await compareAndSet('new', undefined, undefined)).toBe('done');
    expect([await remove('color'), await remove('color')]).toEqual(['done', 'missing']);
  });

  it('has a stream for each request, which sends it once per subscription', async () => {
    const { put$, get$, compareAndSet$, delete$ } = come();
    const all$ = [put$('k', 'v'), get$('k'), compareAndSet$('k', 'v', 'w'), delete$('k')];
    expect(nodes[0]?.requests).toEqual([]);
    const outcomes = [];
    for (const each$ of all$) outcomes.push(await firstValueFrom<unknown>(each$));
    expect(outcomes).toEqual([undefined, 'v', 'done', 'done']);
    expect(nodes[0]?.requests).toHaveLength(4);
  });

  it('supports other types of keys and values, and reports invalid ones', async () => {
    const options = { webSocket: WebSocket, keys: textCodec, values: valueCodec<number[]>() };
    const numbers = keyValueClient(urls(), options);
    const bytes = keyValueClient(urls(), { ...options, keys: byteCodec, values: byteCodec });
    closing.push(numbers, bytes);
    await numbers.put('list', [1, 2]);
    expect(await numbers.get('list')).toEqual([1, 2]);
    expect(await numbers.compareAndSet('list', [1, 2], [3])).toBe('done');
    await bytes.put(Uint8Array.of(107), Uint8Array.of(255));
    await expect(come().get('k')).rejects.toThrow(DecodeError);
    await expect(come().put('\ud800', '')).rejects.toThrow("the key can't be encoded");
    await expect(come().put('k', 1 as never)).rejects.toThrow(NotApplied);
  });

  it('repeats a change whose outcome is unknown, under the same request id', async () => {
    for (const node of nodes) node.scripted = [{ type: 'unknown', text: 'lost' }];
    await come().put('k', 'v');
    const [first, second] = nodes.flatMap(({ requests }) => requests);
    expect(first).toHaveProperty('requestId.length', 24);
    expect(second).toEqual(first);
  });

  it.each<[Failure, new (...of: never[]) => Error]>([
    [{ type: 'refused', reason: 'full', text: 'x' }, StateFull],
    [{ type: 'refused', reason: 'tooLarge', text: 'too long' }, NotApplied],
  ])('rejects with a typed error: %o', async (failure, type) => {
    for (const node of nodes) node.scripted = [failure];
    await expect(come().put('k', 'v')).rejects.toThrow(type);
    await expect(come().get('k'.repeat(maxKeyBytes + 1))).rejects.toThrow('the limit is');
  });
});

describe('the leader', () => {
  /** The client looks for the leader once a second. */
  const slowly = { timeout: 10_000 };
  const asked = (): number[] => nodes.map((node) => node.requests.length);

  it('is found, and gets all further requests', async () => {
    leader = 'c';
    const { put } = come();
    await put('k', '0');
    await expect
      .poll(async () => put('k', '1').then(() => nodes[2]?.requests.length), slowly)
      .toBeTruthy();
    const [a = 0, b = 0, c = 0] = asked();
    await Promise.all(Array.from({ length: 50 }, (_, i) => put('k', `${i}`)));
    expect([a >= 1, b, asked()]).toEqual([true, 0, [a, b, c + 50]]);
  });

  it('may be unreachable: other nodes then forward the requests', async () => {
    leader = 'c';
    await nodes[2]?.stop();
    const { put } = come();
    for (let i = 0; i < 20; i += 1) await put('k', `${i}`);
    expect(asked()).toEqual([20, 0, 0]);
    await nodes[2]?.start();
  });

  it('is found again after a new election and after a lost connection', async () => {
    const { get } = come();
    await get('k');
    leader = 'b';
    await expect
      .poll(async () => get('k').then(() => nodes[1]?.requests.length), slowly)
      .toBeTruthy();
    leader = 'c';
    await nodes[1]?.stop();
    await expect
      .poll(async () => get('k').then(() => nodes[2]?.requests.length), slowly)
      .toBeTruthy();
    await nodes[1]?.start();
  });

  it('is found without cancelling pending requests to other nodes', async () => {
    const [a, b] = nodes;
    leader = 'b';
    if (a !== undefined) a.scripted = ['hang'];
    const { put, close } = come();
    let error: unknown = null;
    const waiting = put('k', 'v').catch((each: unknown) => (error = each));
    await expect
      .poll(async () => put('k', 'w').then(() => b?.requests.length), slowly)
      .toBeTruthy();
    await put('k', 'x');
    expect([error, a?.open]).toEqual([null, 1]);
    close();
    await waiting;
    expect(error).toBeInstanceOf(OutcomeUnknown);
    await expect.poll(() => nodes.map((each) => each.open)).toEqual([0, 0, 0]);
  });

  it('is the only node with an open connection', async () => {
    leader = 'c';
    const { put } = come();
    await put('k', 'v');
    await expect.poll(() => nodes.map((each) => each.open), slowly).toEqual([0, 0, 1]);
  });
});

const after = (ms: number): Promise<number> =>
  new Promise((resolve) => setTimeout(() => resolve(ms), ms));

describe('a watch', () => {
  const key = textCodec.encode('color');
  const changes = (index: number, text: string | null): WatchAnswer => ({
    type: 'changes',
    index,
    changes: [{ key, value: text === null ? null : textCodec.encode(text) }],
  });

  it('continues on the next node without repeating changes', async () => {
    const [a, b] = nodes;
    a?.events.push({ type: 'watching', index: 4 }, changes(5, 'blue'));
    b?.events.push(changes(7, null));
    const { watch$ } = come();
    const events = lastValueFrom(watch$({ key: 'color' }).pipe(take(4), toArray()));
    await expect.poll(() => a?.requests.length).toBe(1);
    await after(50);
    await a?.stop();
    expect(await events).toEqual([
      { type: 'watching', index: 4 },
      { type: 'changes', index: 5, changes: [{ key: 'color', value: 'blue' }] },
      { type: 'lost', cause: expect.stringContaining('the node is stopping') as string },
      { type: 'changes', index: 7, changes: [{ key: 'color', value: undefined }] },
    ]);
    expect([a?.requests, b?.requests]).toEqual(
      [
        [{ type: 'watch', key: Buffer.from(key), isPrefix: false, from: null }],
        [{ type: 'watch', key: Buffer.from(key), isPrefix: false, from: 6 }],
      ].map((list) => list.map((each) => ({ ...each, key: new Uint8Array(each.key) }))),
    );
    await a?.start();
  });

  it('begins with the current values if older changes are gone', async () => {
    const value = textCodec.encode('blue');
    const values = [{ key, value }];
    nodes[0]?.events.push({ type: 'current', index: 9, isLast: true, values });
    const event = await firstValueFrom(come().watch$({ prefix: 'co' }, { from: 2 }));
    expect(event).toEqual({
      type: 'current',
      index: 9,
      isLast: true,
      values: [{ key: 'color', value: 'blue' }],
    });
    expect(nodes[0]?.requests).toMatchObject([{ isPrefix: true, from: 2 }]);
  });

  it('completes when the client is closed, and fails for an invalid value', async () => {
    const { watch$, close } = come();
    const all = lastValueFrom(watch$({ key: 'x' }).pipe(toArray()));
    await expect.poll(() => nodes[0]?.requests.length).toBe(1);
    close();
    expect(await all).toEqual([]);
    nodes[0]?.events.push({
      type: 'changes',
      index: 1,
      changes: [{ key: Uint8Array.of(255), value: null }],
    });
    await expect(firstValueFrom(come().watch$({ all: true }))).rejects.toThrow(DecodeError);
    const tooLong = 'k'.repeat(maxKeyBytes + 1);
    await expect(firstValueFrom(come().watch$({ key: tooLong }))).rejects.toThrow(NotApplied);
  });
});

it('keyValueClient refuses an empty list and invalid addresses', () => {
  expect(() => come({}, [])).toThrow('no urls');
  expect(() => come({}, ['ws://:::'])).toThrow('is not an address');
});
