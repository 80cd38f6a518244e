/** Asks a built version for its flags and routes. Each line is one fact. */
import { temporaryFolder, until, untilReady } from '../clusters/processes/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import { current, type Version } from './versions.js';

export async function flagsOf(version: Version): Promise<string[]> {
  const run = current.start([version.bin], 'marble-tests/releases/help-texts.mjs');
  const { code, stdout, stderr } = await run.ended;
  if (code !== 0) throw new Error(`--help of ${version.number} fails: ${stderr}`);
  const texts = JSON.parse(stdout.toString()) as [command: string[], help: string][];
  return texts.flatMap(([command, help]) => flagsIn(help, command));
}

function flagsIn(help: string, command: readonly string[]): string[] {
  const usage = /^Usage: .*/m.exec(help)?.[0] ?? '';
  const least = usage.split('<').length - 1;
  const most = usage.match(/[<[](?!options)/g)?.length ?? 0;
  return [
    ...Array.from({ length: most - least + 1 }, (_, at) => `runs with ${least + at} arguments`),
    ...[...help.matchAll(/^ {2}(?:(-\w), )?(--[\w-]+)( [<[])?/gm)].flatMap(
      ([, short, long, value]) =>
        [short, long].flatMap((flag) => (flag ? flag + (value ? ' VALUE' : '') : [])),
    ),
    ...new Set(help.match(/RXRAFT_\w+/g)),
  ].map((fact) => ['rxraft', ...command, fact].join(' '));
}

/** In this order, with a header after the path. `ETAG` is the last one that the node has sent. */
const requests = [
  ...['GET /kv/a', 'PUT /kv/a?if-absent', 'PUT /kv/a If-None-Match *', 'PUT /kv/a?if=blue'],
  ...['PUT /kv/a?if=red', 'PUT /kv/a If-Match ETAG', 'PUT /kv/a If-Match "other"'],
  ...['GET /kv/a?stale', 'HEAD /kv/a', 'POST /kv/a', 'GET /kv/a?other', 'DELETE /kv/a?if=red'],
  ...['DELETE /kv/a', 'DELETE /kv/b', 'PUT /kv/c%2Fd', 'GET /kv/c/d'],
  ...['GET /livez', 'GET /health', 'GET /readyz', 'GET /ready', 'GET /metrics'],
  ...['GET /status', 'GET /status?format=text', 'GET /status Accept text/plain'],
  ...['GET /', 'GET /dashboard/', 'GET /cluster.json', 'GET /other'],
];

const transaction = JSON.stringify({
  checks: [{ key: 't', absent: true }],
  operations: [
    { put: 't', value: { base64: '/w==' }, ttlMs: 600_000 },
    ...[{ get: 't' }, { get: 'u' }, { list: { prefix: 't' } }, { count: { prefix: 't' } }],
    ...[{ delete: 'u' }, { deleteRange: { start: 'u', end: 'v' } }],
  ],
});

/** `LEASE` is the last one that the node has granted. */
const orderedRequests = [
  ...['POST /txn', 'POST /txn', 'GET /txn', 'PUT /kv/e?ttl=600&if-absent', 'GET /kv/e'],
  ...['GET /kv/e If-None-Match ETAG', 'GET /kv/?all', 'GET /kv/?start=a&end=z&reverse&limit=1'],
  ...['GET /kv/?all&count&stale', 'GET /kv/?prefix=t&encoding=base64'],
  ...['GET /kv/e?watch', 'GET /kv/?prefix=e&watch&after=0'],
  ...['POST /leases?ttl=600', 'PUT /kv/f?lease=LEASE', 'PUT /leases/LEASE', 'DELETE /leases/LEASE'],
  ...['PUT /leases/1', 'DELETE /kv/?prefix=e', 'DELETE /kv/?prefix=', 'DELETE /kv/?all'],
];

export async function routesOf(version: Version): Promise<string[]> {
  const [address = ''] = await freeAddresses(1);
  version.start(['node', '--id', 'a', '--alone', '--data', temporaryFolder(), '--listen', address]);
  await untilReady([address]);
  const facts: string[] = [];
  let etag = '';
  let lease = 0;
  await until('lists', async () => (await fetch(`http://${address}/kv/?limit=1`)).ok);
  for (const request of [...requests, ...orderedRequests]) {
    const [method = '', path = '', header, value = ''] = request.split(' ');
    const response = await fetch(`http://${address}${path.replace('LEASE', String(lease))}`, {
      method,
      headers: header === undefined ? {} : { [header]: value.replace('ETAG', etag) },
      body: request === 'POST /txn' ? transaction : request.startsWith('PUT /kv/') ? 'blue' : null,
    });
    if (request.startsWith('POST /leases'))
      ({ id: lease } = (await response.clone().json()) as { id: number });
    etag = response.headers.get('etag') ?? etag;
    const headers = [...response.headers.keys()].filter((name) => name.startsWith('rxraft-'));
    facts.push(...[...(await factsOf(response)), ...headers].map((fact) => `${request}: ${fact}`));
  }
  return [...new Set(facts)];
}

async function factsOf(response: Response): Promise<string[]> {
  const [type, etag] = ['content-type', 'etag'].map((name) => response.headers.get(name));
  const head = [response.status, type, response.url.includes('/kv/') && etag]
    .filter(Boolean)
    .join(' ');
  if (type?.includes('event-stream'))
    return [head, ...fieldsOf(await firstEvent(response), '').sort()];
  const body = await response.text();
  if (type?.includes('json')) return [head, ...fieldsOf(JSON.parse(body), '').sort()];
  if (type?.includes('octet-stream')) return [head, `"${body}"`];
  return [head, ...[...(body.match(/(?<=^# TYPE )rxraft_.*/gm) ?? [])].sort()];
}

async function firstEvent({ body }: Response): Promise<unknown> {
  let text = '';
  for await (const piece of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const data = /^data: (.*)\n/m.exec((text += piece))?.[1];
    if (data !== undefined) return JSON.parse(data);
  }
  throw new Error(`the stream ends without an event: ${text}`);
}

function fieldsOf(value: unknown, path: string): string[] {
  if (value === null || ['.error.reason', '.outcome', '.type'].includes(path))
    return [`${path} ${JSON.stringify(value)}`];
  if (Array.isArray(value))
    return [`${path} array`, ...value.flatMap((each) => fieldsOf(each, `${path}[]`))];
  if (typeof value !== 'object') return [`${path} ${typeof value}`];
  return Object.entries(value).flatMap(([name, each]) => fieldsOf(each, `${path}.${name}`));
}
