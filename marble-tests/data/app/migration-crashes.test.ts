/** Work fails for the leaders that it ends itself, and not for those that a migration ends. */
import type { SchedulerLike } from 'rxjs';
import { delay, firstValueFrom, NEVER, timer } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { Announcements } from '../../../adapters/data/app/leader/supervision/announcements.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';

const kinds = ['timer', 'cron', 'command', 'task'] as const;
const writeMs = 10;
/** The first start finds the timer and the cron due, and each start the task. */
const downMs = { first: 61_000, later: 4000 };

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());
afterEach(() => void vi.restoreAllMocks());

/** The followers confirm a round late, so the first batch of a migration falls into it. */
function prolongRounds(scheduler: SchedulerLike): void {
  const announce$ = Reflect.get(Announcements.prototype, 'announce$');
  vi.spyOn(Announcements.prototype, 'announce$').mockImplementation(function (
    this: Announcements,
    patience,
  ) {
    const announced$ = announce$.call(this, patience);
    return patience === 'long' ? announced$.pipe(delay(10 * writeMs, scheduler)) : announced$;
  });
}

/** Deploys a migration beside due work, and restarts all nodes after each crash, until a report. */
async function deploy(ids: string[], kind: (typeof kinds)[number], culprit: 'migration' | 'work') {
  let crashes = 0;
  let isDown = false;
  const run = (name: typeof culprit): void => {
    if (name !== culprit || isDown) return;
    crashes += 1;
    isDown = true;
    for (const id of ids) cluster.crash(id);
  };
  const version = (migrations = {}) => {
    const tables = { files: table(z.string(), { migrations }), done: table(z.boolean()) };
    const { app, command, task } = defineApp({ user: z.string(), tables });
    const mail = task(
      async (context) => {
        await firstValueFrom(timer(300, cluster.virtual));
        await context.run('work');
      },
      { attempts: 1, timeoutMs: 1000 },
    );
    return app({
      mail,
      prepare: command(({ db, schedule }) => {
        db.files.set('a', 'old');
        if (kind === 'timer') schedule({ afterMs: 2000 }, 'work');
        if (kind === 'cron') schedule({ cron: '* * * * *', key: 'k' }, 'work');
        if (kind === 'task') schedule({ afterMs: 2000 }, 'mail');
      }),
      work: command(({ db }) => {
        run('work');
        db.done.set('work', true);
      }),
    });
  };
  const disks = Object.fromEntries(ids.map((id) => [id, writeMs]));
  const cluster = new SteppedCluster(version(), { ids, writeMs: disks });
  await cluster.request('ann', 'first', 'prepare');
  await cluster.settle(cluster.stop());
  prolongRounds(cluster.virtual);
  const next = version({
    same: (old: string) => {
      run('migration');
      return old;
    },
  });
  while (cluster.reported.length === 0) {
    await cluster.pass(20);
    cluster.block(crashes === 0 ? downMs.first : downMs.later);
    isDown = false;
    for (const id of ids) cluster.start(id, next);
    if (kind === 'command') cluster.send('ann', 'second', 'work');
    await cluster.until(() => isDown || cluster.reported.length > 0);
  }
  // The migration now pauses for 2 seconds.
  await cluster.pass(1000);
  return {
    crashes,
    reported: cluster.reported,
    done: await cluster.select((db) => db.done.count()),
  };
}

describe.each([{ ids: ['b'] }, { ids: ['b', 'a', 'c'] }])('on the nodes $ids', ({ ids }) => {
  it.each(kinds)('a %s is not blamed for the crashes of a migration', async (kind) => {
    expect(await deploy(ids, kind, 'migration')).toEqual({
      crashes: 3,
      reported: [expect.stringMatching(/^a migration: .*3 leaders in a row were lost/)],
      done: 1,
    });
  });

  it.each([
    ['timer', 2, /^command work .*two leaders were lost/],
    ['cron', 2, /^command work .*two leaders were lost/],
    ['command', 2, /^command work.*two leaders were lost/],
    ['task', 3, /^task mail .*leader was lost/],
  ] as const)('a %s is blamed for %i crashes of its own', async (kind, crashes, report) => {
    expect(await deploy(ids, kind, 'work')).toEqual({
      crashes,
      reported: [expect.stringMatching(report)],
      done: 0,
    });
  });
});

it('an interrupted task waits only for the first batch of a sound migration', async () => {
  let migrated = 0;
  const migratedAtRuns: number[] = [];
  const version = (migrations = {}) => {
    const tables = { files: table(z.string(), { migrations }) };
    const { app, command, task } = defineApp({ user: z.string(), tables });
    const mail = () => {
      migratedAtRuns.push(migrated);
      return NEVER;
    };
    return app({
      mail: task(mail, { timeoutMs: 1000 }),
      prepare: command(({ db, schedule }) => {
        for (const at of upTo(100)) db.files.set(`${at}`, 'old');
        schedule({}, 'mail');
      }),
    });
  };
  const cluster = new SteppedCluster(version(), { ids: ['b'], writeMs: { b: writeMs } });
  await cluster.request('ann', 'first', 'prepare');
  await cluster.until(() => migratedAtRuns.length === 1);
  cluster.crash('b');
  await cluster.pass(downMs.later);
  const slow = (old: string): string => {
    migrated += 1;
    cluster.block(50);
    return old;
  };
  cluster.start('b', version({ slow }));
  await cluster.until(() => migratedAtRuns.length === 2);
  expect(migratedAtRuns[1]).toSatisfy((count: number) => count >= 1 && count < 10);
});
