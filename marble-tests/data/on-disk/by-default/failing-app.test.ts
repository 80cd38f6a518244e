/** A read of an app's file fails. Its users notice no more than at a failover. */
import { firstValueFrom, timer } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { optimistic } from '../../../../adapters/data/app/client/connect.js';
import { cron, defineApp, table } from '../../../../adapters/data/app/index.js';
import { seen } from '../../app/slow-link.js';
import { SteppedCluster } from '../../app/stepped-cluster.js';
import { failEachReader } from './read-faults.js';

const Row = z.object({ n: z.number() });

/** Code of users may catch any exception. */
function careless<T>(work: () => T): T | 'caught' {
  try {
    return work();
  } catch {
    return 'caught';
  }
}

function version(ofOld: object = {}) {
  const { app, command, query, task, presence } = defineApp({
    user: z.string(),
    tables: {
      rows: table(z.object({ by: z.string() }), { indexes: { byWho: ['by'] } }),
      old: table(Row, ofOld),
      viewers: table(z.string()),
    },
  });
  return app({
    add: command(z.string(), ({ db }, by) =>
      careless(() => db.rows.set(String(db.rows.count()), { by })),
    ),
    fill: command.internal(({ db }) => db.old.set('a', { n: 1 })),
    plan: command(({ schedule }) => {
      schedule({ afterMs: 50 }, 'add', 'timer');
      schedule({ afterMs: 50 }, 'work');
    }),
    work: task(({ run }) => run('finish'), { timeoutMs: 500, attempts: 1, backoffMs: 100 }),
    finish: command.internal(({ db }) => db.old.set('done', { n: 0 })),
    tick: cron(
      '@hourly',
      command.internal(({ db }) => db.rows.set(String(db.rows.count()), { by: 'cron' })),
    ),
    all: query(({ db }) =>
      careless(() =>
        db.rows
          .byWho()
          .values()
          .map(({ by }) => by),
      ),
    ),
    old: query(({ db }) => db.old.values().map(({ n }) => n)),
    here: presence('viewers', z.null(), ({ user }) => user),
    viewers: query(({ db }) => db.viewers.values()),
  });
}

const plusOne = ({ n }: { n: number }) => ({ n: n + 1 });
const [first, second] = [version(), version({ migrations: { plusOne }, indexes: { byN: ['n'] } })];

let cluster: SteppedCluster<typeof first>;

async function workload(ids: string[]): Promise<void> {
  let skippedMs = 0;
  const now = (): number => skippedMs + cluster.virtual.frame;
  cluster = new SteppedCluster(first, { ids, now });
  await cluster.settle(cluster.node('b').command.fill());
  await cluster.deploy(second);
  const [page, server] = [cluster.connect('ann'), cluster.node('b').as('bob')];
  const lists = [seen(page.query.all()), seen(server.query.all())];
  const [old, viewers] = [seen(page.query.old()), seen(server.query.viewers())];
  page.query.here(null).subscribe();
  await cluster.pass(20);
  expect(cluster.statusOfB?.isApp).toBe(true);
  const calls = [page.command.add('page'), page.command.plan(), server.command.add('server')];
  expect(await cluster.settle(Promise.all<unknown>(calls))).not.toContain('caught');
  expect(await cluster.select((db) => careless(() => db.rows.byWho('page').count()))).toBe(1);
  await cluster.until(() => String(old.at(-1)) === '2,0');
  expect(cluster.statusOfB?.notice).toBeUndefined();
  await cluster.settle(cluster.node('b').requests.answer({ type: 'snapshot' }, false));
  await cluster.pass(1000);
  skippedMs = 3_600_000;
  await cluster.settle(optimistic(page.command.add, () => undefined)('last'));
  await cluster.until(() => lists.every((list) => String(list.at(-1)).includes('cron')));
  await cluster.pass(100);
  for (const list of lists) {
    expect(list.at(-1)).toEqual(['cron', 'last', 'page', 'server', 'timer']);
    const lengths = list.map((value) => (Array.isArray(value) ? value.length : NaN));
    expect(lengths).toEqual(lengths.filter(Number.isFinite).sort());
  }
  await cluster.until(() => String(viewers.at(-1)) === 'ann');
  cluster.cut$.next(['a']);
  await cluster.pass(500);
  expect(cluster.reported).toEqual([]);
  // `stop` rejects if an error has ended the node.
  await cluster.settle(Promise.all(ids.map((id) => cluster.node(id).stop())));
}

it.each(['b', 'a b c'])('the nodes %s do all work once', { timeout: 600_000 }, async (ids) => {
  const places = await failEachReader(
    () => workload(ids.split(' ')),
    (ms) => firstValueFrom(timer(ms, cluster.virtual)),
  );
  for (const reader of [
    'commands',
    'timers',
    'tasks',
    'migration',
    'evaluation',
    'notices',
    'marks',
  ]) {
    expect(places.join()).toContain(reader);
  }
});
