/** Runs the stories of docs/guides/recovery.md with its commands, on three processes under load. */
import { rmSync } from 'node:fs';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { freeAddresses } from '../../free-addresses.js';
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

/** The commands of "I deleted a table". It fails if the section has one that no test runs. */
function repairSteps() {
  const blocks = blocksOf('I deleted a table');
  expect(blocks).toHaveLength(9);
  const [hold, history = '', save = '', select, bringBack, renew, cancel, resume, rest] = blocks;
  return { hold, history, save, select, bringBack, renew, cancel, resume, rest };
}

/** Puts the range of the listed deletions of these members into a block. */
function withRange(block: string, changes: string, members: string): string {
  const form = new RegExp(`^\\S+Z\t(\\d+)\tmembers/(?:${members})\tdeleted$`, 'gm');
  const revisions = Array.from(changes.matchAll(form), ([, at]) => Number(at));
  return block
    .replaceAll('5734399', String(Math.min(...revisions) - 1))
    .replaceAll('5790000', String(Math.max(...revisions)));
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
  const steps = repairSteps();
  const shop = await Shop.open();
  shop.provider.stalls = /^refund/;
  const deployedAt = new Date().toISOString();
  await shop.kill(all);
  await shop.start(all, { SWEEP: 'wrong', PAYMENTS: 'yes' });
  await until('the first batch', async () => (await shop.sh('rxraft list members/c9')) === '');
  await shop.sh(`rxraft run pay '{"member":"c50","cents":7,"booking":"c50/boxing"}'`);
  await until('four batches', async () => (await shop.sh('rxraft list members/c5')) === '');
  const since = await brake(shop, steps.hold);
  for (const id of all) {
    await shop.kill([id]);
    await shop.start([id], { PAYMENTS: 'yes' });
  }
  await shop.sh(`rxraft run order c900 && rxraft delete members/c900
    rxraft set members/c8 '{"email":"later","cents":1}'`);

  let changes = '';
  const listing = steps.history.replace('2027-03-01T14:00Z', deployedAt);
  await until('the archive', async () => (changes = await shop.sh(listing)).includes('later'));
  await shop.sh(withRange(steps.save, changes, 'c\\d\\d?'));
  await shop.sh(steps.select);
  await shop.sh(steps.bringBack);
  // The test has met a top-up between two batches, and a booking that was cancelled meanwhile.
  expect(changes.slice(changes.indexOf('deleted'))).toMatch(/(members\/c\d\d\t)\{.*\1deleted/s);
  const keysOf = (file: string) => shop.fileOf(file).map(({ key }) => key);
  expect(keysOf('deleted.jsonl')).toContain('c50/boxing');
  expect(keysOf('lost.jsonl')).not.toContain('c50/boxing');
  await shop.sh(steps.rest);
  const leftOut = [{ key: 'c8', record: { email: 'c8', cents: 8 } }];
  expect(shop.fileOf('rest.jsonl')).toMatchObject(leftOut);
  expect(shop.fileOf('returned.jsonl')).toMatchObject(leftOut);
  await shop.takesOrders();
  expect(await shop.sh('rxraft status')).toMatch(/^refund +\d\d/m);
  expect(since()).toEqual([]);

  expect(await shop.sh(steps.cancel)).toMatch(/^.*"member":"c900".*\n$/);
  await shop.sh(steps.resume);
  const { ordered } = shop;
  expectWhole(await shop.sh('rxraft export'), ordered, { c8: { email: 'later', cents: 1 } });
  const wanted = ['charge/c900', 'greet/c900', 'greet/later', 'refund/c900'];
  await shop.provider.gets(...wanted);
  expect((await drain(shop, since)).sort()).toEqual(wanted);
});

it('leaves each member of a deleted table with the right money and renewal', async () => {
  const [booked, rebooked] = [Date.UTC(2100, 0), Date.UTC(2101, 0)];
  // Each member begins with 500 cents. The mistake deletes members in two batches.
  const wanted: Record<string, { cents?: number; paid?: number; renewal?: number }> = {
    swept: { cents: 500, renewal: booked },
    bookedBetween: { cents: 500, renewal: booked },
    renewedBetween: { cents: 400 },
    renewedAndSpared: { cents: 400 },
    sweptAndPaid: { cents: 0, paid: 500, renewal: booked },
    sweptTwice: { cents: 1000, renewal: booked },
    sweptAndReturned: { cents: 1000, renewal: rebooked },
    sweptReturnedAndLeft: { paid: 505 },
    sweptAndRefused: { paid: 500 },
    leftBetween: { paid: 500 },
    leftReturnedAndSwept: { cents: 50, paid: 500 },
    leftOnHoldAndReturned: { cents: 0, paid: 500 },
    leftAfterImport: { paid: 500 },
  };
  const steps = repairSteps();
  const shop = await Shop.openEmpty();
  const { provider } = shop;
  const run = (name: string, input: unknown) =>
    shop.sh(`rxraft run ${name} '${JSON.stringify(input)}'`);
  const join = (member: string, cents: number) => run('join', { member, cents });
  const book = (member: string, at = booked) => run('bookRenewal', { member, at });
  const remove = (...members: string[]) => run('remove', members);
  const isGone = (prefix: string) => async () =>
    (await shop.sh(`rxraft list '$timers/${prefix}'`)) === '';

  for (const member of Object.keys(wanted)) {
    await join(member, 500);
    if (member !== 'bookedBetween') await book(member);
  }
  await remove('sweptAndPaid');
  await until('a wrong refund is paid', isGone('refund/'));
  provider.stalls = /^refund/;
  await remove('swept', 'sweptTwice', 'sweptAndReturned', 'sweptReturnedAndLeft');
  await book('bookedBetween');
  await shop.sh('rxraft retry renew/renewedBetween; rxraft retry renew/renewedAndSpared');
  await until('the renewals have run', isGone('renew/renewed'));
  await remove('leftBetween');
  await remove('leftReturnedAndSwept');
  await join('leftReturnedAndSwept', 50);
  await join('sweptTwice', 500);
  await remove(
    'bookedBetween',
    'renewedBetween',
    'sweptTwice',
    'sweptAndRefused',
    'leftReturnedAndSwept',
    'leftAfterImport',
  );
  await brake(shop, steps.hold);
  await join('sweptAndReturned', 500);
  await book('sweptAndReturned', rebooked);
  await join('sweptReturnedAndLeft', 5);
  await remove('sweptReturnedAndLeft');
  await remove('leftOnHoldAndReturned');
  await join('leftOnHoldAndReturned', 0);
  await shop.sh("rxraft set 'totals/banned sweptAndRefused' 1");

  let changes = '';
  const listing = steps.history.replace('2027-03-01T14:00Z', '1');
  await until('the archive', async () => (changes = await shop.sh(listing)).includes('"cents":0'));
  await shop.sh(withRange(steps.save, changes, 'sweptAndPaid|leftAfterImport'));
  // The edits and the commands of the app are what the guide asks for in words.
  await shop.sh(`sed -i -E '/"key":"(leftBetween|sweptReturnedAndLeft)"/d
    /"key":"leftReturnedAndSwept".*"cents":500/d' deleted.jsonl`);
  await shop.sh(`cp deleted.jsonl kept; echo '{"table":"bookings","record":{}}' >> deleted.jsonl`);
  await expect(shop.sh(steps.select)).rejects.toThrow('no member');
  await shop.sh(`mv kept deleted.jsonl\n${steps.select}`);
  await expect(shop.sh(steps.bringBack)).rejects.toThrow('is banned');
  await expect(shop.sh(steps.rest)).rejects.toThrow('is banned');
  await shop.sh("sed -i '/sweptAndRefused/d' refunds.jsonl");
  for (const { key, record } of shop.fileOf('returned.jsonl')) {
    await run('pay', { member: key, cents: (record as { cents: number }).cents });
  }
  await remove('leftAfterImport');
  await shop.sh(steps.renew);
  // As in a terminal, the loop goes on after the refund that was paid.
  expect(await shop.sh(`set +e; exec 2>&1\n${steps.cancel}`)).toContain('not found');
  for (const [member, cents] of Object.entries(provider.paid)) {
    await run('pay', { member, cents: -cents });
  }
  await shop.sh(steps.resume);
  await until('the real refunds are paid', isGone('refund/'));

  const exported = await shop.sh("rxraft export; rxraft export '$timers/renew/'");
  const members = tableOf<{ cents: number }>(exported, 'members');
  const timers = tableOf<{ at: number }>(exported, '$timers');
  const outcomes = Object.keys(wanted).map((id) => [
    id,
    { cents: members[id]?.cents, paid: provider.paid[id], renewal: timers[`renew/${id}`]?.at },
  ]);
  expect(Object.fromEntries(outcomes)).toEqual(wanted);
  const sum = Object.values(members).reduce((total, { cents }) => total + cents, 0);
  expect(tableOf(exported, 'totals')).toMatchObject({ cents: sum });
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
  const shop = await Shop.open();
  shop.provider.stalls = /^refund/;
  await shop.kill(all);
  await shop.start(all, { MIGRATION: 'wrong' });
  const since = await brake(shop, hold);
  const logged = /is complete: .*DELETED.*first revision is (\d+)/;
  await until('the migration is complete', async () => logged.test(shop.output));
  await findMistake(shop, 'rxraft history members/c7 --from /backup/shop', 'deleted');
  await shop.sh(bringBack.replaceAll('28672', logged.exec(shop.output)?.[1] ?? ''));
  await shop.sh('rxraft cancel --all refund && rxraft resume');
  const { ordered } = shop;
  expectWhole(await shop.sh('rxraft export'), ordered);
  expect(await drain(shop, since)).toEqual([]);
});

it('survives the loss of a majority, and of all nodes', async () => {
  const [restore, , resume] = blocksOf('All machines are gone');
  const [importAll = ''] = /(?<=`)rxraft hold; [^`]+/.exec(snippets.text) ?? [];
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
  const [recover = ''] = blocksOf('A majority is lost');
  const ofShop = recover.replace(/rxraft\n/, 'shop2 --cluster shop2 --yes');
  expect(await shop.sh(`cp -a /var/lib/shop /var/lib/shop2\n${ofShop}`)).toContain('on hold');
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
