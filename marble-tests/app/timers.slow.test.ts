/** Scheduled commands and tasks. */
import type { ObservableInput } from 'rxjs';
import { NEVER, of, Subject } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import type { TaskContext, TaskOptions } from '../../adapters/app/index.js';
import { defineApp, Refused, table } from '../../adapters/app/index.js';
import { whileLeader } from '../../adapters/recipes/while-leader.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const { command, task, app } = defineApp({
  user: z.string(),
  tables: { notes: table(z.string()) },
});
const Plan = z.tuple([z.string(), z.string(), z.number(), z.string().optional()]);
const base = {
  plan: command(z.array(Plan), ({ schedule }, plans) => {
    for (const [name, input, afterMs, key] of plans)
      schedule({ afterMs, ...(key && { key }) }, name, input);
  }),
  cancel: command(z.string(), ({ cancel }, key) => cancel('note', key)),
  note: command.internal(z.string(), ({ db, user }, text) => {
    db.notes.set(`${10_000 + db.notes.count()}`, `${user ?? ''} ${text}`);
    if (text === 'throws') throw new Error('broken');
    if (text === 'refuses') throw new Refused('no');
  }),
  grow: command.internal(z.string(), ({ db, schedule }, text) => {
    db.notes.set(text, text);
    if (text.length < 3) schedule({ afterMs: 100, key: 'k' }, 'grow', `${text}x`);
  }),
};

function setUp(
  send: (context: TaskContext<string>) => ObservableInput<unknown> = () => [],
  options: TaskOptions = {},
  limits = {},
) {
  const attempts: (TaskContext<string> & { readonly at: number })[] = [];
  const run = (context: TaskContext<string>): ObservableInput<unknown> => {
    attempts.push({ ...context, at: cluster.virtual.now() });
    return send(context);
  };
  const program = app({ ...base, mail: task(z.string(), run, options) });
  const cluster = new SteppedCluster(program, {
    limits,
    snapshotEvery: { entries: 10 },
    writeMs: { a: 5, b: 5, c: 5 },
  });
  const ann = cluster.connect('ann').command;
  const plan = (...plans: z.infer<typeof Plan>[]) => cluster.settle(ann.plan(plans));
  const notesAfter = async (ms: number): Promise<string[]> => {
    await cluster.pass(ms);
    return cluster.select((db) => db.notes.values());
  };
  return { program, cluster, ann, attempts, plan, notesAfter };
}

it('replaces and cancels a timer by its key', async () => {
  const { cluster, ann, plan, notesAfter } = setUp();
  await plan(['note', 'old', 500, 'k'], ['note', 'cancelled', 500, 'c']);
  await plan(['note', 'new', 2000, 'k']);
  expect(await cluster.settle(ann.cancel('c'))).toBe(true);
  expect(await notesAfter(1000)).toEqual([]);
  expect(await notesAfter(1100)).toEqual(['ann new']);
  expect(await cluster.settle(ann.cancel('k'))).toBe(false);
});

it('runs timers of the same time in the order in which they were set', async () => {
  const { plan, notesAfter } = setUp();
  await plan(...upTo(12).map((at): z.infer<typeof Plan> => ['note', `${at}`, 0]));
  expect(await notesAfter(100)).toEqual(upTo(12).map((at) => `ann ${at}`));
});

it('runs a timer that sets itself again', async () => {
  const { plan, notesAfter } = setUp();
  await plan(['grow', 'x', 0, 'k']);
  expect(await notesAfter(1000)).toEqual(['x', 'xx', 'xxx']);
});

it('runs each of 2,000 due timers once, through a failover and a restart', async () => {
  const { program, cluster, plan, notesAfter } = setUp();
  for (const first of [0, 1000]) {
    await plan(...upTo(1000).map((at): z.infer<typeof Plan> => ['note', `${first + at}`, 0]));
  }
  cluster.cut$.next(['a']);
  expect((await notesAfter(0)).length).toBeLessThan(2000);
  await plan(['note', 'last', 3000]);
  await cluster.deploy(program);
  cluster.cut$.next([]);
  const notes = await notesAfter(4000);
  expect([notes.length, new Set(notes).size]).toEqual([2001, 2001]);
});

it('keeps a timer that throws for a corrected program, and drops one that refuses', async () => {
  const { cluster, plan, notesAfter } = setUp();
  await plan(['note', 'throws', 0], ['note', 'refuses', 0], ['note', 'other', 1]);
  expect(await notesAfter(1500)).toEqual(['ann other']);
  expect(cluster.reported).toEqual([1, 2].map((n) => `command note (attempt ${n} of 20): broken`));
  const note = command.internal(z.string(), ({ db }, text) => db.notes.set(text, text));
  await cluster.deploy(app({ note }));
  expect(await notesAfter(3000)).toEqual(['ann other', 'throws']);
});

it('repeats a failing task with one key and growing pauses, and shows its end', async () => {
  const options = { attempts: 4, onFailed: 'note' };
  const { cluster, attempts, plan, notesAfter } = setUp(
    () => Promise.reject(new Error('down')),
    options,
  );
  await plan(['mail', 'hello', 0]);
  expect(await notesAfter(20_000)).toEqual(['ann hello']);
  expect(attempts.map(({ at }) => Math.floor(at / 1000))).toEqual([0, 1, 3, 7]);
  expect(new Set(attempts.map(({ idempotencyKey }) => idempotencyKey)).size).toBe(1);
  expect(cluster.reported.at(-1)).toBe('task mail (last attempt): down');
  expect(cluster.statusOfB?.notice).toContain('1 failed');
});

it('ends a task at its first refusal', async () => {
  const { attempts, plan, notesAfter } = setUp(({ run }) => run('note', 'refuses'), {
    onFailed: 'note',
  });
  await plan(['mail', 'failed', 0]);
  expect(await notesAfter(3000)).toEqual(['ann failed']);
  expect(attempts).toHaveLength(1);
});

it.each([
  ['its timeout', []],
  ['a failover', ['a']],
])('aborts a task at %s, and runs it again with the same key', async (_, cut) => {
  const { cluster, attempts, plan, notesAfter } = setUp(
    ({ attempt, run }) => (attempt === 1 ? NEVER : run('note', 'sent')),
    { timeoutMs: 3000 },
  );
  await plan(['mail', '', 0]);
  await cluster.until(() => attempts.length > 0);
  cluster.cut$.next(cut);
  expect(await notesAfter(10_000)).toEqual(['ann sent']);
  expect(attempts.map(({ signal }) => signal.aborted)).toEqual([true, false]);
  expect(attempts[1]?.idempotencyKey).toBe(attempts[0]?.idempotencyKey);
});

it('runs 32 tasks at a time, and timers beside them', async () => {
  const sent$ = new Subject<never>();
  const { cluster, attempts, plan, notesAfter } = setUp(() => sent$);
  await plan(...upTo(100).map((): z.infer<typeof Plan> => ['mail', '', 0]), ['note', 'due', 100]);
  expect(await notesAfter(500)).toEqual(['ann due']);
  expect(attempts).toHaveLength(32);
  sent$.complete();
  await cluster.pass(500);
  expect(attempts).toHaveLength(100);
  expect(new Set(attempts.map(({ idempotencyKey }) => idempotencyKey)).size).toBe(100);
});

it('loses no attempt of a task to an overloaded log', async () => {
  const { cluster, attempts, plan } = setUp(
    () => [],
    { attempts: 1, timeoutMs: 2000 },
    { maxPending: 4 },
  );
  await plan(...upTo(10).map((): z.infer<typeof Plan> => ['mail', '', 0]));
  await cluster.pass(5000);
  expect([attempts.length, cluster.reported]).toEqual([10, []]);
});

it('runs whileLeader on the node that leads', async () => {
  const { cluster } = setUp();
  const leaders: string[] = [];
  for (const id of cluster.ids) {
    whileLeader(cluster.node(id), () => of(id)).subscribe((leader) => leaders.push(leader));
  }
  await cluster.pass(1000);
  cluster.cut$.next(['a']);
  await cluster.pass(2000);
  expect(leaders).toEqual(['a', 'b']);
});
