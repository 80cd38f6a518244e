/** Secret tables, through the port of real nodes with certificates. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { z } from 'zod';
import type { AdminRequest } from '../../../adapters/data/app/admin/route.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import type { App } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { makeCertificates } from '../../../adapters/tools/cli/cluster/certs-command.js';
import { withClusterOf } from '../../../adapters/tools/cli/shell/client-commands.js';
import type { AnswerFrame } from '../../../adapters/node/server/dashboard/protocol.js';
import { dashboardProtocol } from '../../../adapters/node/server/dashboard/protocol.js';
import type { AppRequest, PageRequest } from '../../../adapters/node/server/internal.js';
import { freeAddresses } from '../../free-addresses.js';
import { newFolder } from './served.js';

const token = 'open-sesame';
const notes = table(z.string());
const withoutKeys = defineApp({ user: z.string(), tables: { notes } }).app({});

function vault(options: { secret?: boolean } = { secret: true }) {
  const keys = table(z.object({ token: z.string() }), { indexes: { by: ['token'] }, ...options });
  const { app, command, query } = defineApp({ user: z.string(), tables: { keys, notes } });
  return app({
    issue: command.internal(({ db, schedule }) => {
      db.keys.set(token, { token });
      db.notes.set('n', 'hello');
      schedule({ key: token, afterMs: 3_600_000 }, 'expire', token);
      return token;
    }),
    expire: command.internal(z.string(), ({ db }, key) => db.keys.delete(key)),
    note: query.internal(({ db }) => db.notes.get('n')),
    tokens: query.internal(({ db }) => db.keys.by().keys()),
  });
}

/** Only `a` leads. The clients ask the last node. */
async function site(ids = ['a']) {
  const base = newFolder();
  const addresses = await freeAddresses(ids.length);
  const nodes = Object.fromEntries(ids.map((id, at) => [id, addresses[at] ?? '']));
  const peers = ids.map((id) => `${id}=${nodes[id]}`).join();
  const client = ['editor=write', 'named=read keys/', 'boss=admin'];
  await makeCertificates(base, { peers, client, days: 365 });
  const start = <A extends App>(app: A, id = 'a') => {
    const node = startApp(app, {
      id,
      nodes,
      folder: join(base, `data-${id}`),
      certs: join(base, id),
      audit: join(base, `audit-${id}`),
      timeoutMs: 20_000,
      onWarning: vi.fn(),
      ...(id !== 'a' && { priority: 'never' }),
    });
    onTestFinished(node.stop);
    return node;
  };
  const audited = (): string[] =>
    readFileSync(join(base, 'audit-a'), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, string>)
      .map(({ who, what, outcome }) => `${who} ${what}: ${outcome}`);
  const as = (name: string) => operator(addresses.at(-1) ?? '', join(base, name));
  return { start, audited, editor: as('editor'), named: as('named'), boss: as('boss') };
}

function operator(address: string, certs: string) {
  const [ca, cert, key] = ['ca.pem', 'node.pem', 'node.key'].map((file) =>
    readFileSync(join(certs, file)),
  );
  const tls = { ca, cert, key, agent: false };
  const open = async (path: string, body?: object): Promise<IncomingMessage> => {
    const sent = request(`https://${address}${path}`, { ...tls, method: body ? 'POST' : 'GET' });
    return (await once(sent.end(JSON.stringify(body)), 'response'))[0] as IncomingMessage;
  };
  const http = async (path: string, body?: object): Promise<string> => text(await open(path, body));
  /** Returns the answer to the last request. */
  const page = async (...requests: (AppRequest | PageRequest)[]): Promise<string> => {
    const socket = new WebSocket(`wss://${address}/live`, dashboardProtocol, tls);
    onTestFinished(() => socket.terminate());
    await once(socket, 'open');
    requests.forEach((each, id) => socket.send(JSON.stringify({ ...each, id })));
    return new Promise((resolve) =>
      socket.on('message', (data: Buffer) => {
        const { id } = JSON.parse(String(data)) as AnswerFrame;
        if (id === requests.length - 1) resolve(String(data));
      }),
    );
  };
  const followLog = () =>
    withClusterOf({ nodes: [address], certs, timeout: 20 }, (cluster) =>
      cluster.ask({ type: 'watch', after: null }),
    );
  return { open, http, page, followLog, app: (body: AdminRequest) => http('/app', body) };
}

const place = { table: 'keys', key: token };
const forge: AdminRequest = {
  type: 'edit',
  edits: [{ type: 'set', ...place, record: '{"token":"mine"}' }],
};

function browse(name: string, index = ''): AppRequest {
  return { type: 'browse', table: name, index, values: [], isReversed: false, after: null };
}

const doors: ((who: ReturnType<typeof operator>) => Promise<string>)[] = [
  ({ app }) => app({ type: 'get', ...place }),
  ({ app }) => app({ type: 'list', prefix: `keys/${token}` }),
  ({ app }) => app({ type: 'list', prefix: '$timers/' }),
  ({ app }) => app({ type: 'export', prefix: '' }),
  ({ app }) => app({ type: 'run', name: 'tokens' }),
  ({ http }) => http(`/kv/keys/${token}`),
  ({ http }) => http('/kv/?all&encoding=base64&stale'),
  ({ http }) => http('/kv/?prefix=$requests/&encoding=base64'),
  ({ http }) => http(`/kv/?prefix=keys/${token}&count`),
  ({ http }) => http('/txn', { checks: [{ key: `keys/${token}`, value: 'a' }], operations: [] }),
  ({ page }) => page({ type: 'open', ...place }),
  ({ page }) => page(browse('keys'), browse('keys')),
  ({ page }) => page(browse('keys', 'by')),
  ({ page }) => page(browse('$timers')),
  ({ page }) => page({ type: 'cancel', key: `expire/${token}` }),
  ({ app }) => app(forge),
];

it('only an admin uses secrets, and each try has one audit line without the key', async () => {
  const { start, audited, editor, boss } = await site();
  const node = start(vault());
  await node.command.issue();
  // The result of this subscription must not be shared with the editor.
  node.query.tokens().subscribe();
  await firstValueFrom(node.query.tokens());
  for (const door of doors) {
    const refusal = await door(editor);
    expect(refusal, String(door)).toMatch(/secret.* admin/);
    expect(refusal, String(door)).not.toContain(token);
    expect(await door(boss), String(door)).not.toMatch(/forbidden|refused/);
  }
  await node.stop();
  expect(audited()).toEqual(
    doors.flatMap((): unknown[] => [
      expect.stringMatching(/^editor .*: forbidden$/),
      expect.stringMatching(/^boss .*: (done|begun)$/),
    ]),
  );
  expect(audited().join()).not.toContain('sesam');
});

it('a lower role keeps the ordinary tables, and a prefix or the log adds nothing', async () => {
  const { start, audited, editor, named, boss } = await site();
  const node = start(vault());
  await node.command.issue();
  for (const answer of [
    await editor.app({ type: 'list', prefix: '' }),
    await editor.app({ type: 'list', prefix: '', after: 'keys/' }),
    await editor.app({ type: 'export', prefix: 'notes/' }),
    await editor.app({ type: 'run', name: 'note' }),
    await editor.http('/kv/notes/n'),
    await editor.page(browse('notes')),
    await boss.http('/kv/notes/n'),
  ]) {
    expect(answer).toContain('hello');
    expect(answer).not.toContain(token);
  }
  expect(JSON.parse(await editor.app({ type: 'tables' }))).toMatchObject({
    result: [{ name: 'keys', count: 1, isLocked: true }, { name: 'notes' }, { isLocked: true }],
  });
  expect(await named.http(`/kv/keys/${token}`)).toContain('forbidden');
  expect(await editor.followLog()).toMatchObject({ reason: 'forbidden' });
  await node.stop();
  expect(audited()).toEqual([
    'editor export notes/: begun',
    'editor run note: done',
    expect.stringMatching(/^named get keys\/sha256:\w{16}: forbidden$/),
    'editor watch: forbidden',
  ]);
});

it('a table stays secret after a rollback, until a program says secret: false', async () => {
  const { start, editor } = await site();
  for (const [app, isReadable] of [
    [vault({}), true],
    [vault(), false],
    [withoutKeys, false],
    [vault({}), false],
    [vault({ secret: false }), true],
  ] as const) {
    const node = start(app as ReturnType<typeof vault>);
    await (app === withoutKeys ? node.read(() => null) : node.command.issue());
    for (const prefix of ['', 'keys/', '$timers/']) {
      expect((await editor.app({ type: 'list', prefix })).includes(token)).toBe(isReadable);
    }
    expect((await editor.http(`/kv/keys/${token}`)).includes(token)).toBe(isReadable);
    await node.stop();
  }
});

it('a follower whose program lacks the table neither forwards an edit nor streams it', async () => {
  const { start, editor, boss } = await site(['a', 'b']);
  const [leader, follower] = [start(vault()), start(withoutKeys, 'b')];
  await follower.read(() => null);
  const watch = await editor.open('/kv/?all&watch&encoding=base64');
  expect(watch.statusCode).toBe(200);
  expect(await editor.app(forge)).toContain('forbidden');
  await leader.command.issue();
  const events = await text(watch);
  expect(events).toMatch(/lost.*secret/);
  expect(events).not.toContain('changes');
  expect(await boss.app(forge)).toContain('"count":1');
});

it('refuses a mark that is no boolean', () => {
  const start = () => startApp(vault({ secret: 'yes' as never }), { folder: newFolder() });
  expect(start).toThrow('true or false');
});
