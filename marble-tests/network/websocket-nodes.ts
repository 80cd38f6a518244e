/** Nodes, clients and servers for the tests of the network over WebSockets. */
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import {
  asyncScheduler,
  type SchedulerAction,
  type SchedulerLike,
  Subject,
  type Subscription,
} from 'rxjs';
import { type ClientOptions, type ServerOptions, WebSocket, WebSocketServer } from 'ws';
import { encodedSnapshots } from '../../adapters/codec/snapshot-store.js';
import { byteCodec } from '../../adapters/codec/values.js';
import { messageCodec } from '../../adapters/codec/messages.js';
import {
  acceptPeers,
  type NetworkEvent,
  websocketNetwork,
  type WebsocketNetworkOptions,
} from '../../adapters/network/websocket/websocket-network.js';
import type { NetworkAction } from '../../lib/action.js';
import { entriesOf } from '../../lib/entries.js';
import type { NetworkInput } from '../../lib/input.js';
import type { Message } from '../../lib/message.js';
import type { NodeId } from '../../lib/position.js';
import { freeAddresses } from '../free-addresses.js';

export type Action = NetworkAction<Uint8Array, Uint8Array>;
type Input = NetworkInput<Uint8Array, Uint8Array>;
export type Options = Partial<WebsocketNetworkOptions<Uint8Array, Uint8Array>>;

export const codec = messageCodec(byteCodec);

export const cleanups: (() => unknown)[] = [];

/** For `afterEach` of every test file. */
export async function cleanUp(): Promise<void> {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
}

/** Polls until the condition holds, for a minute at most. */
export async function until(condition: () => boolean, what: string): Promise<void> {
  const deadline = performance.now() + 60_000;
  while (!condition()) {
    if (performance.now() > deadline) throw new Error(`timeout after a minute: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

export async function listen(server: Server, port = 0): Promise<number> {
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  return (server.address() as AddressInfo).port;
}

export async function closed(server: { close(done: () => void): unknown }): Promise<void> {
  await new Promise<void>((resolve) => void server.close(resolve));
}

/** The HTTP servers of some nodes, and their ports. */
export class Site {
  readonly ports = new Map<NodeId, number>();
  readonly servers = new Map<NodeId, Server>();

  async open(id: NodeId): Promise<Server> {
    const server = createServer();
    this.servers.set(id, server);
    const port = this.ports.get(id) ?? Number((await freeAddresses(1)).join().split(':')[1]);
    this.ports.set(id, await listen(server, port));
    cleanups.push(() => this.shut(id));
    return server;
  }

  async shut(id: NodeId): Promise<void> {
    const server = this.servers.get(id);
    this.servers.delete(id);
    if (server === undefined) return;
    server.closeAllConnections();
    await closed(server);
  }

  connections(id: NodeId): Promise<number> {
    return new Promise((resolve) => {
      this.servers.get(id)?.getConnections((_, count) => resolve(count));
    });
  }

  readonly address = (id: NodeId): string | undefined => {
    const port = this.ports.get(id);
    return port === undefined ? undefined : `127.0.0.1:${port}`;
  };

  adapter(
    id: NodeId,
    options: Options = {},
  ): ReturnType<typeof websocketNetwork<Uint8Array, Uint8Array>> {
    const server = this.servers.get(id);
    if (server === undefined) throw new Error(`no server for ${id}`);
    return websocketNetwork({
      cluster: 'ours',
      id,
      peers: this.address,
      commands: byteCodec,
      snapshots: encodedSnapshots(byteCodec),
      sockets: acceptPeers(server),
      reconnectDelayMs: { minimum: 5, maximum: 50 },
      ...options,
    });
  }
}

/** One node, with all inputs, events and errors of its network. */
export class Node {
  readonly action$ = new Subject<Action>();
  readonly inputs: Input[] = [];
  readonly events: NetworkEvent[] = [];
  readonly errors: unknown[] = [];
  readonly subscription: Subscription;
  completed = false;

  constructor(servers: Site, id: NodeId, options: Options = {}) {
    const onEvent = (event: NetworkEvent): void => void this.events.push(event);
    this.subscription = this.action$.pipe(servers.adapter(id, { onEvent, ...options })).subscribe({
      next: (input) => this.inputs.push(input),
      error: (error: unknown) => this.errors.push(error),
      complete: () => (this.completed = true),
    });
    cleanups.push(() => this.subscription.unsubscribe());
  }

  send(to: NodeId, message: Message<Uint8Array>): void {
    this.action$.next({ type: 'sendMessage', to, message });
  }

  of<T extends NetworkEvent['type']>(type: T): Extract<NetworkEvent, { type: T }>[] {
    return this.events.filter((event): event is Extract<NetworkEvent, { type: T }> => {
      return event.type === type;
    });
  }

  /** Sends until a message arrives. */
  async reaches(to: NodeId, other: Node, from: NodeId): Promise<void> {
    const before = other.inputs.length;
    await until(() => {
      this.send(to, vote(from));
      return other.inputs.length > before;
    }, `a message of ${from} arrives at ${to}`);
  }
}

export const vote = (from: NodeId, term = 1): Message<Uint8Array> => ({
  type: 'requestVoteReply',
  from,
  term,
  voteGranted: true,
});

/** An append of one command of this size. */
export function largeAppend(from: NodeId, bytes: number): Message<Uint8Array> {
  const entries = entriesOf({ term: 1, index: 1 }, [
    { type: 'command', command: new Uint8Array(bytes).fill(7) },
  ]);
  return { type: 'appendEntriesCall', from, term: 1, round: 1, commitIndex: 0, entries };
}

/** The scheduler of rxjs, with its pending work and all delays. */
export function countingScheduler(): {
  readonly scheduler: SchedulerLike;
  readonly pending: Set<Subscription>;
  readonly delays: number[];
} {
  const pending = new Set<Subscription>();
  const delays: number[] = [];
  const schedule = <T>(
    work: (this: SchedulerAction<T>, state?: T) => void,
    delay = 0,
    state?: T,
  ): Subscription => {
    const action = asyncScheduler.schedule(work, delay, state);
    delays.push(delay);
    pending.add(action);
    action.add(() => pending.delete(action));
    return action;
  };
  return { scheduler: { now: () => asyncScheduler.now(), schedule }, pending, delays };
}

export const hello = ['rxraft', 2, 'ours', 'b', 'a', 'messages', '', ''];

/** A WebSocket client of node `a`, which records the frames and the end of the connection. */
export class Client {
  readonly received: string[] = [];
  readonly socket: WebSocket;
  ended: readonly [number, string] | null = null;

  constructor(servers: Site, first: unknown, options: ClientOptions = {}) {
    this.socket = new WebSocket(`ws://${servers.address('a')}/peer`, options);
    this.socket.on('error', (error) => (this.ended = [0, error.message]));
    this.socket.on('message', (data: Buffer) => this.received.push(data.toString()));
    this.socket.on('close', (code, reason) => (this.ended ??= [code, reason.toString()]));
    const text = typeof first === 'string' ? first : JSON.stringify(first);
    this.socket.on('open', () => this.socket.send(text));
    cleanups.push(() => this.socket.terminate());
  }
}

/** A WebSocket server in place of node `b`, controlled by the test. */
export async function fakeServer(
  servers: Site,
  options: ServerOptions = {},
): Promise<WebSocketServer> {
  servers.ports.delete('b');
  const server = new WebSocketServer({ ...options, server: await servers.open('b') });
  cleanups.push(() => {
    for (const socket of server.clients) socket.terminate();
    server.close();
  });
  return server;
}

export const welcome = '["rxraft",2,"ours","b"]';

export async function open(options: Options = {}): Promise<{ servers: Site; a: Node }> {
  const servers = new Site();
  await servers.open('a');
  servers.ports.set('b', 9);
  return { servers, a: new Node(servers, 'a', options) };
}

export async function pair(options: Options = {}): Promise<{ servers: Site; a: Node; b: Node }> {
  const servers = new Site();
  await servers.open('a');
  await servers.open('b');
  return { servers, a: new Node(servers, 'a', options), b: new Node(servers, 'b', options) };
}
