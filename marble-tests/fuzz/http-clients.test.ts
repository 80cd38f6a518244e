/** Sends valid HTTP requests to a real node, in the ways of libraries, proxies and browsers. */
import { readdirSync, statSync } from 'node:fs';
import type { RequestOptions } from 'node:http';
import { request } from 'node:http';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { Random } from '../../adapters/tools/testing/simulation/faults.js';
import { cleanUp, freePorts, Run, temporaryFolder } from '../clusters/processes/cluster.js';
import { seed } from '../search.js';

const total = Number(process.env['RXRAFT_FUZZ_INPUTS'] ?? 2_000_000);

afterEach(cleanUp);

/** The method, the path, the bytes of the body, and the status of the reply. */
const requests = [
  ['PUT', '/kv/present', 100_000, 204],
  ['PUT', '/kv/missing', 3_000_000, 413],
  ['GET', '/kv/present', 0, 200],
  ['GET', '/kv/missing', 0, 404],
  ['GET', '/livez', 0, 200],
] as const;

/** No combination of these may change the status. */
const harmlessHeaders = [
  { connection: 'close' },
  { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': 'AAMAAABk' },
  { host: 'service.example' },
  { 'transfer-encoding': 'chunked' },
  { 'x-forwarded-for': '192.0.2.1', via: '1.1 proxy' },
];

/** A page of another site gets the same status for each key. */
const foreignHeaders = [
  { origin: 'http://evil.example' },
  { host: 'evil.example' },
  { 'sec-fetch-site': 'cross-site' },
  { 'upgrade-insecure-requests': '1' },
];

function statusOf(options: RequestOptions, bytes: number): Promise<number | string | undefined> {
  return new Promise((resolve) => {
    request(options, (reply) => reply.resume().on('end', () => resolve(reply.statusCode)))
      .on('error', ({ message }) => resolve(message))
      .end(Buffer.alloc(bytes));
  });
}

it(`HTTP clients, RXRAFT_SEED=${seed}: each gets the right status, and no more`, async () => {
  const [port] = await freePorts(1);
  const data = join(temporaryFolder(), 'a');
  const flags = ['--listen', `127.0.0.1:${port}`, '--allow-host', 'service.example'];
  await new Run(['node', '--alone', '--id', 'a', '--data', data, ...flags]).waitForOutput(/leads/);
  const random = new Random(seed);
  const server = { host: '127.0.0.1', port };
  await statusOf({ ...server, method: 'PUT', path: '/kv/present' }, 1);
  for (let left = total / 1000; left > 0; left -= 1) {
    const [method, path, bytes, status] = random.pick(requests) ?? requests[0];
    const headers = {};
    Object.assign(headers, ...harmlessHeaders.filter(() => random.chance(0.4)));
    const isForeign = random.chance(0.3);
    if (isForeign) Object.assign(headers, random.pick(foreignHeaders));
    const options = { ...server, method, path, headers };
    const expected = isForeign && path !== '/livez' ? 403 : status;
    expect(await statusOf(options, bytes), JSON.stringify(options)).toBe(expected);
  }
  const entries = readdirSync(data, { withFileTypes: true });
  const names = ['.', ...entries.filter((each) => each.isFile()).map(({ name }) => name)];
  expect(names.filter((name) => (statSync(join(data, name)).mode & 0o077) !== 0)).toEqual([]);
}, 3_600_000);
