/** `import --missing` brings back all that it can, and names the rest. */
import { createReadStream, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, Refused, table } from '../../../../adapters/data/app/index.js';
import { startApp } from '../../../../adapters/data/app/node.js';
import { AdminClient } from '../../../../adapters/tools/cli/app/admin-client.js';
import type { ImportOptions } from '../../../../adapters/tools/cli/app/import.js';
import { RecordImport } from '../../../../adapters/tools/cli/app/import.js';
import { lineOf } from '../../../../adapters/tools/cli/app/text.js';
import { Import } from '../../../../adapters/tools/cli/import/keys.js';
import type { ImportJob } from '../../../../adapters/tools/cli/import/run.js';
import { withStore } from '../../../../adapters/tools/cli/keys/store.js';
import { keyValueNode } from '../../../../adapters/data/key-value/embedded.js';
import { newFolder } from '../../../data/app/served.js';
import { freeAddresses } from '../../../free-addresses.js';

const Customer = z.object({
  email: z.email().toLowerCase(),
  tier: z.string().default('basic'),
  tags: z.array(z.string()).optional(),
  points: z.int(),
});
const { app, trigger, presence } = defineApp({
  user: z.string(),
  tables: {
    customers: table(Customer, {
      defaults: { points: 0 },
      indexes: { byEmail: { unique: ['email'] } },
    }),
    wallets: table(z.int()),
    viewers: table(z.string()),
  },
});
const shop = app({
  here: presence('viewers', z.string(), ({ user }) => user),
  watch: trigger('viewers', () => undefined),
  check: trigger('wallets', (_, { after }) => {
    if (after === -1) throw new Refused('negative', 'no debts');
    if (after === -2) throw new Error('a bug');
  }),
});

const line = (path: string, record: unknown): string => {
  const [name = '', key = ''] = path.split('/');
  return lineOf({ table: name, key, record: JSON.stringify(record) });
};

/** Returns what the command would print. */
async function printed(job: ImportJob, input: string | Buffer | Readable): Promise<string> {
  const end = await job
    .run(input instanceof Readable ? input : Readable.from([Buffer.from(input)]))
    .then(
      () => job.summary,
      (error: unknown) => `FAILS ${(error as Error).message}`,
    );
  return [...job.notes, end].join('\n');
}

async function start(program: typeof shop = shop, folder = newFolder()) {
  const [listen = ''] = await freeAddresses(1);
  const audit = join(newFolder(), 'audit');
  const node = startApp(program, { listen, folder, audit, onWarning: vi.fn(), onError: vi.fn() });
  onTestFinished(node.stop);
  await node.started;
  const client = new AdminClient({ nodes: [listen], timeout: 30 });
  const tables = await client.ask({ type: 'tables' });
  const restFile = join(newFolder(), 'rest');
  return {
    node,
    client,
    audit,
    restFile,
    rest: () => readFileSync(restFile, 'latin1'),
    load: (input: string | Buffer | Readable, options: ImportOptions = {}) =>
      printed(
        new RecordImport(client, { isMissingOnly: true, triggers: 'all', tables, ...options }),
        input,
      ),
    exported: async () => {
      const all = [];
      for await (const { rows } of client.export('')) all.push(...rows);
      return all;
    },
  };
}

it('goes on after each kind of refused line, and saves those lines in their order', async () => {
  const { node, load, restFile, rest } = await start();
  const bad = [
    [line('customers/a', { email: 'root@localhost' }), 'breaks the schema'],
    ['{"table":"wallets","key":"cut\n', 'one object per line'],
    [line('customers/b', { email: 'b@b.org', fax: 1 }), '--keep-unknown'],
    [line('wallets/\xe9', 1), 'not UTF-8'],
    [line('gone/a', 1), 'there is no table'],
    [line('wallets/debt', -1), 'no debts'],
    [line('wallets/bug', -2), 'the trigger check has failed'],
    [line(`wallets/${'k'.repeat(70_000)}`, 1), 'a key has at most'],
    [line('wallets/date', { $date: 'soon' }), 'the $date is invalid'],
    [line('customers/c', { email: 'c@c.org', tags: ['x'.repeat(1 << 20)] }), 'at most'],
    [line('$timers/a', 1), 'timer'],
    [line('customers/d', { email: 'd@d.org', ['x'.repeat(70_000)]: 1 }), 'would drop'],
  ] as const;
  const file = bad.map(([text], at) => text + line(`wallets/${at}`, at)).join('');
  const [wrote, title, ...said] = (await load(Buffer.from(file, 'latin1'), { restFile })).split(
    '\n',
  );
  expect([wrote, title]).toEqual([`Wrote 12 lines to ${restFile}.`, 'FAILS left out 12 lines:']);
  expect(said.pop()).toBe('Imported 12 records, and left 0 that existed; 12 lines refused.');
  expect(said.map((each) => Number(/^line (\d+): /.exec(each)?.[1]))).toEqual(
    bad.map((_, at) => 2 * at + 1),
  );
  expect(said).toEqual(bad.map(([, cause]) => expect.stringContaining(cause) as string));
  expect(await node.read((db) => db.wallets.count())).toBe(bad.length);
  expect(rest()).toBe(bad.map(([text]) => text).join(''));
});

it('stops at the first refused line without --missing', async () => {
  const { load } = await start();
  for (const bad of [line('wallets/b', 'text'), 'no JSON\n']) {
    const file = line('wallets/a', 1) + bad + line('wallets/c', 1);
    expect(await load(file, { isMissingOnly: false })).toMatch(
      /^FAILS line 2: .*\nImported 1 record, up to line 1\.$/,
    );
  }
});

it('names the records that differ, and a second run leaves only those', async () => {
  const { node, load, restFile, rest } = await start();
  await load(line('wallets/ann', 500) + line('wallets/cy', 8000));
  const lost = line('wallets/ann', 8000) + line('wallets/bob', 8000) + line('wallets/cy', 8000);
  expect(await load(lost)).toBe(
    '1 line differs from what exists now:\nline 1: wallets/ann\n' +
      'To get the lines that are not imported, repeat the command with --rest FILE.\n' +
      'Imported 1 record, and left 2 that existed',
  );
  await load(lost + line('wallets/di', '7'), { restFile });
  writeFileSync(restFile, rest().replace('"7"', '7'));
  expect(await load(createReadStream(restFile), { restFile })).toContain('Imported 1 record');
  expect(rest()).toBe(line('wallets/ann', 8000));
  expect(await node.read((db) => db.wallets.values())).toEqual([500, 8000, 8000, 7]);
});

it('names no record that differs only by what the schema or the defaults have done', async () => {
  const { load, exported } = await start();
  const file = line('customers/a', { email: 'Ann@Example.com' });
  await load(file);
  const again = file + (await exported()).map(lineOf).join('');
  expect(await load(again)).toBe('Imported 0 records, and left 2 that existed');
});

it('names 100 lines of each kind, and saves all', async () => {
  const { load, restFile, rest } = await start();
  const lines = (value: unknown, name: string): string =>
    Array.from({ length: 120 }, (_, at) => line(`wallets/${name}${at}`, value)).join('');
  await load(lines(1, 'old'));
  const file = lines(2, 'old') + lines('text', 'new');
  const said = await load(file, { restFile });
  expect(said.match(/^(line \d+|…)/gm)).toHaveLength(202);
  expect(said).toMatch(/^120 lines differ [^]*\nFAILS left out 120 lines:/);
  expect(rest()).toBe(file);
});

it('sends refused lines in batches, and audits each as refused', async () => {
  const { node, load, client, audit } = await start();
  const ask = vi.spyOn(client, 'ask');
  const long = { email: 'a@a.org', ['x'.repeat(900)]: 1 };
  const file = Array.from({ length: 1000 }, (_, at) => line(`customers/${at}`, long)).join('');
  expect(await load(file)).toContain('Imported 0 records, and left 0 that existed; 1,000 lines');
  expect(ask.mock.calls.length).toBeLessThan(1000);
  await node.stop();
  expect(readFileSync(audit, 'utf8').match(/"outcome":"[\w-]+"/g)).toEqual(
    Array(1000).fill('"outcome":"unknown-field"'),
  );
});

it('keeps the earlier file if the import stops', async () => {
  const { load, restFile, rest } = await start();
  writeFileSync(restFile, 'earlier');
  function* broken() {
    yield Buffer.from(line('wallets/a', 'text'));
    throw new Error('the pipe broke');
  }
  const said = await load(Readable.from(broken()), { restFile });
  expect(said).toMatch(/^FAILS .*the pipe broke\nleft out 1 line:\nline 1: wallets\/a: /);
  expect(rest()).toBe('earlier');
});

it('imports nothing if it cannot create the file', async () => {
  const { node, load, restFile } = await start();
  expect(await load(line('wallets/a', 1), { restFile: join(restFile, 'a') })).toContain('ENOENT');
  expect([existsSync(restFile), await node.read((db) => db.wallets.count())]).toEqual([false, 0]);
});

it('stops when the store is full', async () => {
  const { load, client } = await start();
  const error = { code: 'rxraft/full', message: 'full', outcome: 'notApplied' };
  vi.spyOn(client, 'ask').mockResolvedValue({ count: 0, error });
  expect(await load(line('wallets/a', 1) + line('wallets/b', 1))).toMatch(
    /^FAILS line 1: wallets\/a: full\nImported 0/,
  );
});

it('saves plain rows with their header, for the same options', async () => {
  const { node, load, restFile, rest } = await start();
  const options = { table: 'customers', rows: { key: 'id' }, restFile };
  const file = 'id,email,points\n1,a@a.org,many\n2,b@b.org,2\n3,nobody,3\n4,d@d.org\n';
  expect(await load(file, options)).toMatch(/line 2: .*\nline 4: .*\nline 5: .*\nImported 1 rec/);
  expect(rest()).toBe('id,email,points\n1,a@a.org,many\n3,nobody,3\n4,d@d.org\n');
  await load(rest().replace('many', '1').replace('nobody', 'c@c.org'), options);
  expect(await node.read((db) => db.customers.keys())).toEqual(['1', '2', '3']);
});

it('copies no presence, but the other records of its table', async () => {
  const old = await start();
  await old.load(line('viewers/bot', 'bot') + line('wallets/a-b-c.1', 1));
  const page = old.node.as('bob').query.here('lobby').subscribe();
  onTestFinished(() => page.unsubscribe());
  await vi.waitFor(async () => expect(await old.exported()).toHaveLength(3), 20_000);
  const file = (await old.exported()).map(lineOf).join('');
  const { load, exported } = await start();
  expect(await load(file, { isMissingOnly: false })).toBe(
    'Skipped 1 record of presence in viewers.\nImported 2 records',
  );
  expect(await load(file, { triggers: 'none' })).toContain('Correct the totals');
  expect((await exported()).map(({ key }) => key)).toEqual(['bot', 'a-b-c.1']);
});

it('exports with a warning exactly those records that an import refuses', async () => {
  const folder = newFolder();
  const loose = defineApp({ user: z.string(), tables: { customers: table(z.unknown()) } }).app({});
  const first = await start(loose as never, folder);
  const records = {
    fine: { email: 'a@a.org' },
    invalid: { email: 'root@localhost' },
    second: { email: 'a@a.org' },
    unknown: { email: 'b@b.org', fax: 1 },
    valid: { email: 'b@b.org' },
  };
  await first.load(
    Object.entries(records)
      .map(([key, record]) => line(`customers/${key}`, record))
      .join(''),
  );
  await first.node.stop();
  const stricter = await start(shop, folder);
  await vi.waitFor(() => stricter.node.read((db) => db.customers.byEmail('x').count()), 20_000);
  const rows = await stricter.exported();
  const named = rows.flatMap(({ key, fault }) => (fault === null ? [] : `${key}: ${fault}`));
  const said = await (await start()).load(rows.map(lineOf).join(''));
  const refused = Array.from(said.matchAll(/^line \d+: customers\/(.*)/gm), ([, text]) => text);
  expect(named).toHaveLength(3);
  expect(await stricter.load(rows.map(lineOf).join(''))).toBe(
    'Imported 0 records, and left 5 that existed',
  );
  expect(refused).toEqual(named.map((each) => expect.stringContaining(each) as string));
});

it('does the same for the keys of a store', async () => {
  const [a = ''] = await freeAddresses(1);
  const node = keyValueNode({ id: 'a', nodes: { a }, folder: newFolder(), timeoutMs: 20_000 });
  onTestFinished(node.stop);
  await node.put('ann', '500');
  await node.put('cy', 'hi');
  const restFile = join(newFolder(), 'rest');
  const lines = [
    '{"key":"ann","value":"8000"}',
    '{"key":"bob","value":8000}',
    '',
    '{"key":"cy","value":{"base64":"aGk="}}',
    '{"key":"di","value":"1"}',
    '{"key":"di","value":"2"}',
  ];
  const said = await withStore({ nodes: [a], timeout: 20 }, (store) =>
    printed(new Import(store, { isMissingOnly: true, restFile }), lines.join('\n')),
  );
  expect(said.split('\n')).toEqual([
    '2 lines differ from what exists now:',
    'line 1: ann',
    'line 6: di',
    `Wrote 3 lines to ${restFile}.`,
    'FAILS left out 1 line:',
    expect.stringMatching(/^line 2: "value": give a text/),
    'Imported 1 key, and left 3 that existed; 1 line refused.',
  ]);
  expect(readFileSync(restFile, 'utf8')).toBe(`${lines[0]}\n${lines[1]}\n${lines[5]}\n`);
  expect([await node.get('ann'), await node.get('di')]).toEqual(['500', '1']);
});
