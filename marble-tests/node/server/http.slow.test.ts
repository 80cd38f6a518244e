/** `/kv/KEY`, `/status`, `/health` and `/ready` over HTTP, in front of a fake node. */
import type { IncomingHttpHeaders, Server } from 'node:http';
import { createServer, request as httpRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:net';
import type { Subscription } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import type { Answer, Request } from '../../../adapters/data/key-value/protocol.js';
import type { NodeStatus } from '../../../adapters/node/replica/protocol.js';
import { maxValueBytes } from '../../../adapters/data/store/commands.js';
import { etagOf } from '../../../adapters/data/key-value/server/http/conditions.js';
import { storeRoutes } from '../../../adapters/data/key-value/server/http/routes.js';
import { Admission } from '../../../adapters/node/rpc/admission.js';
import { defaultLimits } from '../../../adapters/state-machine/options.js';
import type { HttpOptions } from '../../../adapters/node/server/http.js';
import { serveHttp } from '../../../adapters/node/server/http.js';

let server: Server;
let serving: Subscription;
let port: number;
let received: Request[] = [];

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));
const status = { id: 'n1', role: 'leader' } as unknown as NodeStatus;

async function open(
  answer: Answer | ((request: Request) => Promise<Answer>) = { type: 'done' },
  options: Partial<HttpOptions> = {},
): Promise<void> {
  received = [];
  const ask = async (request: Request): Promise<Answer> => {
    received.push(request);
    return typeof answer === 'function' ? answer(request) : answer;
  };
  server = createServer({ requestTimeout: 2000, connectionsCheckingInterval: 50 });
  serving = serveHttp(server, {
    origins: [],
    addresses: () => [],
    status: () => status,
    routes: storeRoutes(() => ({
      ask,
      hasTransactions: false,
      history: () => null,
      watch: () => null,
    })),
    verdict: async () => 'Healthy.',
    metrics: async () => 'up 1\n',
    unreadiness: async () => null,
    ...options,
    limits: { refusalDelayMs: 1, ...options.limits },
  }).subscribe();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  port = (server.address() as AddressInfo).port;
}

afterEach(async () => {
  serving.unsubscribe();
  for (const event of ['request', 'checkContinue', 'clientError']) {
    expect(server.listenerCount(event)).toBe(0);
  }
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

interface Replied {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  /** The reason of an error reply. */
  readonly reason: string | null;
}

/** Sends one request with this exact path, and reads the whole reply. */
function ask(
  method: string,
  path: string,
  options: { headers?: Record<string, string>; body?: Uint8Array | string } = {},
): Promise<Replied> {
  const { headers = {}, body } = options;
  return new Promise((resolve, reject) => {
    const sent = httpRequest({ host: '127.0.0.1', port, method, path, headers }, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('end', () => {
        const all = Buffer.concat(chunks);
        const isError = (response.statusCode ?? 0) >= 400 && all.length > 0;
        const reason = isError
          ? (JSON.parse(all.toString()) as { error: { reason: string } }).error.reason
          : null;
        const { statusCode = 0, headers: replied } = response;
        resolve({ status: statusCode, headers: replied, body: all, reason });
      });
    });
    sent.on('error', reject);
    sent.end(body);
  });
}

/** Resolves when so many requests have arrived. */
function requestsArrived(count: number): Promise<void> {
  return new Promise((resolve) => {
    let left = count;
    const onRequest = (): void => {
      left -= 1;
      if (left > 0) return;
      server.off('request', onRequest);
      resolve();
    };
    server.on('request', onRequest);
  });
}

/** Sends these bytes on a new connection, and reads until it is closed. */
function raw(text: string): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    let output = '';
    socket.on('data', (chunk: Buffer) => (output += chunk.toString('latin1')));
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(output));
    socket.write(Buffer.from(text, 'latin1'));
  });
}

describe('a key', () => {
  it('is the rest of the path after /kv/', async () => {
    await open({ type: 'value', value: bytes('x') });
    const keys: [string, Uint8Array][] = [
      ['color', bytes('color')],
      ['', bytes('')],
      ['a/b//c', bytes('a/b//c')],
      ['a%2Fb%2f%00%FF', new Uint8Array([97, 47, 98, 47, 0, 255])],
      ['a+b', bytes('a+b')],
      ['%25', bytes('%')],
      ['%D0%BA', bytes('к')],
      ['__proto__', bytes('__proto__')],
      ['..%2f..', bytes('../..')],
    ];
    for (const [path, key] of keys) {
      expect((await ask('GET', `/kv/${path}`)).status).toBe(200);
      expect(received.at(-1)).toEqual({ type: 'get', key, stale: false });
    }
  });

  it('is refused with a hint if it is not encoded', async () => {
    await open();
    const line = `GET /kv/${Buffer.from('к').toString('latin1')} HTTP/1.1`;
    expect(await raw(`${line}\r\nHost: localhost\r\n\r\n`)).toMatch(/ 400 .*percent-encoded/s);
  });

  it('is put, read and deleted', async () => {
    const value = new Uint8Array(Array.from({ length: 256 }, (_, i) => i));
    const key = bytes('k');
    await open(async ({ type }) => (type === 'get' ? { type: 'value', value } : { type: 'done' }));
    const put = await ask('PUT', '/kv/k', { body: value });
    expect([put.status, put.body.length, put.headers.etag]).toEqual([204, 0, etagOf(value)]);
    expect(received).toEqual([
      { type: 'command', command: { type: 'put', key, value, condition: null } },
    ]);
    const got = await ask('GET', '/kv/k');
    expect(new Uint8Array(got.body)).toEqual(value);
    expect(got.headers).toMatchObject({
      'content-type': 'application/octet-stream',
      'content-length': '256',
      'x-content-type-options': 'nosniff',
      'cache-control': 'no-store',
      etag: etagOf(value),
    });
    expect(got.headers['access-control-allow-origin']).toBe(undefined);
    const head = await ask('HEAD', '/kv/k');
    expect([head.status, head.headers['content-length'], head.body.length]).toEqual([
      200,
      '256',
      0,
    ]);
    await ask('GET', '/kv/k?stale');
    expect(received.at(-1)).toEqual({ type: 'get', key, stale: true });
    expect((await ask('DELETE', '/kv/k')).status).toBe(204);
    const command = { type: 'delete', key, condition: null };
    expect(received.at(-1)).toEqual({ type: 'command', command });
  });

  it('may have an empty value, and one that is sent in chunks', async () => {
    await open();
    await ask('PUT', '/kv/k');
    expect(received.at(-1)).toMatchObject({ command: { value: bytes('') } });
    const text =
      'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n' +
      'Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n';
    expect(await raw(text)).toMatch(/^HTTP\/1.1 204 /);
    expect(received.at(-1)).toMatchObject({ command: { value: bytes('abc') } });
  });
});

describe('a condition', () => {
  it('is in the query or in a header', async () => {
    await open();
    const cases: [string, Record<string, string>, unknown][] = [
      ['?if=blue', {}, bytes('blue')],
      ['?if=a+b%2B%00', {}, bytes('a b+\0')],
      ['?if=', {}, bytes('')],
      ['?if-absent', {}, 'absent'],
      ['', { 'if-none-match': '*' }, 'absent'],
    ];
    for (const [query, headers, condition] of cases) {
      expect((await ask('PUT', `/kv/k${query}`, { headers, body: 'v' })).status).toBe(204);
      expect(received.at(-1)).toMatchObject({ command: { type: 'put', condition } });
    }
    await ask('DELETE', '/kv/k?if=blue');
    expect(received.at(-1)).toMatchObject({
      command: { type: 'delete', condition: bytes('blue') },
    });
  });

  it('with an ETag compares and sets', async () => {
    const value = bytes('blue');
    await open(async ({ type }) => (type === 'get' ? { type: 'value', value } : { type: 'done' }));
    const headers = { 'if-match': etagOf(value) };
    expect((await ask('PUT', '/kv/k', { headers, body: 'red' })).status).toBe(204);
    expect(received).toMatchObject([
      { type: 'get', stale: false },
      { command: { value: bytes('red'), condition: value } },
    ]);
    received = [];
    const other = { 'if-match': etagOf(bytes('green')) };
    expect((await ask('DELETE', '/kv/k', { headers: other })).status).toBe(412);
    expect(received).toHaveLength(1);
  });

  const tag = etagOf(bytes('blue'));
  it.each<[Record<string, string>, number, number]>([
    [{ 'if-match': '*' }, 200, 204],
    [{ 'if-match': `"a,b", , ${tag}` }, 200, 204],
    [{ 'if-match': `W/${tag}` }, 412, 412],
    [{ 'if-none-match': '"a"' }, 200, 204],
    [{ 'if-none-match': `"a", W/${tag}` }, 304, 412],
    [{ 'if-match': tag, 'if-none-match': '*' }, 304, 412],
    [{ 'if-match': '"a"', 'if-none-match': tag }, 412, 412],
  ])('%j gives a read %i and a write %i, without transactions', async (headers, read, write) => {
    await open(async ({ type }) =>
      type === 'get' ? { type: 'value', value: bytes('blue') } : { type: 'done' },
    );
    const replies = await Promise.all(
      ['GET', 'HEAD', 'PUT', 'DELETE'].map((method) => ask(method, '/kv/k', { headers })),
    );
    expect(replies.map((reply) => reply.status)).toEqual([read, read, write, write]);
    expect(received.map(({ type }) => type)).not.toContain('transaction');
  });

  it('that holds for each new value is not reported as failed', async () => {
    await open(async ({ type }) =>
      type === 'get' ? { type: 'value', value: bytes('x') } : { type: 'conflict' },
    );
    expect((await ask('PUT', '/kv/k', { headers: { 'if-match': '*' } })).status).toBe(429);
  });

  it('with an ETag fails for a missing key', async () => {
    await open({ type: 'missing' });
    const headers = { 'if-match': '"x"' };
    expect((await ask('PUT', '/kv/k', { headers, body: 'red' })).status).toBe(412);
  });

  it.each([
    ['two', '?if=a&if-absent', {}],
    ['one in the query and one in a header', '?if=a', { 'if-none-match': '*' }],
    ['of an unknown kind', '?unless=a', {}],
    ['with an unexpected value', '?if-absent=1', {}],
    ['a duplicate', '?if=a&if=b', {}],
    ['an ETag without quotes', '', { 'if-match': 'a' }],
    ['* in a list', '', { 'if-none-match': '*, "a"' }],
    ['an empty header', '', { 'if-none-match': '' }],
    ['incomplete', '?if=%4', {}],
  ])('is refused without sending a request: %s', async (_, query, headers) => {
    await open();
    const replied = await ask('PUT', `/kv/k${query}`, { headers: { ...headers }, body: 'v' });
    expect([replied.status, replied.reason]).toEqual([400, 'malformed']);
    expect(received).toEqual([]);
  });
});

describe('what it is answered', () => {
  it.each<[Answer, number, string]>([
    [{ type: 'missing' }, 404, 'missing'],
    [{ type: 'conflict' }, 412, 'conflict'],
    [{ type: 'refused', reason: 'noLeader', text: 't' }, 503, 'noLeader'],
    [{ type: 'refused', reason: 'overloaded', text: 't' }, 429, 'overloaded'],
    [{ type: 'refused', reason: 'tooLarge', text: 't' }, 413, 'tooLarge'],
    [{ type: 'refused', reason: 'failed', text: 't' }, 500, 'failed'],
    [{ type: 'unknown', text: 't' }, 504, 'unknown'],
  ])('%j', async (answer, code, reason) => {
    await open(answer);
    const replied = await ask('PUT', '/kv/k', { body: 'v' });
    expect([replied.status, replied.reason]).toEqual([code, reason]);
    expect(replied.headers['retry-after']).toBe(code === 503 || code === 429 ? '1' : undefined);
    expect(replied.headers['content-type']).toBe('application/json; charset=utf-8');
  });

  it('is 500 after an error of the node', async () => {
    await open(async () => Promise.reject(new Error('a fault')));
    const replied = await ask('GET', '/kv/k');
    expect([replied.status, replied.reason]).toEqual([500, 'failed']);
  });
});

describe('the node itself', () => {
  it('reports its status and health', async () => {
    await open();
    const replied = JSON.parse((await ask('GET', '/status')).body.toString()) as object;
    expect(replied).toEqual({ verdict: 'Healthy.', ...status });
    expect(Object.keys(replied)[0]).toBe('verdict');
    for (const path of ['/livez', '/health']) {
      expect(JSON.parse((await ask('GET', path)).body.toString())).toEqual({ up: true });
    }
    for (const path of ['/readyz', '/ready']) {
      expect(JSON.parse((await ask('GET', path)).body.toString())).toEqual({ ready: true });
    }
    for (const path of ['/status?x', '/ready?format=text']) {
      expect((await ask('GET', path)).status).toBe(400);
    }
  });

  it.each(['/livez', '/readyz', '/health', '/ready'])(
    'answers %s without a host name, and with that of a service',
    async (path) => {
      await open();
      expect(await raw(`GET ${path} HTTP/1.0\r\n\r\n`)).toMatch(/^HTTP\/1.1 200 /);
      const headers = { host: 'node.default.svc:7101' };
      expect((await ask('GET', path, { headers })).status).toBe(200);
    },
  );

  it('is healthy but not ready without a leader', async () => {
    await open(undefined, { unreadiness: async () => 'no leader is known' });
    const ready = await ask('GET', '/ready');
    expect([ready.status, ready.reason, ready.headers['retry-after']]).toEqual([
      ...[503, 'notReady', '1'],
    ]);
    expect((await ask('GET', '/health')).status).toBe(200);
  });

  it('names its paths in the reply to an unknown one', async () => {
    await open();
    for (const path of ['/kv', '/KV/k', '/status/', '/constructor', '//kv/k']) {
      const replied = await ask('GET', path);
      expect([replied.status, replied.reason]).toEqual([404, 'noSuchPath']);
      expect(replied.body.toString()).toContain(
        '/kv/…, /txn, /leases, /leases/…, /livez, /readyz,' +
          ' /health, /ready, /status, /metrics, and the dashboard at /dashboard/',
      );
    }
    for (const [method, path, allow] of [
      ['POST', '/kv/k', 'GET, HEAD, PUT, DELETE'],
      ['OPTIONS', '/kv/k', 'GET, HEAD, PUT, DELETE'],
      ['PATCH', '/kv/k', 'GET, HEAD, PUT, DELETE'],
      ['PUT', '/status', 'GET, HEAD'],
    ] as const) {
      const replied = await ask(method, path);
      expect([replied.status, replied.headers.allow]).toEqual([405, allow]);
    }
    expect(received).toEqual([]);
  });
});

describe('/status', () => {
  const delivered = {
    id: 'n1',
    role: 'follower',
    term: 3,
    commit: 1207,
    applied: 1206,
    address: '127.0.0.1:7101',
    leader: 'n2',
  } as NodeStatus;
  const type = async (path: string, accept?: string): Promise<string | undefined> => {
    const { headers } = await ask('GET', path, accept === undefined ? {} : { headers: { accept } });
    expect(headers.vary).toBe('accept');
    return headers['content-type']?.split(';')[0];
  };

  it('is a table with ?format=text, with - if there is no leader', async () => {
    let leader: string | null = 'n2';
    await open(undefined, { status: () => ({ ...delivered, leader }) });
    const text = async (): Promise<string[]> => {
      const { body, status: code } = await ask('GET', '/status?format=text');
      expect(code).toBe(200);
      return body.toString().split('\n');
    };
    expect(await text()).toEqual([
      ...['Healthy.', ''],
      'node  role      term  commit  applied  address         leader',
      'n1    follower  3     1207    1206     127.0.0.1:7101  n2',
      '',
    ]);
    leader = null;
    expect((await text())[3]).toMatch(/127\.0\.0\.1:7101 {2}-$/);
  });

  it.each([
    ...[undefined, '*/*', '', 'text/html,application/xml;q=0.9,*/*;q=0.8', 'text/*'],
    ...['application/json', 'application/json, text/plain, */*', 'text/plain, application/json'],
    ...['text/plain;q=0', 'text/plain;q=x', 'text/plain;q=0.5, */*', ', ;q=, ;;'],
    ...['text/plain; q=0.4, application/*;q=0.5'],
  ])('is JSON for the header Accept: %j', async (accept) => {
    await open();
    expect(await type('/status', accept)).toBe('application/json');
  });

  it.each([
    ...['text/plain', 'text/plain;charset=utf-8', 'TEXT/Plain', 'text/plain, */*;q=0.1'],
    ...['text/plain, */*', 'text/html, text/plain;q=0.5', 'application/json;q=0.5, text/plain'],
  ])('is text for the header Accept: %j', async (accept) => {
    await open(undefined, { status: () => delivered });
    expect(await type('/status', accept)).toBe('text/plain');
  });

  it('prefers the query to the header, and refuses unknown formats', async () => {
    await open(undefined, { status: () => delivered });
    expect(await type('/status?format=json', 'text/plain')).toBe('application/json');
    expect(await type('/status?format=text', 'application/json')).toBe('text/plain');
    for (const query of ['format', 'format=', 'format=html', 'format=text&x', 'x=text']) {
      const replied = await ask('GET', `/status?${query}`, { headers: { accept: 'text/plain' } });
      expect([replied.status, replied.reason]).toEqual([400, 'malformed']);
      expect(replied.body.toString()).toContain('?format=text');
    }
  });
});

describe('a web page', () => {
  it('of another origin is refused for every path (H3)', async () => {
    await open();
    for (const origin of ['http://evil.example', 'null', `http://127.0.0.1:${port + 1}`]) {
      for (const method of ['PUT', 'DELETE', 'GET', 'OPTIONS']) {
        const replied = await ask(method, '/kv/k', { headers: { origin } });
        expect([replied.status, replied.reason]).toEqual([403, 'origin']);
      }
    }
    expect(received).toEqual([]);
  });

  it('of an allowed origin needs no credentials for a preflight, and can read a refusal', async () => {
    const origin = 'http://a.b';
    await open(undefined, { origins: [origin], identify: () => null });
    const headers = {
      origin,
      'access-control-request-method': 'POST',
      'access-control-request-headers': 'authorization',
    };
    const shared = { 'access-control-allow-origin': origin, vary: 'origin' };
    expect(await ask('OPTIONS', '/txn', { headers })).toMatchObject({
      status: 204,
      headers: { ...shared, 'access-control-allow-headers': 'authorization' },
    });
    expect(await ask('POST', '/txn', { headers })).toMatchObject({ status: 401, headers: shared });
    const other = await ask('GET', '/livez', { headers: { origin: 'http://c.d' } });
    expect(other.headers).not.toHaveProperty('access-control-allow-origin');
  });

  it('is checked by the host in its target, if that is a whole URL', async () => {
    await open({ type: 'missing' });
    expect((await ask('GET', 'http://other.example/kv/k')).status).toBe(403);
    expect((await ask('GET', 'http://localhost/kv/a/../b?stale')).status).toBe(404);
    expect(received).toEqual([{ type: 'get', key: bytes('a/../b'), stale: true }]);
  });

  it('of this node is allowed', async () => {
    await open();
    const headers = { origin: `http://127.0.0.1:${port}` };
    expect((await ask('PUT', '/kv/k', { headers, body: 'v' })).status).toBe(204);
  });

  it('whose host name resolves to this node is refused (H3)', async () => {
    await open(undefined, { addresses: () => ['node.internal:7101'] });
    for (const host of ['evil.example', `evil.example:${port}`, '127.0.0.1.evil.example', '[x]']) {
      const headers = { host, origin: `http://${host}` };
      const replied = await ask('PUT', '/kv/k', { headers, body: 'v' });
      expect([replied.status, replied.reason]).toEqual([403, 'origin']);
    }
    const known = ['localhost', 'LOCALHOST:1', 'a.localhost', '10.0.0.1:7101', '[::1]:7101'];
    for (const host of [...known, 'node.internal', 'Node.Internal:7101']) {
      expect((await ask('PUT', '/kv/k', { headers: { host }, body: 'v' })).status).toBe(204);
    }
  });
});

describe('a page of another site can not find out whether a key exists', () => {
  it.each<[string, Record<string, string>, number]>([
    ['by embedding it', { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors' }, 403],
    ['by opening it', { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate' }, 403],
    ['on another port of this machine', { 'sec-fetch-site': 'same-site' }, 403],
    [
      'by opening it where browsers do not name the site',
      { 'upgrade-insecure-requests': '1' },
      403,
    ],
    ['but a page of this node can', { 'sec-fetch-site': 'same-origin' }, 200],
    ['but a person who types the address can', { 'sec-fetch-site': 'none' }, 200],
    ['but one that is allowed can', { 'sec-fetch-site': 'cross-site', origin: 'http://a.b' }, 200],
  ])('%s', async (_, headers, expected) => {
    await open({ type: 'value', value: bytes('x') }, { origins: ['http://a.b'] });
    expect((await ask('GET', '/kv/k', { headers })).status).toBe(expected);
    expect(received).toHaveLength(expected === 403 ? 0 : 1);
  });

  it('by embedding the page of an error or a value', async () => {
    await open({ type: 'missing' });
    expect((await ask('GET', '/kv/k')).headers).toMatchObject({
      'x-frame-options': 'DENY',
      'cross-origin-resource-policy': 'same-origin',
    });
  });
});

describe('a limit', () => {
  it('on the length of a value applies before the value is sent', async () => {
    await open();
    const length = `Content-Length: ${maxValueBytes + 1}`;
    const head = `PUT /kv/k HTTP/1.1\r\nHost: localhost\r\n${length}\r\n`;
    expect(await raw(`${head}Expect: 100-continue\r\n\r\n`)).toMatch(/^HTTP\/1.1 413 .*close/s);
    expect(await raw(`${head}\r\n`)).toMatch(/^HTTP\/1.1 413 /);
    expect(received).toEqual([]);
  });

  it('on the length of a value applies without a Content-Length', async () => {
    await open();
    const text =
      'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n' +
      `${(maxValueBytes + 1).toString(16)}\r\n${'v'.repeat(maxValueBytes + 1)}\r\n`;
    expect(await raw(text)).toMatch(/^HTTP\/1.1 413 /);
    expect(received).toEqual([]);
  });

  it('on the length of a value allows the longest value', async () => {
    await open();
    const headers = { expect: '100-continue' };
    const body = new Uint8Array(maxValueBytes);
    expect((await ask('PUT', '/kv/k', { headers, body })).status).toBe(204);
  });

  it('on the length of a value is reported to a client that sends all of it first', async () => {
    await open();
    const length = 20 << 20;
    const socket = connect(port, '127.0.0.1').pause();
    const headers = `Host: localhost\r\nConnection: close\r\nContent-Length: ${length}`;
    socket.write(`PUT /kv/k HTTP/1.1\r\n${headers}\r\n\r\n`);
    await new Promise((resolve) =>
      socket.on('error', resolve).write(Buffer.alloc(length), resolve),
    );
    let output = '';
    socket.on('data', (chunk: Buffer) => (output += chunk.toString())).resume();
    await new Promise((resolve) => socket.on('close', resolve));
    expect(output).toMatch(/^HTTP\/1.1 413 .*"reason":"tooLarge"/s);
  });

  it('on requests refuses new ones until one is answered', async () => {
    const waiting: ((answer: Answer) => void)[] = [];
    const answer = (): Promise<Answer> => new Promise((resolve) => waiting.push(resolve));
    const counted: string[] = [];
    await open(answer, {
      admission: new Admission({ maxPending: 1 }),
      onRefused: (reason) => counted.push(reason),
    });
    const first = ask('GET', '/kv/k');
    await expect.poll(() => waiting.length).toBe(1);
    const refused = await ask('GET', '/kv/k');
    expect([refused.status, refused.reason, counted]).toEqual([429, 'overloaded', ['overloaded']]);
    waiting[0]?.({ type: 'done' });
    expect((await first).status).toBe(204);
    const next = ask('GET', '/kv/k');
    await expect.poll(() => waiting.length).toBe(2);
    waiting[1]?.({ type: 'done' });
    expect((await next).status).toBe(204);
  });

  it('on requests does not count those whose bodies are still arriving', async () => {
    await open(undefined, { admission: new Admission({ maxPending: 1 }) });
    const head = 'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\na';
    const sockets = Array.from({ length: 5 }, () => connect(port, '127.0.0.1'));
    const arrived = requestsArrived(5);
    for (const socket of sockets) socket.write(head);
    await arrived;
    expect((await ask('GET', '/kv/k')).status).toBe(204);
    for (const socket of sockets) socket.destroy();
  });

  it('refuses a request after a delay, because its client would try again at once', async () => {
    const hang = (): Promise<Answer> => new Promise(() => undefined);
    await open(hang, {
      admission: new Admission({ maxPending: 1 }),
      limits: { refusalDelayMs: 1e6 },
    });
    const arrived = requestsArrived(2);
    const replies: string[] = [];
    const sockets = [1, 2].map(() => connect(port, '127.0.0.1'));
    for (const socket of sockets) {
      socket.on('data', (chunk: Buffer) => replies.push(chunk.toString()));
      socket.write('GET /kv/k HTTP/1.1\r\nHost: localhost\r\n\r\n');
    }
    await arrived;
    expect((await ask('GET', '/health')).status).toBe(200);
    expect(replies).toEqual([]);
    for (const socket of sockets) socket.destroy();
  });

  it('on requests and bytes never refuses health, readiness and status', async () => {
    const hang = (): Promise<Answer> => new Promise(() => undefined);
    await open(hang, { admission: new Admission({ maxPending: 1 }), limits: { bytes: 1 } });
    const socket = connect(port, '127.0.0.1');
    socket.write('GET /kv/k HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await expect.poll(() => received.length).toBe(1);
    expect((await ask('GET', '/kv/k')).status).toBe(429);
    for (const path of ['/livez', '/readyz', '/status', '/metrics']) {
      expect((await ask('GET', path)).status, path).toBe(200);
    }
    socket.destroy();
  });

  it('on pipelined requests closes the connection', async () => {
    let checks = 0;
    const unreadiness = (): Promise<null> => new Promise(() => (checks += 1));
    await open(undefined, { unreadiness });
    expect(await raw('GET /ready HTTP/1.1\r\nHost: localhost\r\n\r\n'.repeat(200))).toBe('');
    expect(checks).toBe(1);
  });

  it('on bytes refuses bodies and replies until others have ended', async () => {
    await open({ type: 'value', value: new Uint8Array(900) }, { limits: { bytes: 1000 } });
    expect((await ask('PUT', '/kv/k', { body: new Uint8Array(1001) })).status).toBe(429);
    const body = new Uint8Array(500);
    expect((await ask('GET', '/kv/k', { body, headers: { 'content-length': '500' } })).status).toBe(
      429,
    );
    for (let i = 0; i < 3; i += 1) expect((await ask('GET', '/kv/k')).status).toBe(200);
  });

  it('on bytes never replaces an unknown outcome by a refusal', async () => {
    await open({ type: 'unknown', text: 't' }, { limits: { bytes: 10 } });
    const replied = await ask('PUT', '/kv/k', { body: 'v' });
    expect([replied.status, replied.reason]).toEqual([504, 'unknown']);
  });

  it('on bytes never replaces the result of a write by a refusal', async () => {
    const results = [{ count: 1, hasMore: false, entries: [] }];
    await open({ type: 'committed', revision: 2 ** 50, results }, { limits: { bytes: 32 } });
    const body = '{"operations":[{"delete":"a"}]}';
    expect((await ask('POST', '/txn', { body })).status).toBe(200);
    expect((await ask('DELETE', '/kv/?prefix=a')).status).toBe(200);
  });

  it('on time disconnects a client that does not read', async () => {
    const value = new Uint8Array(32 << 20);
    await open({ type: 'value', value }, { limits: { unreadMs: 100 } });
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => undefined);
    socket.pause();
    socket.write('GET /kv/k HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await expect.poll(() => received.length).toBe(1);
    await expect
      .poll(() => new Promise((resolve) => server.getConnections((_, count) => resolve(count))))
      .toBe(0);
    socket.destroy();
  });

  it('on time ends a request that is never complete', async () => {
    await open();
    const text = 'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\nabc';
    expect(await raw(text)).toMatch(/^$|^HTTP\/1.1 408 /);
    expect(received).toEqual([]);
  });

  it('on the length of headers is reported', async () => {
    await open();
    const replied = await raw(`GET /kv/${'k'.repeat(20_000)} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    expect(replied).toMatch(/^HTTP\/1.1 431 .*"reason":"tooLarge"/s);
  });
});

describe('a stream of events', () => {
  const get = 'GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n';

  /** Serves endless events of 1 MiB. */
  async function openStreams(limits: NonNullable<HttpOptions['limits']>) {
    const counts = { started: 0, events: 0, ended: 0 };
    async function* events() {
      counts.started += 1;
      try {
        for (;;) yield { id: (counts.events += 1), data: ['x'.repeat(1 << 20)] };
      } finally {
        counts.ended += 1;
      }
    }
    const handle = async () => ({
      status: 200,
      stream: { events: events(), controller: new AbortController() },
    });
    await open(undefined, {
      limits,
      routes: [{ path: '/events', methods: ['GET', 'HEAD'], maxBodyBytes: 0, handle }],
    });
    return counts;
  }

  it.each([{ unreadMs: 50 }, { bytes: 1000 }])('that is not read ends at %j', async (limits) => {
    const counts = await openStreams(limits);
    const socket = connect(port, '127.0.0.1').on('error', () => undefined);
    socket.write(get);
    await expect.poll(() => counts.ended).toBe(1);
    expect(counts.events).toBeLessThan(32);
    socket.destroy();
  });

  it('holds its place until the client leaves, also if it is pipelined', async () => {
    const counts = await openStreams({ streams: 4, unreadMs: 1e6 });
    const socket = connect(port, '127.0.0.1');
    socket.write(get + get);
    await expect.poll(() => counts.started).toBe(2);
    expect((await ask('GET', '/events')).status).toBe(429);
    socket.destroy();
    await expect.poll(() => counts.ended).toBe(2);
    expect((await ask('HEAD', '/events')).headers['content-type']).toBe('text/event-stream');
  });
});

describe('an invalid request', () => {
  it.each([
    ['nonsense', 'nonsense\r\n\r\n', /^HTTP\/1.1 400 .*"reason":"malformed"/s],
    ['no Host header', 'GET /kv/k HTTP/1.1\r\n\r\n', /^HTTP\/1.1 400 /],
    [
      'a URL of another scheme',
      'GET ftp://localhost/kv/k HTTP/1.1\r\nHost: localhost\r\n\r\n',
      /^HTTP\/1.1 400 /,
    ],
    [
      'a key with invalid encoding',
      'GET /kv/%zz HTTP/1.1\r\nHost: localhost\r\n\r\n',
      /^HTTP\/1.1 400 /,
    ],
    [
      'two lengths',
      'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n' +
        'Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n',
      /^HTTP\/1.1 400 /,
    ],
    [
      'an unknown expectation',
      'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nExpect: tea\r\nContent-Length: 1\r\n\r\nx',
      /^HTTP\/1.1 417 /,
    ],
    ...['6-10/11', '0-4/11', '0-4/*'].map((range): [string, string, RegExp] => [
      `the bytes ${range} of a value`,
      `PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Range: bytes ${range}\r\n` +
        'Content-Length: 5\r\n\r\nworld',
      /^HTTP\/1.1 400 .*whole value/s,
    ]),
    [
      'compressed chunks',
      'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: gzip, chunked\r\n\r\n' +
        '1\r\nx\r\n0\r\n\r\n',
      /^HTTP\/1.1 415 /,
    ],
    [
      'compressed bytes',
      'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Encoding: gzip\r\n' +
        'Content-Length: 1\r\n\r\nx',
      /^HTTP\/1.1 415 /,
    ],
  ])('%s', async (_, text, expected) => {
    await open();
    const head = text.replace('\r\n', '\r\nConnection: close\r\n');
    expect(await raw(head)).toMatch(expected);
    expect(received).toEqual([]);
    expect((await ask('GET', '/health')).status).toBe(200);
  });

  it('a client that disconnects during a request frees its place after the answer', async () => {
    const waiting: ((answer: Answer) => void)[] = [];
    let isSlow = true;
    const answer = async (): Promise<Answer> =>
      isSlow ? new Promise((resolve) => waiting.push(resolve)) : { type: 'done' };
    await open(answer, { admission: new Admission({ maxPending: 1 }) });
    for (const text of [
      'PUT /kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\nabc',
      'GET /kv/k HTTP/1.1\r\nHost: localhost\r\n\r\n',
    ]) {
      const socket = connect(port, '127.0.0.1');
      socket.write(text);
      await new Promise((resolve) => setImmediate(resolve));
      socket.destroy();
    }
    await expect.poll(() => waiting.length).toBe(1);
    isSlow = false;
    expect((await ask('GET', '/kv/k')).status).toBe(429);
    for (const resolve of waiting) resolve({ type: 'done' });
    expect((await ask('GET', '/kv/k')).status).toBe(204);
  });
});

describe('clients with tokens behind one proxy', () => {
  it('each have their own share of the requests', async () => {
    await open(() => new Promise(() => undefined), {
      admission: new Admission({ maxPending: 2 }, { ...defaultLimits, maxPending: 2 }),
      identify: ({ headers: { from: name = '' } }) => ({
        name,
        role: 'read',
        prefixes: [],
        address: '',
      }),
    });
    const askAs = (from: string) => ask('GET', '/kv/a', { headers: { from } }).catch(() => null);
    void askAs('greedy');
    await expect.poll(() => received.length).toBe(1);
    expect(await askAs('greedy')).toMatchObject({ status: 429 });
    void askAs('other');
    await expect.poll(() => received.length).toBe(2);
  });
});

it('the handler of a program gets the client, and only reads of the role read', async () => {
  await open(undefined, {
    identify: () => ({ name: 'web', role: 'read', prefixes: [], address: '' }),
    onRequest: (_, response, { name }) => response.end(name),
  });
  expect(String((await ask('GET', '/orders')).body)).toBe('web');
  expect(await ask('POST', '/orders')).toMatchObject({ status: 403, reason: 'forbidden' });
});

it.each([
  [false, 'close'],
  [true, 'keep-alive'],
])('a client without a name, from a known address (%s), gets %s', async (isKnown, connection) => {
  await open(undefined, { identify: () => null, isKnown: () => isKnown });
  expect(await ask('GET', '/kv/a')).toMatchObject({ status: 401, headers: { connection } });
});
