/** Certificates, tokens and rights, with real sockets and nodes. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import type { RequestListener } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { createSecureContext, connect as tlsConnect } from 'node:tls';
import { filter, firstValueFrom, of } from 'rxjs';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
  vi,
} from 'vitest';
import {
  addAuthority,
  makeCertificates,
} from '../../../../adapters/tools/cli/cluster/certs-command.js';
import { openSocket, peerPath } from '../../../../adapters/network/websocket/connection.js';
import { encodeHello } from '../../../../adapters/network/websocket/handshake.js';
import type { DialTls } from '../../../../adapters/network/websocket/options.js';
import type { NodeAnswer, NodeRequest } from '../../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../../adapters/node/replica/protocol.js';
import type { Identity } from '../../../../adapters/node/rpc/identity.js';
import type { Connection } from '../../../../adapters/node/rpc/connection.js';
import { connect } from '../../../../adapters/node/server/node-connection.js';
import type { Failure } from '../../../../adapters/node/rpc/protocol.js';
import { Certificates } from '../../../../adapters/node/server/security/certificates.js';
import type { HostEvent } from '../../../../adapters/node/server/events.js';
import type { Replica, ReplicaOptions } from '../../../../adapters/node/reducer/replica.js';
import { replica } from '../../../../adapters/node/reducer/replica.js';
import { freeAddresses } from '../../../free-addresses.js';

type Counter = Replica<number, number, number>;

const reducer = (sum: number, by: number): { state: number; result: number } => ({
  state: sum + by,
  result: sum + by,
});

/** The certificates of the cluster, and those of another authority. */
let certs: string;
let foreign: string;
let folder: string;
let nodes: Record<string, string>;
let running: Counter[];
let open: Connection<NodeRequest, NodeAnswer>[];

beforeAll(async () => {
  certs = await mkdtemp(join(tmpdir(), 'certs-'));
  foreign = await mkdtemp(join(tmpdir(), 'certs-'));
  const client = ['reader=read', 'writer=write', 'shop=write shop/'];
  const options = { peers: 'a=127.0.0.1:1,b=127.0.0.1:2,c=127.0.0.1:3', client, days: 365 };
  await makeCertificates(certs, options);
  await makeCertificates(foreign, options);
});
afterAll(async () => {
  for (const each of [certs, foreign]) await rm(each, { recursive: true, force: true });
});
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'secure-'));
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  nodes = { a, b, c };
  running = [];
  open = [];
});
afterEach(async () => {
  for (const each of open) each.close();
  await Promise.all(running.map((node) => node.stop().catch(() => undefined)));
  await rm(folder, { recursive: true, force: true });
});

function start(id: string, options: Partial<ReplicaOptions<number, number, number>> = {}): Counter {
  const parts = { id, nodes, folder: join(folder, id), reducer, initialState: 0 };
  const node = replica({ ...parts, timeoutMs: 20_000, certs: join(certs, id), ...options });
  running.push(node);
  return node;
}

const tlsOf = (name: string, authority = certs, token?: string): DialTls =>
  new Certificates(join(authority, name), token).dial();

async function dial(
  tls: DialTls | undefined,
  id = 'a',
): Promise<Connection<NodeRequest, NodeAnswer>> {
  const connection = await connect(nodes[id] ?? '', nodeProtocol(), { tls });
  open.push(connection);
  return connection;
}

const withoutCertificate = ({ ca, minVersion, checkServerIdentity }: DialTls): DialTls => ({
  ca,
  minVersion,
  checkServerIdentity,
});

const add: NodeRequest = { type: 'dispatch', requestId: null, command: Uint8Array.of(1) };
const outcome = (answer: NodeAnswer | Failure): string =>
  answer.type === 'refused' ? answer.reason : answer.type;

/** Starts three nodes. Resolves with the ids of the leader and a follower. */
async function cluster(
  options: Partial<ReplicaOptions<number, number, number>> = {},
): Promise<readonly [leader: string, follower: string]> {
  const [a] = ['a', 'b', 'c'].map((id) => start(id, options)) as [Counter];
  const leader = await firstValueFrom(a.leader$.pipe(filter((id) => id !== null)));
  return [leader, ['a', 'b', 'c'].find((id) => id !== leader) ?? ''];
}

/** Starts a cluster of the node a alone. */
async function alone(
  options: Partial<ReplicaOptions<number, number, number>> = {},
): Promise<Counter> {
  const a = start('a', { nodes: { a: nodes['a'] ?? '' }, ...options });
  await a.dispatch(1);
  return a;
}

/** The status and the body of an HTTPS request. */
function get(
  path: string,
  { headers, ...tls }: Omit<Partial<DialTls>, 'headers'> & { headers?: object } = {},
  method = 'GET',
): Promise<{ status: number | undefined; headers: NodeJS.Dict<string | string[]>; body: string }> {
  return new Promise((resolve, reject) => {
    const options = {
      method,
      headers: { ...headers },
      agent: false as const,
      rejectUnauthorized: false,
      ...tls,
    };
    const url = `https://${nodes['a']}${path}`;
    httpsRequest(url, options, (response) => {
      let body = '';
      response.on('data', (text: Buffer) => (body += text.toString()));
      response.on('end', () =>
        resolve({ status: response.statusCode, headers: response.headers, body }),
      );
    })
      .on('error', reject)
      .end();
  });
}

/** A connection to `a` that resumes a TLS session without a certificate. */
async function resumed(): Promise<TLSSocket> {
  const [host = '', port = ''] = (nodes['a'] ?? '').split(':');
  const options = { host, port: Number(port), rejectUnauthorized: false };
  const first = tlsConnect(options);
  const session = await new Promise<Buffer>((resolve) => {
    first.on('session', resolve);
    first.write('GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n');
  });
  first.destroy();
  return tlsConnect({ ...options, session });
}

describe('nodes with certificates', () => {
  it('replicate, and forward to the leader', async () => {
    const [a, b, c] = [start('a'), start('b'), start('c')] as const;
    const sums = await Promise.all([a, b, c].map((node) => node.dispatch(1)));
    expect(sums.sort()).toEqual([1, 2, 3]);
    expect(await Promise.all([a, b, c].map((node) => node.read((sum) => sum)))).toEqual([3, 3, 3]);
  });

  it('reject a peer whose certificate has another id (H2)', async () => {
    const events: HostEvent[] = [];
    await alone({ onEvent: (event) => events.push(event) });
    const socket = openSocket(`${nodes['a']}${peerPath}`, [], tlsOf('b'), {});
    const hello = { cluster: 'replica', from: 'c', to: 'a', use: 'messages' } as const;
    socket.on('open', () => socket.send(encodeHello({ ...hello, token: '', voters: '' })));
    const answer = await new Promise((resolve) => socket.on('message', resolve));
    expect(String(answer)).toBe('["refused","certificate"]');
    const refused = { type: 'refused', from: 'c', reason: 'certificate' };
    expect(events).toContainEqual({ type: 'network', event: refused });
  });

  it('say so if a new node has the certificate of another authority', async () => {
    const warnings: string[] = [];
    start('a');
    start('b', { certs: join(foreign, 'b'), onWarning: (text) => warnings.push(text) });
    await expect
      .poll(() => warnings.join('\n'))
      .toMatch(/b can't reach a at .*: its certificate is from another authority/);
  });

  it('refuse to start with the certificate of another node', () => {
    expect(() => start('a', { certs: join(certs, 'b') })).toThrow(
      /has the certificate of b, but needs that of the node a/,
    );
    expect(() => start('a', { certs: join(certs, 'operator') })).toThrow('of operator');
    expect(() => start('a', { certs: folder })).toThrow('has no valid certificates');
  });

  it('may listen beyond loopback', () => {
    const far = { nodes: { a: '192.0.2.1:7101' } };
    expect(() => start('a', { ...far, certs: undefined })).toThrow('rxraft certs');
  });
});

describe('a client', () => {
  it.each([
    ['no certificate', (): DialTls => withoutCertificate(tlsOf('reader'))],
    ['one of another authority', () => ({ ...tlsOf('reader', foreign), ca: tlsOf('reader').ca })],
  ])('with %s is refused', async (_, tls) => {
    await alone();
    await expect(dial(tls())).rejects.toThrow('needs a certificate or a token of its cluster');
  });

  it('without TLS gets no answer, and does not accept a node of another authority', async () => {
    await alone();
    await expect(dial(undefined)).rejects.toThrow();
    await expect(dial(tlsOf('reader', foreign))).rejects.toThrow('certificate');
    // The certificate of a client is not that of a node.
    const to = new Certificates(join(certs, 'reader')).dial('b');
    await expect(dial(to)).rejects.toThrow('has no certificate of the node b');
  });

  it.each([
    ['reader', ['status', 'forbidden', 'forbidden']],
    ['writer', ['status', 'result', 'forbidden']],
    ['operator', ['status', 'result', 'changeRefused']],
  ])('with the role of %s may do this on all nodes', async (name, expected) => {
    for (const id of await cluster()) {
      const client = await dial(tlsOf(name), id);
      const requests: NodeRequest[] = [{ type: 'status' }, add, { type: 'remove', id: 'x' }];
      const answers = await Promise.all(requests.map((each) => client.ask(each)));
      expect(answers.map(outcome), id).toEqual(expected);
    }
  });

  it('is also checked by the leader, which trusts only nodes', async () => {
    const [leader, follower] = await cluster();
    const reader: Identity = { name: 'r', role: 'read', prefixes: [], address: '' };
    const peer = await dial(tlsOf(follower), leader);
    expect(outcome(await peer.ask(add, reader))).toBe('forbidden');
    expect(outcome(await peer.ask(add, { ...reader, role: 'write' }))).toBe('result');
    const client = await dial(tlsOf('reader'), leader);
    expect(outcome(await client.ask(add, { ...reader, role: 'admin' }))).toBe('forbidden');
  });

  it('is checked by the program', async () => {
    const seen: string[] = [];
    const authorize: ReplicaOptions<number, number, number>['authorize'] = (who, request) => {
      seen.push(`${who.name} ${request.type}`);
      return request.type === 'dispatch' && request.command === 1;
    };
    const [, follower] = await cluster({ authorize });
    const client = await dial(tlsOf('shop'), follower);
    expect(outcome(await client.ask(add))).toBe('result');
    expect(outcome(await client.ask({ ...add, command: Uint8Array.of(2) }))).toBe('forbidden');
    expect(outcome(await client.ask({ type: 'readIndex' }))).toBe('forbidden');
    expect(seen).toEqual(['shop dispatch', 'shop dispatch', 'shop dispatch', 'shop read']);
    // The program itself is not asked.
    expect(await running[0]?.dispatch(5)).toBe(6);
  });

  it.each([
    ['a promise', async () => false, 'promise'],
    ['a rejected promise', () => Promise.reject(new Error('no database')), 'promise'],
    ['an Observable', () => of(false), 'does not allow'],
  ])('is refused if authorize returns %s', async (_, authorize, text) => {
    await alone({ authorize: authorize as never });
    const answer = await (await dial(tlsOf('writer'))).ask(add);
    expect(answer).toMatchObject({
      reason: 'forbidden',
      text: expect.stringContaining(text) as string,
    });
  });

  it('can have a token', async () => {
    const tokens = join(folder, 'tokens');
    await writeFile(tokens, '# comment\n\nsecret-of-the-shop  shop  write\n');
    await alone({ tokens });
    const tls = tlsOf('.', certs, 'secret-of-the-shop');
    expect(outcome(await (await dial(tls)).ask(add))).toBe('result');
    await expect(dial(tlsOf('.', certs, 'secret-of-the-shoq'))).rejects.toThrow('token');
    await writeFile(tokens, 'secret-of-the-shop  shop  wriet\n');
    const wrong = (): unknown => start('a', { tokens });
    expect(wrong).toThrow(/line 1 of .* is invalid/);
    expect(wrong).not.toThrow(/secret/);
  });

  it('gets only the health over HTTP without a certificate', async () => {
    await alone();
    const answers = await Promise.all(
      ['/health', '/ready', '/status', '/', '/cluster.json'].map((path) => get(path)),
    );
    const statuses = answers.map(({ status }) => status);
    expect([statuses[0], ...statuses.slice(2)]).toEqual([200, 401, 401, 401]);
    expect((await get('/status', tlsOf('reader'))).status).toBe(200);
    // Behind a proxy, which sends the name that it has for this node.
    const headers = { host: 'upstream' };
    expect((await get('/status', { ...tlsOf('reader'), headers })).status).toBe(200);
  });

  it('with http:// is told to use https://', async () => {
    await alone();
    const reply = await fetch(`http://${nodes['a']}/health`);
    expect([reply.status, await reply.text()]).toEqual([400, expect.stringContaining('https://')]);
  });

  it('is asked for a certificate before the program handles its request', async () => {
    const onRequest: RequestListener = (_, response) => response.end('hello');
    await alone({ onRequest });
    expect((await get('/shop')).status).toBe(401);
    expect((await get('/shop', tlsOf('reader'))).body).toBe('hello');
  });

  it('can not open the connection of a node', async () => {
    await alone();
    const socket = openSocket(`${nodes['a']}${peerPath}`, [], tlsOf('operator'), {});
    const [error] = (await once(socket, 'error')) as [Error];
    expect(error.message).toContain('401');
  });

  it('can not end a node with a command whose name in the audit log is no text', async () => {
    const audit = join(folder, 'audit');
    await alone({ audit, auditName: (by) => by as unknown as string });
    const client = await dial(tlsOf('writer'));
    expect(outcome(await client.ask(add))).toBe('result');
    expect(await readFile(audit, 'utf8')).toMatch(/"what":"\d+"/);
  });

  it('gets its result even if the program throws when the audit log fails', async () => {
    const onEvent = ({ type }: { readonly type: string }): void => {
      if (type === 'auditEnded') throw new Error('the logger has failed');
    };
    await alone({ audit: existsSync('/dev/full') ? '/dev/full' : join(folder, 'audit'), onEvent });
    const client = await dial(tlsOf('writer'));
    expect(outcome(await client.ask(add))).toBe('result');
  });

  it('can not pass a request off as forwarded, or speak for a node that starts', async () => {
    const audit = join(folder, 'audit');
    await alone({ audit, auditName: (by) => `add a ${typeof by}` });
    const forwarded = { tls: tlsOf('writer'), forwarded: true };
    const client = await connect(nodes['a'] ?? '', nodeProtocol(), forwarded);
    open.push(client);
    expect(outcome(await client.ask(add))).toBe('result');
    expect(await readFile(audit, 'utf8')).toContain('"what":"add a number"');
    const own = { run: 1, generation: 99, term: 1, lastIndex: 1, address: nodes['b'] ?? '' };
    const peer = await dial(tlsOf('b'));
    expect(outcome(await peer.ask({ type: 'start', id: 'c', ...own }))).toBe('forbidden');
    expect(outcome(await peer.ask({ type: 'start', id: 'b', ...own }))).toBe('started');
  });

  it('does not end the node by many requests in a resumed session', async () => {
    const a = await alone();
    const second = await resumed();
    const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\n';
    second.write(
      'GET /?% HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(101) +
        `GET /client HTTP/1.1\r\nHost: a\r\n${upgrade}\r\n`,
    );
    await once(
      second.on('error', () => undefined),
      'close',
    );
    expect(await a.dispatch(1)).toBe(2);
  });

  it('has no rights in a resumed session without a certificate', async () => {
    await alone();
    const second = await resumed();
    const answer = await reply(second, 'GET /status HTTP/1.1\r\nHost: localhost\r\n\r\n');
    expect(second.isSessionReused()).toBe(true);
    expect(answer).toMatch(/^HTTP\/1.1 401/);
    second.destroy();
  });
});

describe('the files of a running node', () => {
  /** What happens after the node has read its files again. */
  const minute = (): Promise<unknown> => vi.advanceTimersByTimeAsync(60_000);

  beforeEach(() => {
    // Only this interval: sockets and disks work in real time.
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  });
  afterEach(() => {
    vi.useRealTimers();
  });

  it('are read again: new certificates and tokens count at once, invalid ones never', async () => {
    const own = join(folder, 'certs');
    const tokens = join(folder, 'tokens');
    await cp(join(certs, 'a'), own, { recursive: true });
    await writeFile(tokens, 'secret-of-the-shop  shop  write\n');
    const events: HostEvent[] = [];
    const onEvent = (event: HostEvent): void => void events.push(event);
    const a = await alone({ certs: own, tokens, onEvent });
    const client = await dial(tlsOf('.', certs, 'secret-of-the-shop'));
    const serial = async (): Promise<string> => {
      const [host = '', port = ''] = (nodes['a'] ?? '').split(':');
      const socket = tlsConnect({ host, port: Number(port), rejectUnauthorized: false });
      await once(socket, 'secureConnect');
      const { serialNumber } = socket.getPeerCertificate();
      socket.destroy();
      return serialNumber;
    };
    const before = await serial();

    await makeCertificates(certs, { peers: 'a=127.0.0.1:1', client: [], days: 1 });
    await cp(join(certs, 'a'), own, { recursive: true });
    await writeFile(tokens, 'secret-of-the-bank  bank  read\n');
    await minute();
    expect(await serial()).not.toBe(before);
    const until = expect.any(Date) as Date;
    expect(events).toContainEqual({ type: 'certificateExpires', until });
    await expect.poll(() => client.isOpen).toBe(false);
    await expect(dial(tlsOf('.', certs, 'secret-of-the-shop'))).rejects.toThrow('token');
    expect(outcome(await (await dial(tlsOf('.', certs, 'secret-of-the-bank'))).ask(add))).toBe(
      'forbidden',
    );

    await cp(join(certs, 'b'), own, { recursive: true });
    await minute();
    await minute();
    const refusals = events.filter(({ type }) => type === 'certsRefused');
    expect(refusals).toEqual([
      { type: 'certsRefused', cause: expect.stringContaining('the certificate of b') as string },
    ]);
    expect((await get('/status', tlsOf('reader'))).body).toMatch(/new certificate.*keeps its old/);
    expect((await get('/metrics', tlsOf('reader'))).body).toContain('{kind="renewal"} 1');
    expect(await a.dispatch(1)).toBe(2);
  });
});

it('trusts an old and a new authority while certificates are renewed', async () => {
  const renewed = join(folder, 'certs');
  await cp(certs, renewed, { recursive: true });
  const options = { peers: 'a=127.0.0.1:1,b=127.0.0.1:2,c=127.0.0.1:3', client: [], days: 365 };
  const copyOf = async (id: string): Promise<string> => {
    await cp(join(renewed, id), join(folder, `certs-${id}`), { recursive: true });
    return join(folder, `certs-${id}`);
  };
  await addAuthority(renewed);
  // All nodes trust both. Then one after the other gets a certificate of the new authority.
  const [a, b, c] = [await copyOf('a'), await copyOf('b'), await copyOf('c')];
  await makeCertificates(renewed, options);
  await copyOf('b');
  const running = [start('a', { certs: a }), start('b', { certs: b }), start('c', { certs: c })];
  const sums = await Promise.all(running.map((node) => node.dispatch(1)));
  expect(sums.sort()).toEqual([1, 2, 3]);
});

it('ends the connections of an authority that is not trusted any more', async () => {
  const own = join(folder, 'certs');
  await cp(join(certs, 'a'), own, { recursive: true });
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  try {
    await alone({ certs: own });
    const client = await dial(tlsOf('operator'));
    await cp(join(foreign, 'a'), own, { recursive: true });
    await vi.advanceTimersByTimeAsync(60_000);
    await expect.poll(() => client.isOpen).toBe(false);
    expect(outcome(await (await dial(tlsOf('operator', foreign))).ask(add))).toBe('result');
  } finally {
    vi.useRealTimers();
  }
});

it('a new address can open more connections at once than it could without a certificate', async () => {
  await alone();
  const options = { tls: tlsOf('writer'), connectTimeoutMs: 20_000 };
  const opening = Array.from({ length: 80 }, () =>
    connect(nodes['a'] ?? '', nodeProtocol(), options),
  );
  const clients = await Promise.all(opening);
  open.push(...clients);
  expect(clients.every(({ isOpen }) => isOpen)).toBe(true);
});

it('/metrics counts the requests that were refused before they reached the log', async () => {
  await alone({ onRequest: (_, response) => response.end() });
  await get('/status');
  await dial(withoutCertificate(tlsOf('reader'))).catch(() => undefined);
  await get('/status', { ...tlsOf('reader'), headers: { origin: 'https://other.example' } });
  await get('/shop', tlsOf('reader'), 'POST');
  await (await dial(tlsOf('reader'))).ask(add);
  const { body } = await get('/metrics', tlsOf('reader'));
  expect(body.match(/(?<=^rxraft_server_requests_refused_total).*/gm)).toEqual([
    '{reason="unidentified"} 2',
    '{reason="origin"} 1',
    '{reason="forbidden"} 2',
  ]);
});

describe('the audit log', () => {
  it('has who has asked for which change, and its outcome, but no values', async () => {
    const path = join(folder, 'audit');
    await alone({ audit: path });
    const writer = await dial(tlsOf('writer'));
    await writer.ask(add);
    await writer.ask({ type: 'readIndex' });
    const voters = Array.from({ length: 9 }, (_, at) => `${at}`.repeat(50));
    for (let count = 0; count < 150; count += 1) {
      await writer.ask({ type: 'changeVoters', voters });
    }
    const lines = (await readFile(path, 'utf8')).trim().split('\n');
    const client = {
      who: 'writer',
      role: 'write',
      from: '127.0.0.1',
      at: expect.any(String) as string,
    };
    expect(lines.slice(0, 2).map((line): unknown => JSON.parse(line))).toEqual([
      { ...client, what: 'dispatch', outcome: 'done' },
      { ...client, what: `changeVoters ${voters.join(' ')}`, outcome: 'forbidden' },
    ]);
    // The refusals of a client can not push out what others have done.
    expect(lines).toHaveLength(101);
  });
});

describe('a browser', () => {
  const link = async (tls?: Partial<DialTls>) => get('/dashboard/login', tls, 'POST');

  it('logs in with a link, which works once', async () => {
    await alone();
    expect((await link()).status).toBe(401);
    const { path } = JSON.parse((await link(tlsOf('reader'))).body) as { readonly path: string };
    const { status, headers } = await get(path);
    expect(status).toBe(200);
    expect((await get(path)).status).toBe(403);
    const [cookie = ''] = [headers['set-cookie'] ?? ''].flat();
    expect(cookie).toMatch(/; Path=\/; Secure; HttpOnly; SameSite=Strict; Max-Age=\d+$/);
    const [pair = ''] = cookie.split(';');
    const ask = (each: string) => get('/status', { headers: { cookie: each } });
    expect((await link({ headers: { cookie: pair } } as never)).status).toBe(401);
    expect((await ask(pair)).status).toBe(200);
    expect((await ask(`${pair}x`)).status).toBe(401);
  });

  /** The headers of a browser that has logged in with a link of this client. */
  async function session(tls: DialTls): Promise<{ cookie: string }> {
    const { path } = JSON.parse((await link(tls)).body) as { readonly path: string };
    const [cookie = ''] = [(await get(path)).headers['set-cookie'] ?? ''].flat();
    return { cookie: cookie.split(';')[0] ?? '' };
  }

  it('loses its session and its links with the token or certificate that made them', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] });
    onTestFinished(() => void vi.useRealTimers());
    const tokens = join(folder, 'tokens');
    await writeFile(tokens, 'secret-of-the-shop shop write\nsecret-of-the-bank bank read\n');
    await alone({ tokens });
    // Without its token, the session must not get the rights of the certificate.
    const shop = tlsOf('operator', certs, 'secret-of-the-shop');
    const clients = [shop, tlsOf('.', certs, 'secret-of-the-bank'), tlsOf('reader')];
    const sessions = await Promise.all(clients.map(session));
    const { path } = JSON.parse((await link(shop)).body) as { readonly path: string };
    const statuses = async (): Promise<unknown> => {
      await vi.advanceTimersByTimeAsync(60_000);
      const replies = await Promise.all(sessions.map((headers) => get('/status', { headers })));
      return replies.map(({ status }) => status);
    };
    expect(await statuses()).toEqual([200, 200, 200]);
    await writeFile(tokens, 'secret-of-the-bank bank read\n');
    expect(await statuses()).toEqual([401, 200, 200]);
    expect((await get(path)).status).toBe(403);
    vi.setSystemTime(Date.now() + 366 * 24 * 3600_000);
    expect(await statuses()).toEqual([401, 200, 401]);
  });

  it('has its own address, not that of the client that made the link', async () => {
    await alone({ onRequest: (_, response, who) => response.end(`${who.name} ${who.address}`) });
    const browser = { headers: await session(tlsOf('reader')), localAddress: '127.0.0.2' };
    expect((await get('/shop', browser)).body).toBe('reader 127.0.0.2');
  });
});

function reply(socket: TLSSocket, text: string): Promise<string> {
  return new Promise((resolve) => {
    socket.on('data', (data: Buffer) => resolve(data.toString()));
    socket.write(text);
  });
}

it('a node ignores an offer of HTTP/2 that a proxy passes on', async () => {
  await alone();
  const headers = { connection: 'Upgrade', upgrade: 'h2c' };
  expect(await get('/status', { ...tlsOf('reader'), headers })).toMatchObject({ status: 200 });
});

it('a certificate and its key can be joined into one file, as HAProxy needs it', () => {
  const { cert, key } = tlsOf('reader');
  const both = [cert, key].map(String).join('');
  expect(() => createSecureContext({ cert: both, key: both })).not.toThrow();
});

it('a node delays most TLS handshakes of an address without a known client', async () => {
  await alone();
  // The limit would allow further handshakes as time passes.
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  const port = Number(nodes['a']?.split(':')[1]);
  const options = { host: '127.0.0.1', port, localAddress: '127.0.0.2', rejectUnauthorized: false };
  let handshakes = 0;
  const sockets = Array.from({ length: 60 }, () => tlsConnect(options, () => (handshakes += 1)));
  try {
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    await expect.poll(() => handshakes).toBeGreaterThanOrEqual(10);
    // The node accepts this connection after all others.
    await dial(tlsOf('operator'));
    // One more follows each second.
    expect(handshakes).toBeLessThan(50);
  } finally {
    clock.mockRestore();
    for (const socket of sockets) socket.destroy();
  }
});
