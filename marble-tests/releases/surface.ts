/** Asks a built version for its exports, flags and routes. Each line is one fact. */
import { temporaryFolder, untilReady } from '../cluster/cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';

export async function valuesOf(version: Version): Promise<string[]> {
  const facts: string[] = [];
  for (const path of version.entryPoints.keys()) {
    facts.push(...Object.keys(await version.import<object>(path)).map((name) => `${path} ${name}`));
  }
  return facts;
}

export async function flagsOf(version: Version, ...command: string[]): Promise<string[]> {
  const help = await version.rxraft(...command, '--help');
  const usage = /^Usage: .*/m.exec(help)?.[0] ?? '';
  const least = usage.split('<').length - 1;
  const most = usage.match(/[<[](?!options)/g)?.length ?? 0;
  const facts = [
    ...Array.from({ length: most - least + 1 }, (_, at) => `runs with ${least + at} arguments`),
    ...[...help.matchAll(/^ {2}(?:(-\w), )?(--[\w-]+)( [<[])?/gm)].flatMap(
      ([, short, long, value]) =>
        [short, long].flatMap((flag) => (flag ? flag + (value ? ' VALUE' : '') : [])),
    ),
    ...new Set(help.match(/RXRAFT_\w+/g)),
  ].map((fact) => ['rxraft', ...command, fact].join(' '));
  for (const name of help.split('\nCommands:')[1]?.match(/(?<=^ {2})(?!help)\w\S*/gm) ?? []) {
    facts.push(...(await flagsOf(version, ...command, name)));
  }
  return facts;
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

export async function routesOf(version: Version): Promise<string[]> {
  const [address = ''] = await freeAddresses(1);
  version.start(['node', '--id', 'a', '--alone', '--data', temporaryFolder(), '--listen', address]);
  await untilReady([address]);
  const facts: string[] = [];
  let etag = '';
  for (const request of requests) {
    const [method = '', path = '', header, value = ''] = request.split(' ');
    const response = await fetch(`http://${address}${path}`, {
      method,
      headers: header === undefined ? {} : { [header]: value.replace('ETAG', etag) },
      body: method === 'PUT' ? 'blue' : null,
    });
    etag = response.headers.get('etag') ?? etag;
    facts.push(...(await factsOf(response)).map((fact) => `${request}: ${fact}`));
  }
  return [...new Set(facts)];
}

async function factsOf(response: Response): Promise<string[]> {
  const [type, etag] = ['content-type', 'etag'].map((name) => response.headers.get(name));
  const head = [response.status, type, response.url.includes('/kv/') && etag]
    .filter(Boolean)
    .join(' ');
  const body = await response.text();
  if (type?.includes('json')) return [head, ...fieldsOf(JSON.parse(body), '').sort()];
  if (type?.includes('octet-stream')) return [head, `"${body}"`];
  return [head, ...[...(body.match(/(?<=^# TYPE )rxraft_.*/gm) ?? [])].sort()];
}

function fieldsOf(value: unknown, path: string): string[] {
  if (value === null || path === '.error.reason') return [`${path} ${JSON.stringify(value)}`];
  if (Array.isArray(value))
    return [`${path} array`, ...value.flatMap((each) => fieldsOf(each, `${path}[]`))];
  if (typeof value !== 'object') return [`${path} ${typeof value}`];
  return Object.entries(value).flatMap(([name, each]) => fieldsOf(each, `${path}.${name}`));
}
