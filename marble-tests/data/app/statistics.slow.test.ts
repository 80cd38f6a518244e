/** What a node counts of the code of its app. */
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { Tally } from '../../../adapters/data/app/run/statistics.js';
import { freeAddresses } from '../../free-addresses.js';
import { newFolder, patiently, PlainPage, serve } from './served.js';

const { command, query, task, presence, app } = defineApp({
  user: z.string(),
  tables: { items: table(z.string()), viewers: table(z.string()) },
});
const How = z.enum(['pass', 'refuse', 'throw']);

function act(how: z.infer<typeof How>): void {
  if (how !== 'pass') throw how === 'refuse' ? new Refused('no') : new Error('broken');
}

const measured = app({
  write: command(How, ({ db }, how) => (db.items.get('a'), act(how))),
  read: query(How, ({ db }, how) => (db.items.get('a'), act(how))),
  work: task(How, async (_, how) => act(how), { attempts: 1 }),
  due: command.internal(({ db }) => db.items.get('a')),
  later: command(How, ({ schedule }, how) => {
    schedule({}, 'work', how);
    schedule({}, 'due');
  }),
  shared: query
    .use(({ db, user }) => void db.items.get(user))
    .shared(({ db }) => db.items.get('a')),
  here: presence('viewers', z.string(), (_, place) => place),
});

async function started() {
  const [listen = ''] = await freeAddresses(1);
  const quiet = { onError: vi.fn(), onWarning: vi.fn() };
  const node = startApp(measured, { ...quiet, listen, folder: newFolder(), timeoutMs: 20_000 });
  onTestFinished(node.stop);
  await node.read(() => null);
  const metricsOf = async (kind: string, name: string): Promise<object> => {
    const text = await (await fetch(`http://${listen}/metrics`)).text();
    const line = new RegExp(
      `rxraft_app_(\\w+?)(?:_total)?{kind="${kind}",name="${name}"} (.*)`,
      'g',
    );
    return Object.fromEntries(
      Array.from(text.matchAll(line), ([, key = '', n]) => [key, Number(n)]),
    );
  };
  return {
    node,
    expectOf: (...of: [string, string]) => expect.poll(() => metricsOf(...of), patiently),
  };
}

it('counts commands, queries, tasks and timers, with refusals apart from faults', async () => {
  const { node, expectOf } = await started();
  const { command, query } = node.as('ann');
  for (const how of How.options) {
    await Promise.allSettled([
      command.write(how),
      firstValueFrom(query.read(how)),
      command.later(how),
    ]);
  }
  const runs = { calls: 3, refusals: 1, faults: 1 };
  await expectOf('command', 'write').toMatchObject({ ...runs, records_read: 3 });
  await expectOf('query', 'read').toMatchObject({ ...runs, records_read: 3, subscribers: 0 });
  await expectOf('task', 'work').toMatchObject(runs);
  await expectOf('command', 'due').toMatchObject({ calls: 3, faults: 0, records_read: 3 });
});

it('counts a shared result once, and the guards and subscribers of each user', async () => {
  const { node, expectOf } = await started();
  const open = ['ann', 'bob', 'cy'].flatMap((user) => [
    node.as(user).query.shared().subscribe(),
    node.as(user).query.here('hall').subscribe(),
  ]);
  await expectOf('guard', 'shared').toMatchObject({ calls: 2, records_read: 2 });
  await expectOf('query', 'shared').toMatchObject({ calls: 1, records_read: 2, subscribers: 3 });
  await expectOf('presence', 'here').toMatchObject({ calls: 3, subscribers: 3 });
  for (const each of open) each.unsubscribe();
  await expectOf('query', 'shared').toMatchObject({ subscribers: 0 });
  await expectOf('presence', 'here').toMatchObject({ subscribers: 0 });
});

it('makes no label of a name that a page invents', async () => {
  const { node, url } = await serve();
  const page = await PlainPage.open(`${url}?ann`);
  for (const type of ['command', 'subscribe']) {
    expect(JSON.stringify(await page.ask({ type, name: 'invented' }))).toMatch('not-found');
  }
  const text = await (await fetch(`http://${node.address}/metrics`)).text();
  expect(text).toMatch('rxraft_app_calls_total{kind="query",name="mine"} 0');
  expect(text).not.toMatch('invented');
});

it('drops a run from the recent figures after ten minutes, and keeps it in the total', () => {
  let minutes = 0;
  const tally = new Tally('query', 'all', () => minutes * 60_000);
  tally.add('result', 80);
  tally.add('held', 500);
  minutes = 6;
  tally.add('result', 2);
  expect(tally.figures().recent).toMatchObject({ calls: 2, totalMs: 82, longestMs: 80 });
  minutes = 10;
  expect(tally.figures().recent).toMatchObject({ calls: 1, longestMs: 2 });
  minutes = 1000;
  expect(tally.figures()).toMatchObject({ recent: { calls: 0 }, total: { totalMs: 82 } });
});
