/** Ranges, transactions, expiry and watches over HTTP, on one real node. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { keyValueMachine } from '../../../adapters/data/key-value/machine.js';
import { Store } from '../../../adapters/data/store/store.js';
import { askStore } from '../../../adapters/data/key-value/ask.js';
import { listKeys } from '../../../adapters/data/key-value/server/dashboard-rows.js';
import { hostStore } from '../../../adapters/data/key-value/server/host.js';
import type { NodeRequest } from '../../../adapters/node/replica/protocol.js';
import type { Identity } from '../../../adapters/node/rpc/identity.js';
import type { HostedNode } from '../../../adapters/node/server/host.js';
import { freeAddresses } from '../../free-addresses.js';

const folder = mkdtempSync(join(tmpdir(), 'rxraft-http-'));
const patiently = { timeout: 30_000 };
const reader: Identity = {
  name: 'ann',
  role: 'read',
  prefixes: ['r/c', 'r/a', 'r/ab'],
  address: '',
};
let listen: string;
let host: HostedNode;

beforeAll(async () => {
  [listen = ''] = await freeAddresses(1);
  const application = new Store();
  const options = { id: 'a', cluster: 'http', folder, listen, initialVoters: ['a'] };
  host = hostStore({ ...options, nodes: { a: listen } }, application, keyValueMachine(application));
  await vi.waitUntil(() => application.hasTransactions, patiently);
}, patiently.timeout);
afterEach(() => void vi.restoreAllMocks());
afterAll(async () => {
  host.node.stop();
  await host.ended;
  rmSync(folder, { recursive: true });
});

function send(line: string, body: string | null = null, headers = {}): Promise<Response> {
  const [method = '', path = ''] = line.split(' ');
  return fetch(`http://${listen}${path}`, { method, body, headers });
}

interface Json {
  readonly id: number;
  readonly revision: number;
  readonly cursor: string;
}

const status = async (...args: Parameters<typeof send>) => (await send(...args)).status;
const json = async (line: string, body?: object) =>
  (await (await send(line, body && JSON.stringify(body))).json()) as Json;
const puts = (keys: string[], value = 'v') => ({ operations: keys.map((put) => ({ put, value })) });
const putAll = (keys: string[]) => json('POST /txn', puts(keys));
const numbered = (prefix: string, length: number) =>
  Array.from({ length }, (_, at) => `${prefix}${at}`);

/** Returns a function that reads the next event other than `watching`. */
async function watch(path: string, headers = {}): Promise<() => Promise<Json>> {
  const input = Readable.fromWeb((await send(`GET ${path}`, null, headers)).body as never);
  onTestFinished(() => void input.destroy());
  const lines = createInterface({ input })[Symbol.asyncIterator]();
  let id: number | undefined;
  return async () => {
    for (;;) {
      const line = (await lines.next()).value as string;
      if (line.startsWith('id: ')) id = Number(line.slice(4));
      if (/^data: (?!{"type":"watching")/.test(line))
        return { ...JSON.parse(line.slice(6)), id } as Json;
    }
  };
}

it('lists in pages, and keeps /kv/ for the empty key', async () => {
  const { revision } = await putAll(['', 'l/a', 'l/b', 'l/c']);
  const first = await json('GET /kv/?prefix=l/&reverse&limit=2');
  expect(first).toMatchObject({ entries: [{ key: 'l/c', value: 'v', revision }, { key: 'l/b' }] });
  const last = await json(`GET /kv/?prefix=l/&reverse&cursor=${first.cursor}`);
  expect(last).toMatchObject({ entries: [{ key: 'l/a' }], cursor: null });
  expect(await json('GET /kv/?start=l/b&end=l/c&count&stale')).toMatchObject({ count: 1 });
  const empty = await send('GET /kv/');
  expect([await empty.text(), empty.headers.get('rxraft-revision')]).toEqual(['v', `${revision}`]);
});

it('carries bytes that are not UTF-8', async () => {
  await json('POST /txn', { operations: [{ put: { base64: '/w==' }, value: 'é' }] });
  expect(await json('GET /kv/?prefix=%FF')).toMatchObject({
    entries: [{ key: { base64: '/w==' }, value: 'é' }],
  });
  const operations = [{ get: '/w==' }, { get: '/g==' }];
  expect(await json('POST /txn?encoding=base64', { operations })).toMatchObject({
    results: [{ key: '/w==', value: 'w6k=' }, null],
  });
});

it('names the check that fails', async () => {
  const { revision } = await putAll(['t']);
  const checks = [
    { key: 't', value: 'v' },
    { key: 't', revision },
  ];
  const request = { checks, ...puts(['t']) };
  expect(await json('POST /txn', request)).toMatchObject({ outcome: 'done', results: [1] });
  expect(await json('POST /txn', request)).toMatchObject({ outcome: 'conflict', failedCheck: 1 });
});

it('lets a key expire, also with a condition', async () => {
  expect(await status('PUT /kv/e?ttl=600&if-absent', 'a')).toBe(204);
  expect(await status('PUT /kv/e?ttl=600&if-absent', 'b')).toBe(412);
  const { headers } = await send('GET /kv/e');
  expect(headers.get('rxraft-expires-at')).toMatch(/^\d{13}$/);
  expect(await status('PUT /kv/e?ttl=0.01', 'c', { 'if-match': headers.get('etag') })).toBe(204);
  await expect.poll(() => status('GET /kv/e'), patiently).toBe(404);
});

it('lets concurrent writers pass If-Match: *', async () => {
  await putAll(['m']);
  const writes = numbered('', 4).map((value) => status('PUT /kv/m', value, { 'if-match': '*' }));
  expect(await Promise.all(writes)).toEqual([204, 204, 204, 204]);
});

it('holds keys with a lease', async () => {
  const { id } = await json('POST /leases?ttl=600');
  const lines = [`PUT /kv/held?lease=${id}`, `PUT /leases/${id}`, 'GET /kv/held'];
  const codes = [];
  for (const line of [...lines, `DELETE /leases/${id}`, ...lines]) codes.push(await status(line));
  expect(codes).toEqual([204, 204, 200, 204, 410, 410, 404]);
});

it('watches after a list, and continues after Last-Event-ID', async () => {
  await putAll(['w/listed']);
  const path = `/kv/?prefix=w/&watch&after=${(await json('GET /kv/?prefix=w/')).revision}`;
  const next = await watch(path);
  await putAll(['w/a', 'other', 'w/\n\nb']);
  const event = await next();
  expect(event).toMatchObject({
    id: event.revision,
    changes: [{ key: 'w/a' }, { key: 'w/\n\nb' }],
  });
  await send('DELETE /kv/w/a');
  const resumed = await watch(path, { 'last-event-id': event.id });
  expect(await resumed()).toMatchObject({ changes: [{ key: 'w/a', value: null }] });
});

it('sends a long range in pieces with an id on the last, and deletes it in steps', async () => {
  for (const prefix of ['p/a', 'p/b']) await putAll(numbered(prefix, 600));
  const next = await watch('/kv/?prefix=p/&watch&after=0');
  expect(await next()).toMatchObject({ type: 'current', isFirst: true, id: undefined });
  const last = await next();
  expect(last).toMatchObject({ isFirst: false, isLast: true, id: last.revision });
  expect(await json('DELETE /kv/?prefix=p/')).toMatchObject({ deleted: 1200 });
});

it.each<[string, number, string?, object?]>([
  ['GET /kv/?limit=0', 400],
  ['GET /kv/?limit=10001', 413],
  ['GET /kv/?cursor=x', 400],
  ['GET /kv/?reverse=false', 400],
  ['GET /kv/?prefix=a&encoding=hex', 400],
  ['GET /kv/?prefix=', 400],
  ['GET /kv/?start=&count', 400],
  ['GET /kv/?prefix=&watch', 400],
  ['GET /kv/?watch&after=-1', 400],
  ['DELETE /kv/?prefix=', 400],
  ['DELETE /kv/?prefix=a&limit=1', 400],
  ['DELETE /kv/?prefix=a', 400, '', { 'if-match': '"a"' }],
  ['DELETE /kv/a?prefix=a', 400],
  ['PUT /kv/a?ttl=0', 400],
  ['PUT /kv/a?ttl=99999999999999999999', 413],
  ['PUT /kv/a?ttl=1&lease=1', 400],
  ['POST /leases', 400],
  ['POST /txn', 400, '{'],
  ['POST /txn', 400, '{"check":[],"operations":[]}'],
  ['POST /txn?encoding=base64', 400, '{"operations":[{"get":"!"}]}'],
  ['POST /txn', 413, '['.repeat(20_000)],
  ['POST /txn', 413, JSON.stringify(puts(['a', 'b', 'c'], 'v'.repeat(900_000)))],
  ['POST /txn', 200, JSON.stringify(puts(['json'], '"[,'.repeat(20_000)))],
])('answers %s with %i (%#)', async (line, expected, body, headers) => {
  expect(await status(line, body, headers)).toBe(expected);
});

it.each([
  ['GET /kv/?prefix=r/a', 200],
  ['HEAD /kv/?prefix=r/a&watch', 200],
  ['GET /kv/?prefix=r/', 403],
  ['GET /kv/?prefix=r/&watch', 403],
  ['GET /kv/r/b', 403],
  ['DELETE /kv/?prefix=r/a', 403],
  ['POST /leases?ttl=1', 403],
])('answers %s of a reader of some prefixes with %i', async (line, expected) => {
  const refuse = host.security.refuse.bind(host.security);
  vi.spyOn(host.security, 'refuse').mockImplementation((_, request) => refuse(reader, request));
  expect(await status(line)).toBe(expected);
});

it('shows a reader only the allowed keys in the dashboard, with short values', async () => {
  await json('POST /txn', puts(['r/ab', 'r/b', 'r/c'], '€'.repeat(100)));
  const client = { ask: (request: NodeRequest) => host.answer(request, reader) };
  const { tables } = await listKeys('', (request) => askStore(client, request), reader);
  const cells = [`${'€'.repeat(66)}… (300 bytes)`, expect.any(String) as unknown, ''];
  const rows = ['r/ab', 'r/c'].map((key) => [key, ...cells]);
  expect(tables).toMatchObject([{ rows, total: 2 }]);
});
