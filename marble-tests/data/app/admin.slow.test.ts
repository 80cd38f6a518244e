/** The operations of an operator, through the port of real nodes. */
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Command } from 'commander';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { Edit, EditOptions } from '../../../adapters/data/app/admin/edits.js';
import { editCall } from '../../../adapters/data/app/admin/edits.js';
import { recordText } from '../../../adapters/data/app/admin/record-text.js';
import { cron, defineApp, table } from '../../../adapters/data/app/index.js';
import type { AppOptions } from '../../../adapters/data/app/node.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { AdminClient } from '../../../adapters/tools/cli/app/admin-client.js';
import { preferLocalApp } from '../../../adapters/tools/cli/app/find-app.js';
import { RecordImport } from '../../../adapters/tools/cli/app/import.js';
import { lineOf } from '../../../adapters/tools/cli/app/text.js';
import { makeCertificates } from '../../../adapters/tools/cli/cluster/certs-command.js';
import { freeAddresses } from '../../free-addresses.js';
import { listen, newFolder, PlainPage, serve, start, startOne } from './served.js';

const Card = z.object({
  title: z.string(),
  items: z.array(z.object({ id: z.number() })).optional(),
  any: z.unknown().optional(),
});

async function open(options: AppOptions = {}, schema: z.ZodType = Card, migrations = {}) {
  const send = vi.fn<(key: string) => Promise<void>>().mockRejectedValueOnce(new Error('down'));
  const indexes = { byTitle: { unique: ['title'] } } as const;
  const { app, command, query, task } = defineApp({
    user: z.object({ id: z.string() }),
    tables: {
      cards: table(schema as typeof Card, { indexes, migrations }),
      sums: table(z.number()),
    },
  });
  const program = app({
    add: command.internal(({ db }) => db.sums.set('n', (db.sums.get('n') ?? 0) + 1)),
    me: query(({ user }) => user.id),
    plan: command.internal(z.number(), ({ schedule }, afterMs) =>
      schedule({ afterMs, key: 'k' }, 'mail', null),
    ),
    mail: task(z.null(), ({ idempotencyKey }) => send(idempotencyKey), { attempts: 1 }),
    yearly: cron(
      '0 0 1 6 *',
      command.internal(() => null),
    ),
  });
  const [a = ''] = await freeAddresses(1);
  const quiet = { onError: vi.fn(), onWarning: vi.fn(), timeoutMs: 20_000 };
  const node = startApp(program, {
    id: 'a',
    nodes: { a },
    folder: newFolder(),
    ...quiet,
    ...options,
  });
  onTestFinished(node.stop);
  await node.started;
  return { node, send, ...operator([node.address]) };
}

function operator(nodes: string[], certs?: string) {
  const client = new AdminClient({ nodes, timeout: 30, ...(certs && { certs }) });
  const edit = async (one: Edit<string>): Promise<string> =>
    (await client.ask({ type: 'edit', edits: [one] })).error?.message ?? 'done';
  return {
    client,
    edit,
    set: (key: string, record: unknown, how?: EditOptions) =>
      edit({ type: 'set', table: 'cards', key, record: recordText(record), ...how }),
    get: (key: string, name = 'cards') => client.ask({ type: 'get', table: name, key }),
    load: (lines: string, keepsUnknown = false) =>
      new RecordImport(client, { keepsUnknown }).run(Readable.from([Buffer.from(lines)])),
    dump: async (prefix = '') => {
      let lines = '';
      for await (const { rows } of client.export(prefix)) lines += rows.map(lineOf).join('');
      return lines;
    },
  };
}

const line = (key: string, record: unknown): string =>
  `${recordText({ table: 'cards', key, record })}\n`;

it('a write passes the schema, the unique indexes and its condition', async () => {
  const { set, get, edit, node } = await open();
  expect(await set('1', { title: 'a' }, { ifRevision: 0 })).toBe('done');
  expect(await set('1', { title: 'b' }, { ifRevision: 0 })).toMatch('exists already');
  expect(await set('2', { title: 'a' })).toMatch(
    /another record has this title: change or delete \w+\/1 first/,
  );
  expect(await set('2', { title: 2 })).toMatch('breaks the schema: title');
  expect(await set('2', { title: 'b', items: [{ id: 1, di: 2 }] })).toMatch('field items[].di');
  expect(await set('2', { title: 'x'.repeat(1 << 20) })).toMatch('at most');
  expect(await get('2')).toBeNull();
  const ifRevision = (await get('1'))?.revision;
  const both = ['b', 'c'].map((title) =>
    operator([node.address]).set('1', { title }, { ifRevision }),
  );
  expect((await Promise.all(both)).filter((each) => each === 'done')).toHaveLength(1);
  expect(await edit({ type: 'delete', table: 'cards', key: '1', ifRevision })).toMatch('changed');
  expect(await edit({ type: 'delete', table: 'card', key: '1' })).toMatch('has cards, sums');
});

it.each([
  ['stripping', Card],
  ['strict', Card.strict()],
])(
  'with a %s schema, an unknown field is kept or refused, and can be removed',
  async (_, schema) => {
    const { set, get, load, dump } = await open({}, schema);
    const any = [new Date(5), Uint8Array.of(255), 1n, NaN, undefined, { $date: 'mine' }];
    const lines = line('ü/\n', { title: 'a', any, newer: 1 });
    await expect(load(lines)).rejects.toThrow(/line 1.*newer/);
    await load(lines, true);
    await load(lines);
    expect(await dump()).toBe(lines);
    await set('ü/\n', { title: 'a' });
    expect(await get('ü/\n')).toMatchObject({ record: '{"title":"a"}', fault: null });
  },
);

it('a record that breaks the schema is read, exported and repaired', async () => {
  const folder = newFolder();
  const old = await open({ folder }, z.unknown());
  await old.set('1', { title: 7 });
  await old.node.stop();
  const { get, set, dump, node } = await open({ folder });
  expect((await get('1'))?.fault).toMatch('title');
  expect(await dump()).toBe(line('1', { title: 7 }));
  await set('1', { title: '7' });
  expect(await node.read((db) => db.cards.byTitle().values())).toEqual([{ title: '7' }]);
});

it('a record at which a migration fails is read and deleted, but not set in vain', async () => {
  const folder = newFolder();
  const old = await open({ folder });
  await old.set('1', { title: 'a' });
  await old.node.stop();
  const { get, set, edit } = await open({ folder }, Card, { broken: () => ({}) });
  expect((await get('1'))?.record).toBe('{"title":"a"}');
  expect(await set('1', { title: 'b' })).toMatch('migration broken');
  expect(await edit({ type: 'delete', table: 'cards', key: '1' })).toBe('done');
});

it('an import applies exactly the lines before a bad one', async () => {
  const { load, dump } = await open();
  const good = Array.from({ length: 300 }, (_, at) => line(`${100 + at}`, { title: `${at}` }));
  for (const bad of ['{\n', '{"key":"x"}\n', line('x', {}), line('x', { title: '299' })]) {
    const failure = load([...good, '\n', bad, line('y', { title: 'y' })].join(''));
    await expect(failure).rejects.toThrow(/^line 302: .*\nImported 300 records, up to line 300/);
    expect(await dump()).toBe(good.join(''));
  }
});

it('an export shows one revision, and fails if its node stops', async () => {
  const { load, client, set, edit, node } = await open();
  // More than the sockets hold.
  const any = 'x'.repeat(200_000);
  const titles = Array.from({ length: 80 }, (_, at) => `${10 + at}`);
  await load(titles.map((title) => line(title, { title, any })).join(''));
  const keys: string[] = [];
  for await (const { rows } of client.export('cards/')) {
    if (keys.length === 0) {
      await edit({ type: 'delete', table: 'cards', key: '89' });
      await set('99', { title: 'late' });
    }
    keys.push(...rows.map(({ key }) => key));
  }
  expect(keys).toEqual(titles);
  const readAll = async (): Promise<void> => {
    for await (const { rows } of client.export('')) if (rows.length > 0) await node.stop();
  };
  await expect(readAll()).rejects.toThrow('start it again');
});

it('retries a failed task with its key, cancels a timer, and leaves a declared cron', async () => {
  const { node, send, get, edit, client } = await open();
  const timer = { table: '$timers', key: 'mail/k' };
  const stored = async () => (await get(timer.key, timer.table))?.record;
  await node.command.plan(0);
  await expect.poll(stored).toMatch('"failed"');
  send.mockResolvedValue();
  await edit({ type: 'retry', ...timer });
  await expect.poll(stored).toBeUndefined();
  expect(send.mock.calls).toEqual([send.mock.lastCall, send.mock.lastCall]);
  await node.command.plan(600_000);
  expect(await edit({ type: 'set', ...timer, record: '1' })).toMatch('use retry or cancel');
  expect(await edit({ type: 'cancel', ...timer })).toBe('done');
  expect(await edit({ type: 'cancel', ...timer })).toBe('not found');
  const key = (await client.ask({ type: 'list', prefix: '$timers/' })).rows[0]?.key ?? '';
  expect(await edit({ type: 'cancel', ...timer, key })).toMatch('declares this cron');
  expect(await edit({ type: 'retry', ...timer, key })).toMatch("can't be retried");
});

it('a command applies once if its answer is lost with the leader', async () => {
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  const all = await Promise.all(
    ['a', 'b', 'c'].map((id) => open({ id, nodes: { a, b, c }, priority: id === 'a' ? 2 : 1 })),
  );
  const statuses: number[] = [];
  const proxy = createServer((request) => {
    void text(request).then(async (body) => {
      statuses.push((await fetch(`http://${a}/app`, { method: 'POST', body })).status);
      await all[0]?.node.stop();
      request.socket.destroy();
    });
  });
  const { client, get } = operator([new URL(await listen(proxy)).host, b, c]);
  await client.ask({ type: 'run', name: 'add' });
  expect([statuses, (await get('n', 'sums'))?.record]).toEqual([[200], '1']);
});

it('no page can edit', async () => {
  const { url, node } = await serve();
  const edits = [{ type: 'delete', table: 'notes', key: 'k' }];
  const page = await PlainPage.open(`${url}?ann`);
  const frame = await page.ask({ type: 'command', name: editCall, input: edits });
  expect(frame).toMatchObject({ error: { code: 'rxraft/not-found' } });
  const [headers, body] = [
    { origin: new URL(url).origin },
    JSON.stringify({ type: 'edit', edits }),
  ];
  const reply = await fetch(`http://${node.address}/app`, { method: 'POST', headers, body });
  expect(reply.status).toBe(403);
});

it('checks roles, prefixes and tokens, and writes the audit log', async () => {
  const [a = ''] = await freeAddresses(1);
  const folder = newFolder();
  const client = ['boss=admin', 'viewer=read', 'editor=write'];
  await makeCertificates(folder, { peers: `a=${a}`, client, days: 365 });
  const [audit, tokens, token] = [join(folder, 'audit'), join(folder, 'tokens'), 'x1'.repeat(20)];
  writeFileSync(tokens, `${token} some write cards/a\n`, { mode: 0o600 });
  const { node } = await open({ nodes: { a }, certs: join(folder, 'a'), audit, tokens });
  const as = (name: string) => operator([a], join(folder, name));
  vi.stubEnv('RXRAFT_TOKEN', token);
  const some = as('viewer');
  vi.unstubAllEnvs();
  expect(await as('viewer').set('b', { title: 'b' })).toMatch('needs write');
  await as('editor').set('b', { title: 'b' });
  await expect(some.load(line('a', { title: 'a' }) + line('c', {}))).rejects.toThrow('line 2');
  await expect(some.get('b')).rejects.toThrow('only keys');
  await expect(some.dump('cards/')).rejects.toThrow('only keys');
  expect(await some.dump('cards/a')).toBe(line('a', { title: 'a' }));
  expect(await some.client.ask({ type: 'tables' })).toMatchObject([{ name: 'cards', count: 1 }]);
  expect((await some.client.ask({ type: 'list', prefix: '' })).rows).toMatchObject([{ key: 'a' }]);
  const me = { type: 'run', name: 'me', user: '{"id":"ann"}' } as const;
  await expect(some.client.ask(me)).rejects.toThrow('only keys');
  expect(await as('viewer').client.ask(me)).toBe('ann');
  await expect(as('editor').client.ask({ type: 'run', name: 'add' })).rejects.toThrow('admin');
  await as('boss').client.ask({ type: 'run', name: 'add' });
  await node.stop();
  const lines = readFileSync(audit, 'utf8').trim().split('\n');
  const logged = lines.map((each) => JSON.parse(each) as Record<string, string>);
  expect(logged.map(({ who, what, outcome }) => `${who} ${what}: ${outcome}`)).toEqual([
    'viewer set cards/b: forbidden',
    'editor set cards/b: done',
    'some set cards/a: done',
    'some set cards/c: forbidden',
    'some get cards/b: forbidden',
    'some export cards/: forbidden',
    'some export cards/a: begun',
    'some run me: forbidden',
    'viewer run me as "ann": done',
    'editor run add: forbidden',
    'boss run add: done',
  ]);
});

it('a command finds the app of its folder, unless a default node answers', async () => {
  const folder = newFolder();
  const [own, other] = [start({ folder }), await startOne()];
  await Promise.all([own.started, other.started]);
  const nodesOf = async (name: string): Promise<unknown> => {
    const command = new Command(name).option('--nodes <all>', '', [other.address]);
    await preferLocalApp(command, folder);
    return command.getOptionValue('nodes');
  };
  expect([await nodesOf('tables'), await nodesOf('get')]).toEqual([[own.address], [other.address]]);
  expect(await nodesOf('hold')).toEqual([own.address]);
  await other.stop();
  expect(await nodesOf('get')).toEqual([own.address]);
});
