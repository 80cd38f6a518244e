/** The requests of the dashboard about tables and timers. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type { DashboardFrame, Sheet } from '../../../adapters/node/server/dashboard/protocol.js';
import { dashboardProtocol } from '../../../adapters/node/server/dashboard/protocol.js';
import type {
  AppRequest,
  BrowseRequest,
  PageAnswer,
} from '../../../adapters/node/server/internal.js';
import type { DeskNode } from './desk.js';
import { startDesks, ticket, tickets } from './desk.js';
import { newFolder, patiently } from './served.js';

async function pageOf({ address }: DeskNode, certs?: string) {
  const [ca, cert, key] = ['ca.pem', 'node.pem', 'node.key'].map(
    (file) => certs && readFileSync(join(certs, file)),
  );
  const url = `${certs ? 'wss' : 'ws'}://${address}/live`;
  const socket = new WebSocket(url, dashboardProtocol, { ca, cert, key });
  onTestFinished(() => socket.terminate());
  const waiting: ((answer: PageAnswer) => void)[] = [];
  socket.on('message', (data: Buffer) => {
    const frame = JSON.parse(String(data)) as DashboardFrame;
    if (frame.type === 'answer') waiting[frame.id]?.(frame);
  });
  await once(socket, 'open');
  const ask = (request: AppRequest): Promise<PageAnswer> =>
    new Promise((resolve) =>
      socket.send(JSON.stringify({ ...request, id: waiting.push(resolve) - 1 })),
    );
  const first = { table: 'tickets', index: '', values: [], isReversed: false, after: null };
  const browse = (search: Partial<BrowseRequest> = {}) =>
    ask({ type: 'browse', ...first, ...search });
  const pages = async (search: Partial<BrowseRequest> = {}): Promise<string[][]> => {
    const { rows, next: after } = (await browse(search)).sheet as Sheet;
    return [rows.map((row) => row.key), ...(after ? await pages({ ...search, after }) : [])];
  };
  return { ask, browse, pages };
}

function linesOf(audit: string): unknown[] {
  const lines = readFileSync(audit, 'utf8').trim().split('\n');
  return lines.map((line): unknown => JSON.parse(line));
}

it('searches by key, and by the typed values of an index', async () => {
  const [node] = await startDesks(['a']);
  await node.command.put({
    a: ticket({ title: 'ann', points: -2, tags: ['bug', 'build'], due: new Date('2030-01-31') }),
    b: ticket({ title: 'anna', points: 42, tags: ['bug'], due: new Date('2030-01-31T23:00Z') }),
    c: ticket({ title: '42', points: 42, isOpen: false, due: new Date('2030-02-01') }),
    ü: ticket({ title: '<3 ü', points: 7 }),
  });
  const { pages, browse } = await pageOf(node);
  for (const [keys, index = '', ...values] of [
    ['ü', '', 'ü'],
    ['ab', 'byTitle', 'ann'],
    ['a', 'byTitle', '"ann"'],
    ['c', 'byTitle', '42'],
    ['ü', 'byTitle', '<3'],
    ['aüb', 'byState', 'true', ''],
    ['b', 'byState', 'true', '42'],
    ['üb', 'byState', 'true', '>= 7'],
    ['a', 'byState', 'true', '<7'],
    ['', 'byState', 'true', 'many'],
    ['ab', 'byDue', '2030-01-31'],
    ['c', 'byDue', '> 2030-01-31'],
    ['b', 'byDue', '2030-01-31T23:00'],
    ['ü', 'byDue', 'null'],
    ['', 'byDue', '2030-99-99'],
    ['ab', 'byTag', 'bu'],
    ['a', 'byTag', 'build'],
  ]) {
    expect((await pages({ index, values })).flat().join(''), values.join()).toBe(keys);
  }
  expect((await browse({ index: 'byState', values: ['', '7'] })).text).toMatch('isOpen first');
  expect((await browse({ index: 'gone' })).text).toMatch('no index gone');
  expect((await browse({ table: '$requests' })).text).toMatch('no table');
});

it('has each record on one page, also with lists and long values in an index', async () => {
  const [node] = await startDesks(['a']);
  const all = tickets(110, () => ({ title: 'x'.repeat(5000), tags: ['a', 'b'] }));
  await node.command.put(all);
  const { pages } = await pageOf(node);
  expect((await pages()).map(({ length }) => length)).toEqual([50, 50, 10]);
  for (const index of ['', 'byTitle', 'byTag']) {
    expect((await pages({ index })).flat()).toEqual(Object.keys(all));
    expect((await pages({ index, isReversed: true })).flat().reverse()).toEqual(Object.keys(all));
  }
});

it('saves and opens a large record whole, and keeps its row short', async () => {
  const [node] = await startDesks(['a']);
  const { ask, browse } = await pageOf(node);
  const wide = Object.fromEntries(
    Array.from({ length: 100 }, (_, at) => [`f${at}`, 'x'.repeat(500)]),
  );
  for (const [key, record] of Object.entries({ large: 'x'.repeat(1_000_000), wide })) {
    const place = { table: 'others', key };
    const saved = await ask({ type: 'save', ...place, revision: 0, json: JSON.stringify(record) });
    expect(saved).toMatchObject({ outcome: 'done' });
    expect(JSON.parse((await ask({ type: 'open', ...place })).text)).toEqual(record);
  }
  const { sheet } = await browse({ table: 'others' });
  expect(sheet?.rows[0]?.cells[0]).toBe('1,000,005 bytes');
  expect(JSON.stringify(sheet).length).toBeLessThan(5000);
});

it('keeps to roles and prefixes, and logs each write', async () => {
  const [certs, audit] = [newFolder(), join(newFolder(), 'audit')];
  const [node] = await startDesks(['a'], {
    certs,
    audit,
    client: ['reader=read', 'some=write tickets/a'],
  });
  await node.command.put({ a: ticket(), b: ticket() });
  await node.command.remind();
  const some = await pageOf(node, join(certs, 'some'));
  const reader = await pageOf(node, join(certs, 'reader'));
  expect((await reader.browse()).sheet).toMatchObject({ canWrite: false, total: 2 });
  expect((await some.browse()).sheet).toMatchObject({
    tables: [{ count: 1 }],
    rows: [{ key: 'a' }],
    queues: null,
  });
  for (const search of [
    { index: 'byTitle' },
    { table: '$timers' },
    { after: { key: 'a', place: 'a' } },
  ]) {
    expect(await some.pages(search)).toEqual([[]]);
  }
  const { revision = 0 } = await some.ask({ type: 'open', table: 'tickets', key: 'a' });
  const remove = { type: 'delete', table: 'tickets', key: 'a', revision } as const;
  await some.ask({ type: 'open', table: 'tickets', key: 'b' });
  await some.ask({ type: 'cancel', key: 'mail/later' });
  await reader.ask(remove);
  await some.ask(remove);
  await expect
    .poll(() => linesOf(audit), patiently)
    .toMatchObject([
      { who: 'some', what: 'get tickets/b', outcome: 'forbidden' },
      { who: 'some', what: 'cancel $timers/mail/later', outcome: 'forbidden' },
      { who: 'reader', what: 'delete tickets/a', outcome: 'forbidden' },
      { who: 'some', what: 'delete tickets/a', outcome: 'done' },
    ]);
});

it('lets only an admin hold, cancel by name and resume, and logs each try', async () => {
  const [certs, audit] = [newFolder(), join(newFolder(), 'audit')];
  const [node] = await startDesks(['a'], { certs, audit, client: ['editor=write'] });
  await node.command.remind();
  const requests = [
    { type: 'hold' },
    { type: 'cancelAll', name: 'mail' },
    { type: 'resume' },
  ] as const;
  for (const [client, outcome, isAdmin, work] of [
    ['editor', 'refused', false, [{ name: 'mail', count: 2 }]],
    ['operator', 'done', true, []],
  ] as const) {
    const { ask, browse } = await pageOf(node, join(certs, client));
    for (const request of requests) expect(await ask(request)).toMatchObject({ outcome });
    expect((await browse()).sheet).toMatchObject({ isAdmin, work });
  }
  await expect
    .poll(() => linesOf(audit), patiently)
    .toMatchObject([
      { who: 'editor', what: 'hold', outcome: 'forbidden' },
      { who: 'editor', what: 'cancel --all "mail"', outcome: 'forbidden' },
      { who: 'editor', what: 'resume', outcome: 'forbidden' },
      { who: 'operator', what: 'hold', outcome: 'done' },
      { who: 'operator', what: 'cancel --all "mail" (2)', outcome: 'done' },
      { who: 'operator', what: 'resume', outcome: 'done' },
    ]);
});
