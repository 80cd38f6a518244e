/** Scheduled commands and tasks. */
import type { ObservableInput } from 'rxjs';
import { Subject } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import type { TaskContext, TaskOptions } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const { command, task, app } = defineApp({
  user: z.string(),
  tables: { notes: table(z.string()) },
});
const Plan = z.tuple([z.string(), z.string(), z.number()]);
const base = {
  plan: command(z.array(Plan), ({ schedule }, plans) => {
    for (const [name, input, afterMs] of plans) schedule({ afterMs }, name, input);
  }),
  note: command.internal(z.string(), ({ db, user }, text) => {
    db.notes.set(`${10_000 + db.notes.count()}`, `${user ?? ''} ${text}`);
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
  return { program, cluster, attempts, plan, notesAfter };
}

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
