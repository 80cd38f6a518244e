/** Imports whose file has tables that triggers write, too. */
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../../adapters/data/app/index.js';
import { startApp } from '../../../../adapters/data/app/node.js';
import { AdminClient } from '../../../../adapters/tools/cli/app/admin-client.js';
import { exportRecords } from '../../../../adapters/tools/cli/app/export.js';
import type { ImportOptions } from '../../../../adapters/tools/cli/app/import.js';
import { RecordImport } from '../../../../adapters/tools/cli/app/import.js';
import { liveRecords } from '../../../../adapters/tools/cli/app/reader.js';
import { newFolder } from '../../../data/app/served.js';
import { freeAddresses } from '../../../free-addresses.js';

const cents = table(z.number());
const { app, command, trigger } = defineApp({
  user: z.string(),
  tables: { orders: cents, totals: cents, users: cents, wallets: cents, accounts: cents },
});
const program = app({
  reset: command.internal(({ db }) => db.totals.set('all', 0)),
  revenue: trigger('orders', ({ db }, { before = 0, after = 0 }) =>
    db.totals.set('all', (db.totals.get('all') ?? 0) + after - before),
  ),
  open: trigger('users', ({ db }, { key }) => db.wallets.set(key, 0)),
  /** Adds the account `a.b` to `a`. */
  rollUp: trigger('accounts', ({ db }, { key, before = 0, after = 0 }) => {
    const [parent = '', child] = key.split('.');
    if (child) db.accounts.set(parent, (db.accounts.get(parent) ?? 0) + after - before);
  }),
});

const missing = { isMissingOnly: true, triggers: 'writes' } as const;

async function start() {
  const [listen = ''] = await freeAddresses(1);
  const node = startApp(program, { listen, folder: newFolder(), onWarning: vi.fn() });
  onTestFinished(node.stop);
  await node.started;
  const client = new AdminClient({ nodes: [listen], timeout: 30 });
  /** Takes lines such as `orders/a=1`, and returns what the command would print. */
  const load = async (lines: string, options: ImportOptions = {}) => {
    const text = lines.replace(/(\w+)\/(\S+)=(\d+) ?/g, '{"table":"$1","key":"$2","record":$3}\n');
    const job = new RecordImport(client, {
      ...options,
      tables: await client.ask({ type: 'tables' }),
    });
    const end = await job.run(Readable.from([Buffer.from(text)])).then(
      () => job.summary,
      (error: unknown) => `FAILS ${(error as Error).message}`,
    );
    return [...job.sender.report(await client.ask({ type: 'tables' })), end].join('\n');
  };
  const save = async (tables: string[]) => {
    const file = `${newFolder()}/export.jsonl`;
    const flags = { nodes: [listen], timeout: 30, tables };
    await exportRecords(liveRecords(flags), [file, undefined], flags);
    return readFileSync(file, 'utf8');
  };
  return { node, load, save, total: () => node.read((db) => db.totals.get('all')) };
}

it.each([0, 600])('stops before it doubles a total, %i lines later, and again', async (gap) => {
  const { load, total } = await start();
  const between = Array.from({ length: gap }, (_, at) => `wallets/${at}=1 `).join('');
  const file = `totals/all=300 ${between}orders/a=100 orders/b=200`;
  for (const options of [missing, missing, { triggers: 'writes' } as const]) {
    expect(await load(file, options)).toMatch(
      /^FAILS line \d+: orders\/a: .* change totals, .* --triggers none.*\nImported/,
    );
  }
  expect(await load(file, { triggers: 'none' })).toMatch(
    /^The triggers of orders \(revenue\) did not run.\nImported/,
  );
  expect(await total()).toBe(300);
});

it('goes on with --triggers all, which the stop names', async () => {
  const { load, total } = await start();
  const file = 'totals/all=10 orders/a=1 totals/other=5 orders/b=2 orders/c=4';
  expect(await load(file, { triggers: 'writes' })).toMatch(/^FAILS line 2: .* --triggers all\n/);
  expect(await total()).toBe(10);
  expect((await load(file, { triggers: 'all' })).split('\n')).toEqual([
    'Triggers wrote to totals 3 times.',
    'Warning: the file has totals, which triggers changed: check for doubled totals.',
    'Imported 5 records',
  ]);
  expect(await total()).toBe(17);
});

it.each([0, 600])('adds each order once with --missing --triggers all, after %i', async (gap) => {
  const { load, total } = await start();
  const between = Array.from({ length: gap }, (_, at) => `wallets/${at}=1 `).join('');
  const file = `totals/all=10 ${between}orders/a=1 orders/b=2`;
  await load('totals/all=10');
  expect(await load(file, missing)).toMatch(/^FAILS/);
  for (const count of [2, 0]) {
    const printed = await load(file, { isMissingOnly: true, triggers: 'all' });
    expect(printed).toMatch(new RegExp(`^Imported ${count} records`, 'm'));
    expect(await total()).toBe(13);
  }
});

describe('an export with --triggers all', () => {
  const all = { triggers: 'all' } as const;
  const wallets = Array.from({ length: 600 }, (_, at) => `wallets/${at}=1 `).join('');

  async function exported(...files: string[][]) {
    const { load, save } = await start();
    await load(`orders/a=100 orders/b=200 accounts/a.b=700 ${wallets}`, all);
    return Promise.all(files.map(save));
  }

  it.each([
    [[['totals', 'orders']]],
    [[['totals', 'wallets', 'orders']]],
    [[['totals'], ['wallets', 'orders']]],
  ])('stops before it doubles a total, in the files %j', async (tables) => {
    const files = await exported(...tables);
    const { load, total } = await start();
    const last = files.pop() ?? '';
    for (const file of files) await load(file, all);
    for (const options of [all, all, { ...all, isMissingOnly: true }]) {
      expect(await load(last, options)).toMatch(/FAILS line \d+: orders\/a: .* --triggers none/);
      expect(await total()).toBe(300);
    }
    expect(await load(last, { triggers: 'none' })).not.toContain('FAILS');
    expect(await total()).toBe(300);
  });

  it('stops before it doubles a total in the table that the trigger watches', async () => {
    const [file = ''] = await exported(['accounts', 'totals']);
    const { node, load } = await start();
    expect(await load(file, all)).toMatch(/^FAILS line 2: .* change accounts, /);
    expect(await node.read((db) => db.accounts.get('a'))).toBe(700);
  });

  it('stops at a total of its own table that follows its first part', async () => {
    const [file = ''] = await exported(['accounts', 'totals']);
    const [parent, child] = file.split('\n');
    const { load } = await start();
    expect(await load(`${child}\n${parent}\n`, all)).toMatch(/^FAILS line 1: .* change accounts, /);
  });

  it('stops at a line that follows one without triggers in a later part', async () => {
    const [file = ''] = await exported(['orders', 'totals', 'wallets']);
    const [first, ...rest] = file.split('\n');
    const { load, total } = await start();
    expect(await load(`${rest.join('\n')}${first}\n`, all)).toMatch(/FAILS line 603: orders\/a/);
    expect(await total()).toBe(300);
  });

  it('counts its records if it lacks the totals, or if they follow', async () => {
    for (const file of await exported(['orders'], ['orders', 'totals'])) {
      const { load, total } = await start();
      expect(await load(file, all)).not.toContain('FAILS');
      expect(await total()).toBe(300);
    }
  });

  it('adds to an imported opening value without the mark, as the stop says', async () => {
    const [file = ''] = await exported(['orders', 'users']);
    const { load, total } = await start();
    await load('totals/all=10');
    expect(await load(file, all)).toContain('remove "triggered" from the lines');
    await load(file.replaceAll(',"triggered":true', ''), all);
    expect(await total()).toBe(310);
  });
});

it('still stops at the refusal of a schema with --triggers all', async () => {
  const { load, total } = await start();
  const file = 'totals/all=10 orders/a=1 {"table":"orders","key":"b","record":"x"}\norders/c=2';
  expect(await load(file, { triggers: 'all' })).toContain('FAILS line 3: orders/b');
  expect(await total()).toBe(11);
});

it('goes on if the total has lost the records, too, or if the trigger changes nothing', async () => {
  const { node, load, total } = await start();
  await load('totals/old=5 totals/all=300');
  await node.command.reset();
  expect(await load('totals/old=5 totals/all=300 orders/a=300', missing)).toContain('Imported 1');
  expect(await load('totals/all=300 orders/free=0', { triggers: 'writes' })).toBe(
    'Imported 2 records',
  );
  expect(await total()).toBe(300);
});

it('names a line whose record a trigger of the import has made, and no other', async () => {
  const { node, load } = await start();
  await load('users/bob=1', missing);
  const file = 'users/ann=1 users/bob=1 users/cy=1 wallets/ann=701 wallets/bob=5 wallets/cy=0';
  expect(await load(`${file} orders/a=1`, missing)).toMatch(
    /FAILS left out 1 line:\nline 4: wallets\/ann: .*\nImported 3 records/,
  );
  await load('wallets/ann=701');
  expect(await node.read((db) => db.wallets.values())).toEqual([701, 0, 0]);
});

it.each([{}, { isMissingOnly: true }])(
  'needs --triggers only for their tables: %j',
  async (how) => {
    const { node, load } = await start();
    expect(await load('wallets/a=1 orders/a=1 wallets/b=1', how)).toMatch(
      /^FAILS line 2: orders has triggers \(revenue\).* --triggers writes.*\nImported 1 record/,
    );
    const rows = { ...how, table: 'orders', rows: { key: 'id' } };
    expect(await load('{"id":"a","cents":1}', rows)).toContain('orders has triggers');
    expect(await node.read((db) => [db.orders.count(), db.totals.count()])).toEqual([0, 0]);
  },
);

it('does not double a total that an earlier run has imported', async () => {
  const { node, load, total } = await start();
  await load('totals/all=300');
  expect(await load('orders/a=100', missing)).toMatch(/^FAILS line 1: .* change totals, /);
  await load('orders/a=100 orders/b=200', { triggers: 'none' });
  expect(await total()).toBe(300);

  // The total has changed since, as by the loss of its orders.
  await node.command.reset();
  expect(await load('orders/c=1 orders/d=2', missing)).toContain('Imported 2');
  expect(await load('orders/e=4', missing)).toContain('Imported 1');
  expect(await total()).toBe(7);
});

it('does not double a total in the table that the trigger watches', async () => {
  const { node, load } = await start();
  const file = 'accounts/a=700 accounts/a.b=700';
  for (const options of [missing, missing]) {
    expect(await load(file, options)).toMatch(/^FAILS line 2: .* change accounts, /);
  }
  for (const parts of ['accounts/x.a=1 accounts/x.b=2', 'accounts/x.c=4']) {
    expect(await load(parts, missing)).not.toContain('FAILS');
  }
  expect(await node.read((db) => [db.accounts.get('a'), db.accounts.get('x')])).toEqual([700, 7]);
});

it('with --triggers all, warns of a trigger that changes other records of its table', async () => {
  const { load } = await start();
  const printed = await load('accounts/a=700 accounts/a.b=700', { triggers: 'all' });
  expect(printed).toContain('Warning: the file has accounts');
});
