/** `hold` and `cancel --all` as an operator's requests. hold-diagrams.test.ts has their timing. */
import { EMPTY } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { cron, Refused } from '../../../adapters/data/app/index.js';
import type { Identity } from '../../../adapters/node/rpc/identity.js';
import type { AppClusterOptions } from '../../../adapters/tools/index.js';
import { app, command, task } from './journal.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const program = app({
  pay: task(() => EMPTY),
  payLater: task(() => EMPTY),
  refuse: task(() => Promise.reject(new Refused('no'))),
  nightly: cron(
    '0 3 * * *',
    task(() => EMPTY),
  ),
  plan: command.internal(z.tuple([z.string(), z.int()]), ({ schedule }, [name, count]) => {
    upTo(count).forEach(() => schedule({ afterMs: name === 'refuse' ? 0 : 3_600_000 }, name));
  }),
  repeat: command.internal(({ schedule }) => schedule({ key: 'é', cron: '0 4 * * *' }, 'pay')),
});

function start(role: Identity['role'] = 'admin', options: AppClusterOptions = {}) {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const cluster = new SteppedCluster(program, options);
  const audited: string[] = [];
  const audit = (_: Identity, what: string, outcome: string) => audited.push(`${what} ${outcome}`);
  const admin = cluster.adminOfB(role, audit);
  const plan = (name: string, count: number) =>
    cluster.settle(cluster.node('b').command.plan([name, count]));
  const cancelAll = async (name: string) => {
    const counts = [];
    let after: string | undefined;
    do {
      const { count, crons, next } = await cluster.settle(admin.cancelSome(name, after));
      counts.push([count, crons]);
      after = next;
    } while (after !== undefined);
    return counts;
  };
  return { cluster, admin, audited, plan, cancelAll };
}

it('counts the work by name, and cancels one name in batches', async () => {
  const { cluster, audited, plan, cancelAll } = start();
  for (const count of [600, 600]) await plan('pay', count);
  await plan('payLater', 2);
  await plan('refuse', 3);
  await cluster.settle(cluster.node('b').command.repeat());
  await cluster.until(() => cluster.reported.length === 3);
  expect(cluster.statusOfB?.work).toEqual([
    { name: 'pay', count: 1201 },
    { name: 'payLater', count: 2 },
    { name: 'refuse', count: 3 },
  ]);
  expect((await cancelAll('pay')).join(' ')).toBe('500,0 500,0 200,1 0,0');
  expect((await cancelAll('refuse')).join(' ')).toBe('3,0 0,0');
  expect(cluster.statusOfB?.work).toEqual([
    { name: 'pay', count: 1 },
    { name: 'payLater', count: 2 },
  ]);
  expect(audited[0]).toBe('cancel --all "pay" (500) done');
});

it('refuses a name that it does not know, but not one without pending work', async () => {
  const { cancelAll } = start();
  expect(await cancelAll('pay')).toEqual([[0, 0]]);
  expect(await cancelAll('nightly')).toEqual([[0, 1]]);
  await expect(cancelAll('pya')).rejects.toThrow('no timer, command or task has the name "pya"');
});

it('holds while a member is down, and says so in the status and the audit log', async () => {
  const { cluster, admin, audited, plan } = start();
  await plan('pay', 1);
  cluster.cut$.next(['c']);
  expect(await cluster.settle(admin.hold())).toBe(true);
  await cluster.pass(200);
  expect(cluster.statusOfB).toMatchObject({
    isHeld: true,
    notice: expect.stringContaining('is on hold') as string,
  });
  expect(await cluster.settle(admin.resume())).toBe(true);
  await cluster.pass(200);
  expect(cluster.statusOfB).toMatchObject({ isHeld: false, notice: undefined });
  expect(audited).toEqual(['hold done', 'resume done']);
});

it('works in a store that pending work has filled', async () => {
  const { cluster, admin, cancelAll } = start('admin', { maxStateBytes: 50_000 });
  const fits = (count: number) => cluster.codeOf(cluster.node('b').command.plan(['pay', count]));
  for (const count of [50, 1]) while ((await fits(count)) === 'done');
  expect(await fits(1)).toBe('rxraft/full');
  expect(await cluster.settle(admin.hold())).toBe(true);
  await cancelAll('pay');
  expect(await fits(1)).toBe('done');
});

it('needs the role admin, also for an import that passes triggers by', async () => {
  const { cluster, admin, audited } = start('write');
  const edits = [{ type: 'set', table: 'texts', key: 'a', record: '"a"' }] as const;
  const load = (triggers: 'all' | 'writes' | 'none') => admin.edit(edits, undefined, { triggers });
  const requests = [
    () => admin.hold(),
    () => admin.cancelSome('pay', undefined),
    () => load('writes'),
    () => load('none'),
    () => load('all'),
  ];
  for (const request of requests) await cluster.codeOf(request());
  expect(audited).toEqual([
    'hold forbidden',
    'cancel --all "pay" forbidden',
    'import --triggers writes forbidden',
    'import --triggers none forbidden',
    'set texts/a done',
  ]);
  expect(cluster.statusOfB?.isHeld).toBe(false);
});
