/**
 * Each way into the node of an app, and the clients that get through it. When the node gains a
 * path or a type of request, `doors.slow.test.ts` fails until it has a row here.
 */
import type { Rows } from '../../../../adapters/data/app/admin/reads.js';
import { encodeBatch } from '../../../../adapters/data/app/leader/commands/calls.js';
import { plainValues } from '../../../../adapters/data/app/model/users.js';
import type { Request } from '../../../../adapters/data/key-value/protocol.js';
import { toNodeRequest, toStoreAnswer } from '../../../../adapters/data/key-value/protocol.js';
import type { NodeAnswer, NodeRequest } from '../../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../../adapters/node/replica/protocol.js';
import type { Operation, Range } from '../../../../adapters/data/store/internal.js';
import {
  allKeys,
  encodeTransaction,
  withPrefix,
} from '../../../../adapters/data/store/internal.js';
import type { PortClient, Seen } from './port-client.js';
import { jsonOf } from './port-client.js';
import type { TableName } from './vault.js';

/** These prefixes cover each record that a row asks for, and `other/` covers none. */
const covering = 'notes/ vault/ $';

const admin = ['admin'];
const writers = ['write', `write ${covering}`, ...admin];
const readersOfAll = ['read', 'write', ...admin];
export const readers = ['read', `read ${covering}`, ...writers];
const operators = ['read other/', 'write other/', ...readers];
export const everyone = ['none', 'metrics', 'routes', ...operators];

/** For a record of an app without secrets, an ordinary record beside secrets, and a secret one. */
type Allowed = readonly [string[], string[], string[]];

const always = (clients: string[]): Allowed => [clients, clients, clients];
const unlessSecret = (clients: string[]): Allowed => [clients, clients, admin];
const unlessAnySecret = (clients: string[]): Allowed => [clients, admin, admin];
const closed = always([]);

interface Target {
  readonly table: TableName;
  /** `TABLE/k`, and the revision of that record. */
  readonly key: string;
  readonly revision: number;
}

type Ask = (client: PortClient, target: Target) => Promise<Seen>;

/** A client gets through if it sees the record's marker, changes the data, or is not refused. */
type Proof = 'sees' | 'changes' | 'accepted';

/** A comma in the name of a door begins the name of a variant. */
type Row = readonly [door: string, proof: Proof, allowed: Allowed, ask: Ask];

/** In the paths and the JSON of a row, `TABLE` stands for the name of the table. */
function filled<T>(value: T, { table }: Target): T {
  return value && (JSON.parse(JSON.stringify(value).replaceAll('TABLE', table)) as T);
}

function http(line: string, body?: unknown): Ask {
  return (client, at) => client.http(filled(line, at), filled(body, at), /"isLast":true.*\n/);
}

function getAndHead(path: string, clients: string[], file = ''): Row[] {
  return [`GET ${path}`, `HEAD ${path}`].map((door) => [
    file === '' ? door : `${door}, ${file}`,
    'accepted',
    always(clients),
    http(door + file),
  ]);
}

const app = (type: string, fields = {}): Ask => http('POST /app', { type, ...fields });
const edit = (type: string, fields: object): Ask => app('edit', { edits: [{ type, ...fields }] });
const run = (name: string): Ask => app('run', { name, input: '"TABLE"', user: '{"id":"ann"}' });
const txn = (step: object): Ask => http('POST /txn', { operations: [step] });

/** Reads all pages: a busy node ends a page early. */
function list(prefix: string, after?: string): Ask {
  return async (client, at) => {
    const seen = await app('list', { prefix, after })(client, at);
    const last = (jsonOf(seen) as { result?: Rows }).result?.rows.at(-1);
    if (last === undefined) return seen;
    const rest = await list(prefix, `${last.table}/${last.key}`)(client, at);
    return { ...seen, text: seen.text + rest.text };
  };
}

function page(type: string, fields: object): Ask {
  return (client, at) => client.dashboard({ type, ...filled(fields, at) });
}

function pageEdit(type: string, fields = {}): Ask {
  return (client, at) => page(type, { ...record, ...fields, revision: at.revision })(client, at);
}

function browse(table: string, index = ''): Ask {
  return page('browse', { table, index, values: [], isReversed: false, after: null });
}

/** Gets through if the list of tables comes with the pending work by name. */
const countsWork: Ask = async (client, at) => {
  const seen = await browse('')(client, at);
  return { ...seen, isAccepted: seen.text.includes('"work":') };
};

function rpc(request: NodeRequest): Ask {
  return (client) => client.rpc(request);
}

function store(requestOf: (key: Uint8Array) => Request): Ask {
  return (client, { key }) => client.rpc(toNodeRequest(requestOf(Buffer.from(key))));
}

function subscribe(prefix: string, from: number): Ask {
  return (client, at) => {
    const key = Buffer.from(filled(prefix, at));
    const request = toNodeRequest({ type: 'watch', key, isPrefix: true, from });
    return client.stream(request, (answer) => toStoreAnswer(answer).type !== 'watching');
  };
}

function wholeState(request: NodeRequest): Ask {
  return (client) => client.stream(request, (each: NodeAnswer) => 'isLast' in each && each.isLast);
}

/** A command of the app, as one node sends it to another. */
export function call({ table }: Pick<Target, 'table'>): NodeRequest {
  const input = plainValues.encode(table);
  const calls = [
    { name: 'change', input, owner: '', requestId: table, sequence: 1, isRepeated: false },
  ];
  const user = plainValues.encode({ id: 'ann' });
  const command = encodeBatch({ user, isTrusted: true, seen: 0, calls });
  return { type: 'dispatch', requestId: null, command };
}

function stepOf(type: Operation['type'], key: string, range: Range): Operation {
  if (type === 'get' || type === 'delete') return { type, key };
  if (type === 'put') return { type, key, value, ttlMs: 0, lease: 0 };
  if (type === 'list') return { type, range, limit: 1000, isReversed: false };
  if (type === 'grant') return { type, lease: 1, ttlMs: 60_000 };
  if (type === 'renew' || type === 'revoke') return { type, lease: 1 };
  return type === 'expire' ? { type } : { type, range };
}

/** Sends an operation of the store both as a query and as a command. */
function operation(
  type: Operation['type'],
  proof: Proof,
  allowed: Allowed,
  isOfAll = false,
): Row[] {
  const bytesOf = ({ key, table }: Target): Uint8Array => {
    const range = isOfAll ? allKeys : withPrefix(`${table}/`);
    return encodeTransaction({ checks: [], operations: [stepOf(type, key, range)] });
  };
  const asQuery: Ask = (client, at) =>
    client.rpc({ type: 'query', query: bytesOf(at), stale: true, isStructured: true });
  const asCommand: Ask = (client, at) =>
    client.rpc({ type: 'dispatch', requestId: null, command: bytesOf(at) });
  const door = `store ${type},${isOfAll ? ' of all keys' : ''}`;
  return [
    [`${door} as a query`, proof, allowed, asQuery],
    [`${door} as a command`, 'accepted', closed, asCommand],
  ];
}

const check: Ask = (client, { key, revision }) =>
  client.http('POST /txn', { checks: [{ key, revision }], operations: [] });

/** An app's records are no UTF-8, so the store's routes send them in base64. */
function base64(line: string): Ask {
  return async (client, at) => {
    const seen = await http(`${line}&encoding=base64`)(client, at);
    const decoded = seen.text.split('"').map((each) => Buffer.from(each, 'base64').toString());
    return { ...seen, text: seen.text + decoded.join() };
  };
}

/** No cron is due here. A client got through if the leader has looked at the timer. */
function skipping(ask: Ask): Ask {
  return async (client, at) => {
    const seen = await ask(client, at);
    return { ...seen, isAccepted: seen.text.includes('only a cron') };
  };
}

const record = { table: 'TABLE', key: 'k' };
const timer = { table: '$timers', key: 'remind/TABLE' };
const json = '{"text":"changed"}';
const load = (triggers: string): Ask =>
  app('import', { edits: [{ type: 'set', ...record, record: json }], triggers });
const value = plainValues.encode({ text: 'changed' });
const duplicate = { ...record, record: '{"text":"taken"}' };
const node = { name: 'a', role: 'node', prefixes: [], address: '' } as const;
const failing = { node: 'a', kind: 'query', name: 'fail' };
const start = { id: 'b', run: 1, generation: 1, term: 0, lastIndex: 0 };

const reads = unlessSecret(readers);
const writes = unlessSecret(writers);
const readsAll = unlessAnySecret(readersOfAll);
const readsTimers = unlessAnySecret(readers);
const writesTimers = unlessAnySecret(writers);
const administers = always(admin);

export const doors: readonly Row[] = [
  ...getAndHead('/livez', everyone),
  ...getAndHead('/health', everyone),
  ...getAndHead('/readyz', everyone),
  ...getAndHead('/ready', everyone),
  ...getAndHead('/metrics', ['metrics', ...operators]),
  ...getAndHead('/status', operators),
  ...getAndHead('/dashboard/', operators, 'cluster.json'),
  ['POST /dashboard/login', 'accepted', always(operators), http('POST /dashboard/login')],
  ['GET /dashboard/login', 'accepted', closed, http('GET /dashboard/login?code=guessed')],
  ['onRequest, GET', 'accepted', always(['routes', ...operators]), http('GET /own')],
  ['onRequest, PUT', 'accepted', always(['routes', 'write other/', ...writers]), http('PUT /own')],

  ['GET /kv/', 'sees', reads, http('GET /kv/TABLE/k')],
  ['HEAD /kv/', 'accepted', reads, http('HEAD /kv/TABLE/k')],
  ['GET /kv/, list', 'sees', reads, base64('GET /kv/?prefix=TABLE/')],
  ['GET /kv/, list all', 'sees', readsAll, base64('GET /kv/?all')],
  ['GET /kv/, outcomes', 'accepted', readsTimers, base64('GET /kv/?prefix=$requests/')],
  ['GET /kv/, count', 'accepted', reads, http('GET /kv/?prefix=TABLE/&count')],
  ['GET /kv/, watch', 'sees', reads, base64('GET /kv/TABLE/k?watch&after=0')],
  ['GET /kv/, watch all', 'sees', readsAll, base64('GET /kv/?all&watch&after=0')],
  ['PUT /kv/', 'accepted', closed, http('PUT /kv/TABLE/k', 1)],
  ['DELETE /kv/', 'accepted', closed, http('DELETE /kv/TABLE/k')],
  ['DELETE /kv/, range', 'accepted', closed, http('DELETE /kv/?prefix=TABLE/')],
  ['POST /txn, count', 'accepted', reads, txn({ count: { prefix: 'TABLE/' } })],
  ['POST /txn, check', 'accepted', reads, check],
  ['POST /txn, put', 'accepted', closed, txn({ put: 'TABLE/k', value: '1' })],
  ['POST /leases', 'accepted', closed, http('POST /leases?ttl=60')],
  ['PUT /leases/', 'accepted', closed, http('PUT /leases/1')],
  ['DELETE /leases/', 'accepted', closed, http('DELETE /leases/1')],

  ['POST /app', 'accepted', closed, app('unknown')],
  ['app tables', 'accepted', always(operators), app('tables')],
  ['app schema', 'accepted', reads, app('schema', { table: 'TABLE' })],
  ['app get', 'sees', reads, app('get', record)],
  ['app get, timer', 'sees', readsTimers, app('get', timer)],
  ['app list', 'sees', reads, list('TABLE/')],
  ['app list, all', 'sees', reads, list('')],
  ['app list, timers', 'sees', readsTimers, list('$timers/')],
  ['app list, outcomes', 'sees', closed, list('$requests')],
  ['app export', 'sees', reads, app('export', { prefix: 'TABLE/' })],
  ['app exportTables', 'sees', reads, app('exportTables', { tables: ['TABLE'] })],
  ['app secretTables', 'accepted', always(operators), app('secretTables')],
  ['app export, all', 'sees', readsAll, app('export', { prefix: '' })],
  ['app run, query', 'sees', unlessSecret(readersOfAll), run('read')],
  ['app run, index', 'sees', unlessSecret(readersOfAll), run('search')],
  ['app run, refusal', 'sees', unlessSecret(readersOfAll), run('fail')],
  ['app run, command', 'changes', administers, run('change')],
  ['app allowMissed', 'changes', administers, app('allowMissed', { name: 'watch' })],
  // It withdraws that permission.
  ['app dismiss', 'changes', administers, app('dismiss', { name: 'watch' })],
  ['app cancelAll', 'accepted', administers, app('cancelAll', { name: 'reset' })],
  ['app hold', 'accepted', administers, app('hold')],
  ['app resume', 'accepted', administers, app('resume')],
  ['app edit, key of a duplicate', 'sees', writes, edit('set', duplicate)],
  ['edit set', 'changes', writes, edit('set', { ...record, record: json })],
  ['app import', 'changes', writes, load('all')],
  ['app import, without triggers', 'changes', administers, load('none')],
  ['edit delete', 'changes', writes, edit('delete', record)],
  ['edit retry', 'changes', writesTimers, edit('retry', timer)],
  ['edit cancel', 'changes', writesTimers, edit('cancel', timer)],
  ['edit skip', 'accepted', writesTimers, skipping(edit('skip', timer))],
  ['edit skip, of a record', 'accepted', closed, edit('skip', record)],

  ['socket /peer', 'accepted', closed, (client) => client.socket('/peer')],
  [
    'socket /client',
    'accepted',
    always(operators),
    (to) => to.socket('/client', nodeProtocol().name),
  ],
  ['socket /live', 'accepted', always(operators), (client) => client.feed()],

  ['dashboard get', 'accepted', closed, page('get', { key: 'TABLE/k' })],
  ['dashboard put', 'accepted', closed, page('put', { key: 'TABLE/k', value: '1' })],
  ['dashboard list', 'accepted', closed, page('list', { prefix: '' })],
  ['dashboard browse', 'sees', reads, browse('TABLE')],
  ['dashboard browse, index', 'sees', reads, browse('TABLE', 'byText')],
  ['dashboard browse, timers', 'sees', readsTimers, browse('$timers')],
  ['dashboard browse, work', 'accepted', readsTimers, countsWork],
  ['dashboard open', 'sees', reads, page('open', record)],
  ['dashboard errors', 'sees', readsAll, page('errors', failing)],
  ['dashboard errors, as a node', 'accepted', closed, page('errors', { ...failing, client: node })],
  ['dashboard save', 'changes', writes, pageEdit('save', { json })],
  ['dashboard delete', 'changes', writes, pageEdit('delete')],
  ['dashboard retry', 'changes', writesTimers, page('retry', { key: timer.key })],
  ['dashboard cancel', 'changes', writesTimers, page('cancel', { key: timer.key })],
  ['dashboard skip', 'accepted', writesTimers, skipping(page('skip', { key: timer.key }))],
  ['dashboard cancelAll', 'accepted', administers, page('cancelAll', { name: 'change' })],
  // The second row ends the hold of the first.
  ['dashboard hold', 'accepted', administers, page('hold', {})],
  ['dashboard resume', 'accepted', administers, page('resume', {})],

  ['rpc status', 'accepted', always(operators), rpc({ type: 'status' })],
  ['rpc readIndex', 'accepted', always(operators), rpc({ type: 'readIndex' })],
  ['rpc query', 'sees', reads, store((key) => ({ type: 'get', key, stale: false }))],
  ['rpc subscribe', 'sees', reads, subscribe('TABLE/', 0)],
  ['rpc subscribe, past changes', 'sees', reads, subscribe('TABLE/', 1)],
  ['rpc subscribe, all', 'sees', readsAll, subscribe('', 0)],
  ['rpc watch', 'sees', readsAll, wholeState({ type: 'watch', after: null })],
  ['rpc backup', 'sees', administers, wholeState({ type: 'backup' })],
  ['rpc dispatch', 'accepted', closed, (client, at) => client.rpc(call(at))],
  ['rpc dispatch, as a node', 'accepted', closed, (client, at) => client.rpc(call(at), node)],
  ['rpc snapshot', 'accepted', administers, rpc({ type: 'snapshot' })],
  ['rpc transfer', 'accepted', administers, rpc({ type: 'transfer', to: 'a' })],
  [
    'rpc add',
    'accepted',
    administers,
    (to) => to.rpc({ type: 'add', id: 'a', address: to.address }),
  ],
  ['rpc remove', 'accepted', administers, rpc({ type: 'remove', id: 'b' })],
  ['rpc changeVoters', 'accepted', administers, rpc({ type: 'changeVoters', voters: ['a'] })],
  [
    'rpc start',
    'accepted',
    closed,
    (to) => to.rpc({ type: 'start', ...start, address: to.address }),
  ],
  ['rpc barrier', 'accepted', closed, rpc({ type: 'barrier', id: 'b' })],

  ...operation('get', 'sees', reads),
  ...operation('list', 'sees', reads),
  ...operation('list', 'sees', readsAll, true),
  ...operation('count', 'accepted', reads),
  ...operation('put', 'accepted', closed),
  ...operation('delete', 'accepted', closed),
  ...operation('deleteRange', 'accepted', closed),
  ...operation('deleteSome', 'accepted', closed),
  ...operation('grant', 'accepted', closed),
  ...operation('renew', 'accepted', closed),
  ...operation('revoke', 'accepted', closed),
  ...operation('expire', 'accepted', closed),
];
