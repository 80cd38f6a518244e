/** The same input for a client, a node in this process, HTTP and the command line. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { Page } from '../../../adapters/data/key-value/client.js';
import { keyValueClient } from '../../../adapters/data/key-value/client.js';
import { answerPage } from '../../../adapters/data/key-value/server/dashboard.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { toNodeRequest } from '../../../adapters/data/key-value/protocol.js';
import { refuseKeys } from '../../../adapters/data/key-value/rights.js';
import { errorMessage } from '../../../adapters/errors.js';
import { anonymous } from '../../../adapters/node/rpc/identity.js';
import { readSecretText } from '../../../adapters/node/server/security/secret-text.js';
import { freeAddresses } from '../../free-addresses.js';
import { cleanUp, program, temporaryFolder, untilReady } from './cluster.js';

const [address = ''] = await freeAddresses(1);
const node = keyValueNode({ id: 'a', nodes: { a: address }, folder: temporaryFolder() });
await untilReady([address]);
const client = keyValueClient([address], { webSocket: WebSocket });

afterAll(async () => {
  client.close();
  await node.stop();
  await cleanUp();
});

/** Resolves with the message of the refusal, or with `done`. */
async function send(path: string, body: string | Buffer = '', method = 'POST'): Promise<string> {
  const request = { method, body: Buffer.from(body) };
  const reply = await fetch(`http://${address}${path}`, request);
  return ((await reply.json()) as { error?: Error }).error?.message ?? 'done';
}

function rxraft(line: string, input: string | Buffer = ''): Promise<string> {
  const args = ['--max-old-space-size=128', program, ...line.split(' ')];
  const options = { env: { ...process.env, RXRAFT_NODES: address }, timeout: 60_000 };
  return new Promise((resolve) => {
    const { stdin } = execFile(process.execPath, args, options, (error, _, stderr) =>
      resolve(error ? stderr : 'done'),
    );
    stdin?.on('error', () => undefined).end(input);
  });
}

const asJson = (json: string | Buffer) => Promise.all([send('/txn', json), rxraft('txn', json)]);
const each = (length: number, text: string) =>
  Array<unknown>(length).fill(expect.stringContaining(text));
const put = { put: 'first', value: 'v' };
const second = (step: object) => ({ operations: [put, step] });

it.each<[string, object]>([
  ['operations[1] (put "k"): the value is undefined', second({ put: 'k' })],
  ['operations[1] (put "k"): the value can\'t be encoded', second({ put: 'k', value: 1 })],
  ['operations[1] (put "k"): put has no field "ttl"', second({ put: 'k', value: '', ttl: 1 })],
  [
    'operations[1] (put "k"): the value has 1048577',
    second({ put: 'k', value: 'v'.repeat(2 ** 20 + 1) }),
  ],
  ['kkk…"): the key has 65537', second({ get: 'k'.repeat(65_537) })],
  ['operations[1] (list): the page has 10001', second({ list: { limit: 10_001 } })],
  ['operations[1] (count): consistency must be', second({ count: { consistency: 'weak' } })],
  ['operations[1] (deleteRange): give the prefix', second({ deleteRange: {} })],
  [
    'checks[0] (key "k"): the revision must',
    { checks: [{ key: 'k', revision: '1' }], operations: [put] },
  ],
  ['1025 checks and operations, and the limit is 1024', { operations: Array(1025).fill({}) }],
  ['done', { operations: [{ put: 'escaped', value: '\0'.repeat(1 << 20) }] }],
])('all answer: %s', async (text, request) => {
  const typed = [client, node].map((store) =>
    store.transaction(request as never).then(() => 'done', errorMessage),
  );
  const answers = await Promise.all([...typed, asJson(JSON.stringify(request))]);
  expect(answers.flat()).toEqual(each(4, text));
  expect(await node.get('first')).toBeUndefined();
});

const saved = '{\r\n\u00a0"operations": [{ "put": "saved", "value": "é\u00a0😀" }]\r\n}\r\n';

it.each([
  ['a byte order mark', Buffer.from(`\ufeff${saved}`)],
  ['UTF-16', Buffer.from(`\ufeff${saved}`, 'utf16le')],
  ['big-endian UTF-16 without a mark', Buffer.from(saved, 'utf16le').swap16()],
])('JSON can have %s', async (_, bytes) => {
  expect(await asJson(bytes)).toEqual(['done', 'done']);
  expect(await node.get('saved')).toBe('é\u00a0😀');
});

it.each([
  ['not UTF-8', Buffer.from(saved, 'latin1')],
  ['at most 1024 checks and operations', `{"operations":[${'{},'.repeat(5e6)}{}]}`],
  ['done', '{"operations":[{"deleteRange":{"all":true}}]}'],
])('JSON gets the answer: %s', async (text, json) => {
  expect(await asJson(json)).toEqual(each(2, text));
});

it.each([
  ['import', 'one object per line', `[${'{},'.repeat(5e6)}{}]`],
  ['txn', 'at most 16777216 bytes', '\n'.repeat(17 << 20)],
  ['replay -', 'is too long', Buffer.alloc(200 << 20)],
  ['delete --prefix a --prefix b', 'only once', ''],
  ['watch k --prefix a --prefix b', 'only once', ''],
  ['put k v --if a --if b', 'only once', ''],
])('rxraft %s says: %s', async (line, text, input) => {
  expect(await rxraft(line, input)).toContain(text);
});

it.each<[object, string]>([
  [{ prefix: '' }, 'the prefix is empty'],
  [{ prefix: '', end: 'm' }, 'the prefix is empty'],
  [{ prefix: '', start: 'a' }, 'the prefix is empty'],
  [{ start: '', end: 'm' }, 'the start is empty'],
  [{ prefix: '', end: 'm', all: true }, 'done'],
  [{ prefix: 'b', start: '' }, 'the start is empty'],
  [{ end: 'm' }, 'done'],
])('deleting %j gives "%s" over HTTP and by the methods', async (range, text) => {
  await node.put('b', '');
  const request = { operations: [{ deleteRange: range }] };
  const query = new URLSearchParams({ ...range }).toString();
  const answers = [
    await send(`/kv/?${query}`, '', 'DELETE'),
    await asJson(JSON.stringify(request)),
  ];
  expect(answers.flat()).toEqual(each(3, text));
  expect(await node.get('b')).toBe(text === 'done' ? undefined : '');

  const deletions = [node.deleteRange(range), node.transaction(request)];
  const outcomes = deletions.map((deletion) => deletion.then(() => 'done', String));
  expect(await Promise.all(outcomes)).toEqual(each(2, text));
});

it('a lease over HTTP has the limit of any time to live', async () => {
  expect(await send('/leases?ttl=2592000')).toBe('done');
  expect(await send('/leases?ttl=4000000000')).toContain('the time to live');
});

it('watches and the dashboard have the rules of the client', async () => {
  expect(await rxraft(`watch ${'k'.repeat(65_537)}`)).toContain('the limit is 65536');
  const request = { type: 'put', key: '\ud800', value: '' } as const;
  const { text } = await answerPage(request, async () => ({ type: 'done' }), anonymous());
  expect(text).toBe(await client.put(request.key, '').catch(errorMessage));
});

it('a missing right names its operation', () => {
  const operations = ['a', 'b'].map((key) => ({ type: 'delete', key }) as const);
  const request = toNodeRequest({ type: 'transaction', transaction: { checks: [], operations } });
  expect(refuseKeys({ ...anonymous(), prefixes: ['a'] }, request)).toMatch(/^operations\[1\]: /);
});

it('a long file is not read as tokens or certificates', () => {
  const path = join(temporaryFolder(), 'backup');
  writeFileSync(path, Buffer.alloc(17 << 20));
  expect(() => readSecretText(path)).toThrow('over 16777216 bytes');
});

describe.each(['', '&reverse'])('a list over HTTP%s continues', (order) => {
  it.each([
    ['long keys', 'l/', (at: string) => at.repeat(65_000)],
    ['keys that differ at their ends', 'l/', (at: string) => 'x'.repeat(65_000) + at],
    ['a long prefix', 'l'.repeat(15_000), (at: string) => at],
  ])('after %s, also deleted ones', async (_, prefix, rest) => {
    await node.deleteRange({ prefix: 'l' });
    const keys = ['0', '1', '2', '3'].map((at) => prefix + rest(at));
    for (const key of keys) await node.put(key, '');
    const listed: number[] = [];
    for (let more: string | null = ''; more !== null && listed.length < 9;) {
      const reply = await fetch(`http://${address}/kv/?prefix=${prefix}&limit=1${order}${more}`);
      const { entries, cursor } = (await reply.json()) as Page<string, string>;
      for (const { key } of entries)
        if (listed.push(keys.indexOf(key)) === 2) await node.delete(key);
      more = cursor && `&cursor=${cursor}`;
    }
    expect(listed).toEqual(order ? [3, 2, 1, 0] : [0, 1, 2, 3]);
  });
});
