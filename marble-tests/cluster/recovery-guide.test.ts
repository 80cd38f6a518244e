/** Runs the stories of docs/guides/recovery.md with its commands, on three processes under load. */
import { readFileSync, rmSync } from 'node:fs';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { freeAddresses } from '../free-addresses.js';
import { cleanUp, until } from './cluster.js';
import { linesOf, oldCustomers, Shop, snippets } from './recovery-shop.js';

vi.setConfig({ testTimeout: 300_000 });
afterEach(cleanUp);
afterAll(() => snippets.remove());

const all = ['a', 'b', 'c'];

function blocksOf(title: string): string[] {
  const section = snippets.text.split('\n## ').find((text) => text.startsWith(title)) ?? '';
  return Array.from(section.matchAll(/```sh\n([^`]*)/g), ([, block = '']) => block);
}

/** Returns a function that puts the revision before the mistake into a block. */
async function findMistake(shop: Shop, history: string | undefined, mistake: string) {
  let versions = '';
  await until('the mistake', async () => (versions = await shop.sh(history)).includes(mistake));
  const [, revision] = /^\S+Z\t\d+\t\{.*\}\n\S+Z\t(\d+)\t/m.exec(versions) ?? [];
  return (block = 'false') => block.replaceAll('5734399', String(Number(revision) - 1));
}

/** The export has each old customer and each of `ordered`, with an address and an exact total. */
function expectWhole(exported: string, ordered: readonly string[], changed = {}): void {
  const lines = linesOf(exported);
  const tableOf = (name: string) =>
    Object.fromEntries(
      lines.flatMap((line) => (line.table === name ? [[line.key, line.record]] : [])),
    );
  const customers = tableOf('customers') as Record<string, { cents: number }>;
  const old = Array.from({ length: oldCustomers }, (_, at) => [`c${at}`, at] as const);
  const wanted = [...old, ...ordered.map((id) => [id, 500] as const)];
  expect(customers).toMatchObject({
    ...Object.fromEntries(wanted.map(([id, cents]) => [id, { email: id, cents }])),
    ...changed,
  });
  expect(Object.keys(tableOf('addresses'))).toEqual(Object.keys(customers));
  const cents = Object.values(customers).reduce((sum, each) => sum + each.cents, 0);
  expect(tableOf('totals')).toEqual({ cents });
}

/** Returns a function that lists what the provider has got since. */
async function brake(shop: Shop, block: string | undefined): Promise<() => string[]> {
  const { provider } = shop;
  await until('the mistake reaches the provider', async () => provider.stalled > 0);
  expect(await shop.sh(block)).toContain('is on hold');
  await until('the running tasks are aborted', async () => provider.stalled === 0);
  provider.stalls = /^$/;
  const { length } = provider.requests;
  return () => provider.requests.slice(length);
}

/** Waits for the work of all orders so far. Returns the requests that belong to no order. */
async function drain(shop: Shop, since: () => string[]): Promise<string[]> {
  await shop.takesOrders();
  await shop.provider.gets(...shop.ordered.flatMap((id) => [`greet/${id}`, `charge/${id}`]));
  expect(await shop.sh("rxraft list '$timers/refund/'; rxraft list '$timers/greet/c'")).toBe('');
  return since().filter((each) => !/^(greet|charge)\/n/.test(each));
}

it('brings a table back, and lets the provider get only real work after the hold', async () => {
  const [hold, history, tables, bringBack, finish, resume, payOut] = blocksOf('I deleted a table');
  const shop = await Shop.open();
  await shop.takesOrders();
  shop.provider.stalls = /^refund/;
  shop.runs.get('a')?.kill('SIGUSR2');
  const since = await brake(shop, hold);

  const leader = await shop.leader();
  await shop.kill([leader]);
  await shop.takesOrders();
  await shop.sh(`rxraft run order c900 && rxraft delete customers/c900
    rxraft set customers/c8 '{"email":"later","cents":1}'`);
  const before = await findMistake(shop, history, 'deleted');
  expect(await shop.sh(before(tables))).toMatch(/^addresses +\d\d/m);
  await shop.sh(before(bringBack));
  await shop.sh(finish);
  const rest = linesOf(readFileSync(`${shop.folder}/rest.jsonl`, 'utf8'));
  expect(rest).toContainEqual({ table: 'customers', key: 'c8', record: { email: 'c8', cents: 8 } });
  await shop.start([leader]);
  await shop.takesOrders();
  expect(await shop.sh('rxraft status')).toMatch(/^refund +\d\d/m);
  expect(since()).toEqual([]);

  await shop.sh(resume);
  const { ordered } = shop;
  const exported = await shop.sh('rxraft export');
  expectWhole(exported, ordered, { c8: { email: 'later', cents: 1 } });
  const saved = linesOf(readFileSync(`${shop.folder}/refunds.jsonl`, 'utf8'));
  const real = saved
    .map(({ record }) => (record as { input: { customer: string } }).input)
    .filter(({ customer }) => !exported.includes(`"key":"${customer}"`));
  expect(real).toEqual([{ customer: 'c900', cents: 500 }]);
  await shop.sh(payOut);
  const wanted = ['charge/c900', 'greet/c900', 'greet/later', 'refund/c900'];
  await shop.provider.gets(...wanted);
  expect((await drain(shop, since)).sort()).toEqual(wanted);
});

it('brings an overwritten record back without a second greeting', async () => {
  const [hold, bringBack, resume] = blocksOf('I overwrote a record');
  const shop = await Shop.open();
  shop.provider.stalls = /wrong/;
  await shop.sh(`rxraft set customers/c9 '{"email":"wrong","cents":1000000}'`);
  const since = await brake(shop, hold);
  const before = await findMistake(shop, hold, 'wrong');
  await shop.sh(before(bringBack));
  await shop.sh(resume);
  const { ordered } = shop;
  expectWhole(await shop.sh('rxraft export'), ordered);
  expect(await drain(shop, since)).toEqual([]);
});

it('brings back what a migration and its triggers have deleted', async () => {
  const [hold, bringBack = 'false', resume] = blocksOf('A migration deleted records');
  const shop = await Shop.open();
  shop.provider.stalls = /^refund/;
  await shop.kill(all);
  await shop.start(all, { MIGRATION: 'wrong' });
  const since = await brake(shop, hold);
  const logged = /is complete: .*DELETED.*first revision is (\d+)/;
  await until('the migration is complete', async () => logged.test(shop.output));
  await findMistake(shop, 'rxraft history customers/c7 --from /backup/shop', 'deleted');
  await shop.sh(bringBack.replaceAll('28672', logged.exec(shop.output)?.[1] ?? ''));
  await shop.sh(resume);
  const { ordered } = shop;
  expectWhole(await shop.sh('rxraft export'), ordered);
  expect(await drain(shop, since)).toEqual([]);
});

it('survives the loss of a majority, and of all nodes', async () => {
  const [restore, , resume] = blocksOf('All machines are gone');
  const [importAll] = blocksOf('Only an export is left');
  const shop = await Shop.open();
  const { provider, ordered } = shop;
  const drill = await shop.sh(blocksOf('A drill')[0]);
  expect(drill.match(/: complete$/gm)).toHaveLength(3);
  expect(drill).toContain('on hold');

  provider.stalls = /^(greet|charge)/;
  await shop.sh('rxraft export > shop.jsonl && rxraft run order last');
  const archived = () => shop.sh('rxraft list customers/last --from /backup/shop');
  await until('the archive', async () => (await archived()) !== '');
  await shop.kill(all);
  expect(await shop.sh(blocksOf('A majority is lost')[1])).toContain('on hold');
  for (const id of ['shop', 'b', 'c']) rmSync(`${shop.folder}/var/lib/${id}`, { recursive: true });
  expect(await shop.sh(restore)).toContain('cron digest');

  for (const folder of ['var/lib/shop', 'var/lib/shop2', 'var/lib/empty']) {
    await until('the provider is idle', async () => provider.stalled === 0);
    const { length } = provider.requests;
    const nodes = await freeAddresses(1);
    const run = await shop.startNode({ id: 'a', cluster: 'shop2', folder, listen: nodes[0] });
    const isEmpty = folder.endsWith('empty');
    await shop.sh(isEmpty ? importAll : `rxraft run reserve\n${resume}`, nodes);
    expectWhole(await shop.sh('rxraft export', nodes), ordered);
    const since = () => provider.requests.slice(length).filter((each) => !/^charge/.test(each));
    const wanted = isEmpty ? [] : ['abort/o2'];
    await until('the work runs', async () => since().length >= wanted.length);
    expect(since()).toEqual(wanted);
    run.kill('SIGKILL');
  }
});
