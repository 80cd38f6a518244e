/**
 * Checks that the clients of each interface report the right outcome: ok, fail or unknown. A wrong
 * outcome would report violations that did not happen, or hide real ones.
 */
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { WebSocketServer } from 'ws';
import { nodeProtocol } from '../../../../adapters/node/replica/protocol.js';
import type { NodeStatus } from '../../../../adapters/node/replica/protocol.js';
import { decodeRequests, encodeAnswer } from '../../../../adapters/node/rpc/protocol.js';
import { askStatus } from '../../../../adapters/node/server/ask-node.js';
import { program, until } from '../../processes/cluster.js';
import { DashboardChecker } from '../../../node/views/checker.js';
import { ChaosCluster } from '../chaos-cluster.js';
import { fetchMembers, DashboardPage } from '../dashboard-page.js';
import { commandLine, outcomeOf as outcomeOfExit } from './command-line.js';
import { batches, frames } from './frames.js';
import { http, outcomeOf as outcomeOfStatus } from './http.js';
import { dashboardForm } from './dashboard.js';
import { typedClient } from './key-value-client.js';
import type {
  ClientRequest,
  ClientConnection,
  Outcome,
  ClientInterface,
} from './client-interface.js';

const kinds: readonly ClientInterface[] = [frames, batches, http, typedClient, commandLine];
const named = kinds.map((kind) => [kind.name, kind] as const);

const put: ClientRequest = { op: 'put', key: 'a key', value: 'a' };

let connection: ClientConnection | null = null;

function connect(kind: ClientInterface, ...nodes: string[]): ClientConnection {
  connection = kind.open({ nodes: () => nodes, first: 0, program });
  return connection;
}

afterEach(() => {
  connection?.disconnect();
  connection = null;
});

let status: NodeStatus;

beforeAll(async () => {
  const cluster = await ChaosCluster.open(1, 1);
  await until('it leads', async () => cluster.leader !== null);
  status = (await askStatus(cluster.addresses[0] ?? '', 30_000)) as NodeStatus;
  await cluster.close(false);
});

describe('a running node', () => {
  let cluster: ChaosCluster;

  beforeAll(async () => {
    cluster = await ChaosCluster.open(1, 1);
    await until('it leads', async () => cluster.leader !== null);
  });
  afterAll(() => cluster.close(false));

  it.each(named)('%s: supports all operations', async (name, kind) => {
    const connection = connect(kind, ...cluster.addresses);
    const steps: readonly (readonly [Partial<ClientRequest>, Outcome])[] = [
      [{ op: 'get' }, { outcome: 'ok', result: null }],
      [{ op: 'delete' }, { outcome: 'ok', result: null }],
      [{ op: 'delete', expected: 'a' }, { outcome: 'fail' }],
      [{ op: 'cas', value: 'a', expected: 'b' }, { outcome: 'fail' }],
      [{ op: 'cas', value: 'a', expected: null }, { outcome: 'ok' }],
      [{ op: 'cas', value: 'a', expected: null }, { outcome: 'fail' }],
      [{ op: 'get' }, { outcome: 'ok', result: 'a' }],
      [{ op: 'cas', value: 'c d+', expected: 'a' }, { outcome: 'ok' }],
      [
        { op: 'get', isStale: true },
        { outcome: 'ok', result: 'c d+' },
      ],
      [{ op: 'delete', expected: 'a' }, { outcome: 'fail' }],
      [{ op: 'delete', expected: 'c d+' }, { outcome: 'ok' }],
      [{ op: 'put', value: 'e' }, { outcome: 'ok' }],
      [{ op: 'cas', value: 'f', expected: 'a' }, { outcome: 'fail' }],
      [{ op: 'cas', value: 'f', expected: 'e' }, { outcome: 'ok' }],
      [{ op: 'delete' }, { outcome: 'ok' }],
      [{ op: 'get' }, { outcome: 'ok', result: null }],
    ];
    for (const [request, outcome] of steps) {
      const whole = { ...put, value: undefined, ...request, key: `of ${name}` };
      expect([request, await connection.send(whole)]).toEqual([request, outcome]);
    }
  });

  it.each(named)('%s: supports concurrent requests', async (name, kind) => {
    const connection = connect(kind, ...cluster.addresses);
    const values = ['1', '2', '3', '4'];
    const request = values.map((value) => ({ ...put, key: `${value} of ${name}`, value }));
    const outcomes = await Promise.all(request.map((each) => connection.send(each)));
    expect(outcomes).toEqual(values.map(() => ({ outcome: 'ok' })));
  });
});

/** For each received frame or HTTP request, the number of requests in it. */
let requests: number[] = [];
let server: Server;
let address: string;

/**
 * A server that calls `onRequest` for HTTP requests, and closes a WebSocket after its first frame.
 * It answers the request for the status, which the command line sends before a write.
 */
async function listen(onRequest: Parameters<typeof createServer>[1]): Promise<void> {
  requests = [];
  server = createServer((request, response) => {
    requests.push(1);
    onRequest?.(request, response);
  });
  const sockets = new WebSocketServer({ server });
  sockets.on('connection', (socket) => {
    socket.on('message', (data: Buffer) => {
      const asked = decodeRequests(nodeProtocol(), data)[0]?.asked;
      if (asked?.request.type === 'status') {
        return socket.send(encodeAnswer(nodeProtocol(), asked.id, { type: 'status', status }));
      }
      // The first byte of a batch has the number of its requests.
      requests.push((data[0] ?? 0) & 0x0f);
      socket.terminate();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function close(): Promise<void> {
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
}

describe('the dashboard', () => {
  const checker = new DashboardChecker();
  let cluster: ChaosCluster;
  const openPage = async (address: string): Promise<DashboardPage | null> => {
    const members = await fetchMembers(address);
    const onNew = (): void => undefined;
    return (
      members &&
      new DashboardPage({ name: 'page', checker, members, followsMembers: true, onNewFrame: onNew })
    );
  };
  /** Repeats the request until a node answers. */
  const answerOf = async (request: ClientRequest): Promise<Outcome> => {
    let outcome: Outcome | null = null;
    const isAnswered = async (): Promise<boolean> => {
      outcome = (await connection?.send(request)) ?? null;
      return outcome !== null;
    };
    await until('a node answers', isAnswered);
    return outcome ?? { outcome: 'fail' };
  };

  beforeAll(async () => {
    cluster = await ChaosCluster.open(1, 1);
    await until('it leads', async () => cluster.leader !== null);
  });
  afterAll(() => cluster.close(false));

  it('supports put and get', async () => {
    connect(dashboardForm(openPage), ...cluster.addresses);
    const get = { op: 'get', key: put.key } as const;
    expect(await answerOf(get)).toEqual({ outcome: 'ok', result: null });
    expect(await answerOf(put)).toEqual({ outcome: 'ok' });
    expect(await answerOf(get)).toEqual({ outcome: 'ok', result: 'a' });
    expect(checker.check()).toEqual([]);
    expect(checker.counts.answers).toBe(3);
  });

  it('reports an unknown outcome if the node hangs', async () => {
    const connection = connect(dashboardForm(openPage), ...cluster.addresses);
    await answerOf(put);
    for (const member of cluster.members) member.pause();
    const outcome = connection.send(put);
    setTimeout(() => connection.disconnect(), 100);
    expect(await outcome).toEqual({ outcome: 'unknown' });
    for (const member of cluster.members) member.resume();
  });

  it('sends nothing to a stopped node', async () => {
    for (const member of cluster.members) await member.stop();
    expect(await connect(dashboardForm(openPage), ...cluster.addresses).send(put)).toBe(null);
  });
});

describe('a lost node', () => {
  it.each(named)(
    '%s: reports no unknown outcome if the node was never reachable',
    async (_, kind) => {
      await listen(undefined);
      await close();
      const outcome = await connect(kind, address).send(put);
      expect([null, 'fail']).toContain(outcome === null ? null : outcome.outcome);
    },
  );

  it.each(named)('%s: reports an unknown outcome if the connection breaks', async (name, kind) => {
    await listen(({ socket }) => socket.destroy());
    expect(await connect(kind, address).send(put)).toEqual({ outcome: 'unknown' });
    // The typed client repeats the request, which a cluster applies once.
    if (name !== 'typed') expect(requests.length).toBe(1);
    await close();
  });

  it('http: reports an unknown outcome if the answer is incomplete', async () => {
    await listen((_, response) => {
      response.writeHead(200, { 'content-length': 10 });
      response.write('half');
      setTimeout(() => response.destroy(), 20);
    });
    expect(await connect(http, address).send({ op: 'get', key: 'x' })).toEqual({
      outcome: 'unknown',
    });
    await close();
  });

  it('http: reports an unknown outcome if a keep-alive connection breaks', async () => {
    let connections = 0;
    await listen((request, response) => {
      if (requests.length === 1) response.writeHead(204).end();
      else request.socket.resetAndDestroy();
    });
    server.on('connection', () => (connections += 1));
    const connection = connect(http, address);
    expect(await connection.send(put)).toEqual({ outcome: 'ok' });
    expect(await connection.send(put)).toEqual({ outcome: 'unknown' });
    expect(connections).toBe(1);
    await close();
  });
});

it('batches: sends concurrent requests in one frame', async () => {
  await listen(undefined);
  const connection = connect(batches, address);
  const outcomes = await Promise.all([put, put, put].map((request) => connection.send(request)));
  expect(outcomes).toEqual([put, put, put].map(() => ({ outcome: 'unknown' })));
  expect(requests).toEqual([3]);
  await close();
});

describe('an unexpected answer', () => {
  const reply = (status: number, reason = ''): Parameters<typeof outcomeOfStatus>[1] => ({
    status,
    body: Buffer.from(JSON.stringify({ error: { reason } })),
  });

  it.each([
    [put, reply(200)],
    [put, reply(404, 'missing')],
    [put, reply(400)],
    [{ ...put, op: 'get' } as const, reply(204)],
    [{ ...put, op: 'get' } as const, reply(404, 'noSuchPath')],
    [put, reply(412)],
  ])('throws: %j %j', (request, answer) => {
    expect(() => outcomeOfStatus(request, answer)).toThrow('unexpected answer to a');
  });

  it('throws: the exit code for wrong usage', () => {
    const ran = { code: 2, stdout: Buffer.of(), stderr: '' };
    expect(() => outcomeOfExit(put, ran)).toThrow('unexpected answer to a');
  });
});
