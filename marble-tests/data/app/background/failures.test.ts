/** What remains of background work that is refused. */
import { throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { editCall } from '../../../../adapters/data/app/admin/edits.js';
import type { Target } from '../../../../adapters/data/app/client/api.js';
import { targetOf } from '../../../../adapters/data/app/client/api.js';
import { Reader } from '../../../../adapters/data/app/data/reader.js';
import type { When } from '../../../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../../../adapters/data/app/index.js';
import { timersOf } from '../../../../adapters/data/app/leader/commands/context.js';
import { SteppedCluster } from '../stepped-cluster.js';

const { app, command, query, task, trigger } = defineApp({
  user: z.string(),
  tables: {
    bills: table(z.object({ number: z.int() }), { indexes: { byNumber: { unique: ['number'] } } }),
  },
});

const refuse = () => throwError(() => new Refused('no'));
const issue = command.internal(z.string(), ({ db }, fault) => {
  db.bills.set('first', { number: 1 });
  if (fault === 'duplicate') db.bills.set('second', { number: 1 });
  if (fault === 'missing') db.bills.patch('second', { number: 2 });
  if (fault === 'trigger') db.bills.set('second', { number: -1 });
  if (fault === 'own') throw new Refused('duplicate');
});
const program = app({
  bills: { issue },
  check: trigger('bills', (_, { after }) => {
    if (after?.number === -1) throw new Refused('negative');
  }),
  add: command.internal(({ db }) => db.bills.set('second', { number: 3 })),
  call: task(z.string(), ({ run }, fault) => run(issue, fault)),
  giveUp: task(z.string(), refuse, { onFailed: issue }),
  plan: command.internal(z.custom<[When, string, string]>(), ({ schedule }, all) =>
    schedule(...all),
  ),
});

async function run(when: When, name: string, fault: string) {
  const cluster = new SteppedCluster(program, { ids: ['b'] });
  await cluster.settle(cluster.node('b').command.plan([when, name, fault]));
  await cluster.pass(4000);
  const failed = () =>
    timersOf(new Reader(cluster.runtimeOf('b').state))
      .byTime('failed')
      .values();
  return { cluster, failed, bills: () => cluster.select((db) => db.bills.keys()) };
}

describe.each([
  ['duplicate', 'another record has this number'],
  ['missing', 'there is no such record'],
  ['trigger', 'negative'],
])('the refusal "%s"', (fault, error) => {
  it.each([
    ['a timer', {}, 'bills.issue', 'command bills.issue'],
    ['a firing', { cron: '2 0 0 * * *', key: 'k' }, 'bills.issue', 'command bills.issue'],
    ['onFailed', {}, 'giveUp', 'command bills.issue'],
    ['a task', {}, 'call', 'task call'],
  ])('keeps and reports %s', async (_, when, name, source) => {
    const { cluster, failed, bills } = await run(when, name, fault);
    expect(cluster.reported).toContainEqual(
      expect.stringContaining(`${source} (last attempt): ${error}`),
    );
    expect(
      failed()
        .map((timer) => timer.error)
        .join(),
    ).toContain(error);
    expect(await bills()).toEqual([]);
  });
});

it('an operator retries a refused timer', async () => {
  const { cluster, failed, bills } = await run({ key: 'k' }, 'bills.issue', 'missing');
  const { calls } = targetOf(cluster.node('b').command) as Target;
  const retry = { type: 'retry', table: '$timers', key: 'bills.issue/k' };
  await cluster.settle(cluster.node('b').command.add());
  await cluster.settle(calls.command(editCall, [retry]));
  await cluster.pass(100);
  expect([failed(), await bills()]).toEqual([[], ['first', 'second']]);
});

it('a command that refuses ends its timer, even with a code that the library uses', async () => {
  const { cluster, failed } = await run({}, 'bills.issue', 'own');
  expect([failed(), cluster.reported]).toEqual([[], []]);
});

it('onFailed must be a command of the app', () => {
  const count = query(() => 0);
  expect(() => app({ mail: task(z.string(), refuse, { onFailed: issue }) })).toThrow(
    /mail.onFailed.*add it to app/,
  );
  // @ts-expect-error It is a query.
  expect(() => app({ count, mail: task(refuse, { onFailed: count }) })).toThrow(/give a command/);
});

it('the compiler checks that onFailed takes the input of its task', () => {
  const plain = command.internal(() => null);
  const optional = command(z.string().optional(), () => null);
  const tasks = {
    narrower: task(z.literal('a'), refuse, { onFailed: issue }),
    transformed: task(z.string().transform(Number), refuse, { onFailed: issue }),
    ignored: task(z.string(), refuse, { onFailed: plain }),
    none: task(refuse, { onFailed: plain }),
    omitted: task(refuse, { onFailed: optional }),
    // @ts-expect-error The command takes no number.
    wider: task(z.string().or(z.number()), refuse, { onFailed: issue }),
    // @ts-expect-error The same holds for an optional input.
    other: task(z.number(), refuse, { onFailed: optional }),
    // @ts-expect-error The command needs an input.
    lacking: task(refuse, { onFailed: issue }),
  };
  expect(() => app({ issue, plain, optional, tasks })).not.toThrow();
});
