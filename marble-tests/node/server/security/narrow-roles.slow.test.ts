/** The roles `metrics` and `routes` on each kind of node. `doors.ts` has all doors of an app. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { makeCertificates } from '../../../../adapters/tools/cli/cluster/certs-command.js';
import { keyValueNode } from '../../../../adapters/data/key-value/embedded.js';
import type { AccessRole, Identity } from '../../../../adapters/node/reducer/replica.js';
import { replica } from '../../../../adapters/node/reducer/replica.js';
import type { OnRequest } from '../../../../adapters/node/server/http.js';
import type { ProgramOptions } from '../../../../adapters/node/server/program-options.js';
import { newFolder, start } from '../../../data/app/served.js';
import { freeAddresses } from '../../../free-addresses.js';
import { PortClient } from './port-client.js';

const authorize = vi.fn(() => true);
const reducer = (state: number) => ({ state, result: null });
const kinds = {
  replica: (options: ProgramOptions) =>
    replica({ ...options, reducer, initialState: 0, authorize }),
  store: (options: ProgramOptions) => keyValueNode(options),
  app: start,
};
const token = 'token-of-the-scraper';

async function open(kind: keyof typeof kinds, onRequest?: OnRequest) {
  const folder = newFolder();
  const [a = ''] = await freeAddresses(1);
  const client = ['scraper=metrics', 'hook=routes'];
  await makeCertificates(folder, { peers: `a=${a}`, client, days: 365 });
  const [tokens, audit] = [join(folder, 'tokens'), join(folder, 'audit')];
  writeFileSync(tokens, `${token} scraper metrics`);
  const node = kinds[kind]({
    id: 'a',
    nodes: { a },
    folder: join(folder, 'data'),
    certs: join(folder, 'a'),
    tokens,
    audit,
    ...(onRequest && { onRequest }),
  });
  onTestFinished(node.stop);
  await node.started;
  const as = (name: string, bearer?: string): PortClient => {
    const port = new PortClient(a, join(folder, name), bearer);
    onTestFinished(() => port.close());
    return port;
  };
  return { node, as, audit };
}

it.each(['replica', 'store', 'app'] as const)('a %s serves only their paths', async (kind) => {
  const handled: string[] = [];
  const { as } = await open(kind, ({ method }, response, { name, role }) => {
    handled.push(`${method} ${name} ${role}`);
    response.end();
  });
  const clients = [as('scraper'), as('hook')];
  for (const [line, ...statuses] of [
    ['GET /livez', 200, 200],
    ['GET /metrics', 200, 403],
    ['GET /metrics/own', 403, 200],
    ['DELETE /own', 403, 200],
    ['GET /status', 403, 403],
    ['GET /dashboard/cluster.json', 403, 403],
    ['POST /dashboard/login', 403, 403],
  ] as const) {
    const replies = await Promise.all(clients.map((each) => each.http(line)));
    expect([line, ...replies.map(({ status }) => status)]).toEqual([line, ...statuses]);
  }
  for (const client of clients) {
    expect((await client.rpc({ type: 'readIndex' })).text).toMatch(/role \w+, which allows only/);
    expect((await client.feed()).text).toMatch(/role \w+, which allows only/);
  }
  expect(handled).toEqual(['GET hook write', 'DELETE hook write']);
  expect(authorize).not.toHaveBeenCalled();
  // A handler may have a table with an entry for each role.
  expectTypeOf<Identity['role']>().toEqualTypeOf<AccessRole>();
  expectTypeOf<AccessRole>().toEqualTypeOf<'read' | 'write' | 'admin' | 'node'>();
});

it('without onRequest, the role routes does not get the dashboard at /', async () => {
  const { as } = await open('store');
  expect(await as('hook').http('GET /cluster.json')).toMatchObject({ status: 403 });
});

it('a narrow token counts instead of a wider certificate', async () => {
  const { as } = await open('store');
  expect(await as('operator', token).http('GET /status')).toMatchObject({ status: 403 });
});

it('a refusal is audited, without the rest of its path', async () => {
  const { node, as, audit } = await open('store');
  await as('hook').http('PUT /leases/12345');
  await as('scraper').http('GET /metrics');
  await as('scraper').rpc({ type: 'status' });
  await node.stop();
  const lines = readFileSync(audit, 'utf8').trim().split('\n');
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject([
    { who: 'hook', role: 'routes', what: 'PUT /leases', outcome: 'forbidden' },
    { who: 'scraper', role: 'metrics', what: 'GET /client', outcome: 'forbidden' },
  ]);
});
