/** Runs the stories of docs/guides/recovery.md with its commands, on three processes under load. */
import { readFileSync, rmSync } from 'node:fs';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { freeAddresses } from '../free-addresses.js';
import { cleanUp, until } from './cluster.js';
import { courses, linesOf, oldMembers, Shop, snippets } from './recovery-shop.js';

vi.setConfig({ testTimeout: 300_000 });
afterEach(cleanUp);
afterAll(() => snippets.remove());

const all = ['a', 'b', 'c'];

/** The shell blocks of a section and of its subsections. */
function blocksOf(title: string): string[] {
  const form = new RegExp(`\n(##+) ${title}\n(.*?)\n(?!\\1#)##+ `, 's');
  const section = form.exec(snippets.text)?.[2] ?? '';
  return Array.from(section.matchAll(/```sh\n([^`]*)/g), ([, block = '']) => block);
}

/** Returns a function that puts the revision before the mistake into a block. */
async function findMistake(shop: Shop, history: string | undefined, mistake: string) {
  let versions = '';
  await until('the mistake', async () => (versions = await shop.sh(history)).includes(mistake));
  const [, revision] = /^\S+Z\t\d+\t\{.*\}\n\S+Z\t(\d+)\t/m.exec(versions) ?? [];
  return (block = 'false') => block.replaceAll('5734399', String(Number(revision) - 1));
}

function tableOf<T>(exported: string, name: string): Record<string, T> {
  const lines = linesOf(exported).filter(({ table }) => table === name);
  return Object.fromEntries(lines.map(({ key, record }) => [key, record as T]));
}

/** The export has each old member and each of `ordered`, with exact money, bookings and totals. */
function expectWhole(exported: string, ordered: readonly string[], changed = {}): void {
  const members = tableOf<{ cents: number }>(exported, 'members');
  const journal = Object.values(
    tableOf<{ member: string; cents: number; booking?: string }>(exported, 'journal'),
  );
  const sumOf = (list: { cents: number }[]) => list.reduce((sum, { cents }) => sum + cents, 0);
  const paidBy = (id: string) => sumOf(journal.filter(({ member }) => member === id));
  const old = Array.from({ length: oldMembers }, (_, at) => [`c${at}`, at] as const);
  const wanted = [...old, ...ordered.map((id) => [id, 500] as const)];
  expect(members).toMatchObject({
    ...Object.fromEntries(
      wanted.map(([id, cents]) => [id, { email: id, cents: cents + paidBy(id) }]),
    ),
    ...changed,
  });
  const bookings = Object.keys(members)
    .flatMap((id) => courses.map((course) => `${id}/${course}`))
    .filter((id) => !journal.some(({ booking }) => booking === id));
  expect(Object.keys(tableOf(exported, 'bookings')).sort()).toEqual(bookings.sort());
  const seats = courses.map((name) => [name, bookings.filter((id) => id.endsWith(name)).length]);
  expect(tableOf(exported, 'totals')).toEqual({
    cents: sumOf(Object.values(members)),
    ...Object.fromEntries(seats),
  });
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

it('brings back what a cron has deleted in batches, while members top up and cancel', async () => {
  const [hold, history = 'false', bringBack = 'false', finish, resume, payOut] =
    blocksOf('I deleted a table');
  const shop = await Shop.open();
  const fileOf = (name: string) => linesOf(readFileSync(`${shop.folder}/${name}`, 'utf8'));
  shop.provider.stalls = /^refund/;
  const deployedAt = new Date().toISOString();
  await shop.kill(all);
  await shop.start(all, { SWEEP: 'wrong', PAYMENTS: 'yes' });
  await until('four batches', async () => (await shop.sh('rxraft list members/c5')) === '');
  const since = await brake(shop, hold);
  for (const id of all) {
    await shop.kill([id]);
    await shop.start([id], { PAYMENTS: 'yes' });
  }
  await shop.sh(`rxraft run order c900 && rxraft delete members/c900
    rxraft set members/c8 '{"email":"later","cents":1}'`);

  let changes = '';
  const listing = history.replace('2027-03-01T14:00Z', deployedAt);
  await until('the archive', async () => (changes = await shop.sh(listing)).includes('later'));
  const wrong = Array.from(
    changes.matchAll(/^\S+Z\t(\d+)\tmembers\/c\d\d?\tdeleted$/gm),
    ([, at]) => Number(at),
  );
  const [first = 0, last = 0] = [wrong[0], wrong.at(-1)];
  await shop.sh(bringBack.replace('5734399', String(first - 1)).replace('5790000', String(last)));
  // The test has met a top-up between two batches, and a booking that was cancelled meanwhile.
  expect(changes.slice(changes.indexOf('deleted'))).toMatch(/(members\/c\d\d\t)\{.*\1deleted/s);
  expect(fileOf('lost.jsonl').length).toBeLessThan(fileOf('deleted.jsonl').length);
  await shop.sh(finish);
  expect(fileOf('rest.jsonl')).toMatchObject([{ key: 'c8', record: { email: 'c8', cents: 8 } }]);
  await shop.takesOrders();
  expect(await shop.sh('rxraft status')).toMatch(/^refund +\d\d/m);
  expect(since()).toEqual([]);

  await shop.sh(resume);
  const { ordered } = shop;
  const exported = await shop.sh('rxraft export');
  expectWhole(exported, ordered, { c8: { email: 'later', cents: 1 } });
  const real = fileOf('refunds.jsonl')
    .map(({ record }) => (record as { input: { member: string } }).input)
    .filter(({ member }) => !exported.includes(`"key":"${member}"`));
  expect(real).toEqual([{ member: 'c900', cents: 500 }]);
  await shop.sh(payOut);
  const wanted = ['charge/c900', 'greet/c900', 'greet/later', 'refund/c900'];
  await shop.provider.gets(...wanted);
  expect((await drain(shop, since)).sort()).toEqual(wanted);
});

it('brings an overwritten record back, and a deleted one from a backup', async () => {
  const [hold, bringBack, resume] = blocksOf('I overwrote a record');
  const shop = await Shop.open();
  shop.provider.stalls = /wrong/;
  await shop.sh(`rxraft set members/c9 '{"email":"wrong","cents":1000000}'`);
  const since = await brake(shop, hold);
  const before = await findMistake(shop, hold, 'wrong');
  await shop.sh(before(bringBack));
  await shop.sh(`rxraft backup /backup/monday && rxraft delete members/c7
    ${blocksOf('Only a backup has the records').join()} rxraft cancel --all refund`);
  await shop.sh(resume);
  const { ordered } = shop;
  expectWhole(await shop.sh('rxraft export'), ordered);
  expect(await drain(shop, since)).toEqual([]);
});

it('brings back what a migration and its triggers have deleted', async () => {
  const [hold] = blocksOf('I deleted a table');
  const [bringBack = 'false'] = blocksOf('A migration deleted records');
  const [resume] = blocksOf('Cancel the wrong work, and resume');
  const shop = await Shop.open();
  shop.provider.stalls = /^refund/;
  await shop.kill(all);
  await shop.start(all, { MIGRATION: 'wrong' });
  const since = await brake(shop, hold);
  const logged = /is complete: .*DELETED.*first revision is (\d+)/;
  await until('the migration is complete', async () => logged.test(shop.output));
  await findMistake(shop, 'rxraft history members/c7 --from /backup/shop', 'deleted');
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
  const archived = () => shop.sh('rxraft list members/last --from /backup/shop');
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
