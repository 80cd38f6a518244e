/** A leader that stops or hands over in good order costs the running work no attempt. */
import { EMPTY, NEVER } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const writeMs = { a: 40, b: 40, c: 40 };
const restarts = 8;

describe.each([{ ids: ['b'] }, { ids: ['a', 'b', 'c'] }])('on the nodes $ids', ({ ids }) => {
  it('a task with one attempt outlasts many restarts', async () => {
    const { app, command, task } = defineApp({ user: z.string(), tables: {} });
    const attempts: number[] = [];
    const program = app({
      plan: command.internal(({ schedule }) => schedule({}, 'work')),
      work: task(({ attempt }) => (attempts.push(attempt) > restarts ? EMPTY : NEVER), {
        attempts: 1,
        timeoutMs: 2000,
      }),
    });
    const cluster = new SteppedCluster(program, { ids });
    await cluster.settle(cluster.node('b').command.plan());
    for (const count of upTo(restarts)) {
      await cluster.until(() => attempts.length > count);
      await cluster.deploy(program, [cluster.leading]);
    }
    await cluster.pass(8000);
    expect([attempts, cluster.reported]).toEqual([upTo(restarts + 1).map((at) => at + 1), []]);
  });

  it('a migration counts no lost leader', async () => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    const version = (migrations = {}) => {
      const tables = { rows: table(z.string(), { migrations }) };
      const { app, command } = defineApp({ user: z.string(), tables });
      return app({
        add: command.internal(z.number(), ({ db }, key) => db.rows.set(String(key), 'a')),
      });
    };
    const cluster = new SteppedCluster(version(), { ids, writeMs });
    await cluster.settle(Promise.all(upTo(100).map((at) => cluster.node('b').command.add(at))));
    const lostByTerm = new Map<unknown, unknown>();
    const next = version({
      slow: (old: string) => {
        const { running } =
          cluster.runtimeOf(cluster.leading).state.indexes.progress.get('rows') ?? {};
        if (!lostByTerm.has(running?.term)) lostByTerm.set(running?.term, running?.lostLeaders);
        cluster.block(50);
        return `${old}b`;
      },
    });
    await cluster.deploy(next);
    for (const count of upTo(2)) {
      await cluster.until(() => lostByTerm.size > count);
      await cluster.deploy(next, [cluster.leading]);
    }
    await cluster.until(() => lostByTerm.size > 2);
    expect(new Set(lostByTerm.values())).toEqual(new Set([0]));
  });
});

it.each(['command', 'timer'])('a %s outlasts many hand-overs during its runs', async (kind) => {
  const { app, command } = defineApp({ user: z.string(), tables: { runs: table(z.number()) } });
  const stopped: string[] = [];
  const program = app({
    plan: command(({ schedule }) => schedule({ afterMs: 500 }, 'work')),
    work: command(({ db }): void => {
      db.runs.set(String(db.runs.count()), stopped.length);
      if (stopped.length === restarts) return;
      stopped.push(cluster.leading);
      void cluster.node(cluster.leading).stop();
    }),
  });
  const cluster = new SteppedCluster(program);
  const { work, plan } = cluster.connect('ann').command;
  const done = kind === 'command' ? work() : plan();
  for (const count of upTo(restarts)) {
    await cluster.until(() => stopped.length > count);
    await cluster.deploy(program, stopped.slice(count, count + 1));
  }
  await cluster.settle(done);
  await cluster.pass(3000);
  expect(await cluster.select((db) => db.runs.values())).toEqual([restarts]);
  expect(cluster.reported).toEqual([]);
});
