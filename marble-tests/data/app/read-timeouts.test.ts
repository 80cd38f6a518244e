/** The option `timeoutMs` and the reads of a server. See timeline.ts for the diagrams. */
import type { Observable } from 'rxjs';
import { catchError, EMPTY, from, NEVER, noop, of, Subject, switchMap, tap, timer } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { preload } from '../../../adapters/data/app/client/connect.js';
import type { AppError } from '../../../adapters/data/app/index.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { NotLeader } from '../../../adapters/errors.js';
import type { AppClusterOptions } from '../../../adapters/tools/index.js';
import { AppCluster } from '../../../adapters/tools/index.js';
import { app, procedures, query, startJournal, task } from './journal.js';
import { SteppedCluster } from './stepped-cluster.js';
import { timeline } from './timeline.js';

const unavailable = { name: 'AppError', code: 'rxraft/unavailable', outcome: 'notApplied' };

async function start(options: AppClusterOptions) {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const slow = query((): string => {
    cluster.block(3000);
    return 'done';
  });
  const cluster: SteppedCluster<ReturnType<typeof program>> = new SteppedCluster(
    program(slow),
    options,
  );
  const ann = cluster.node('b').as('ann');
  await cluster.pass(1000);
  await cluster.settle(ann.command.note('x'));
  /** The value or the error, and the whole seconds until then. */
  const timed = (call: Promise<unknown>): Promise<[unknown, number]> => {
    const begin = cluster.virtual.now();
    return call
      .catch((error: unknown) => error)
      .then((outcome) => [outcome, Math.floor((cluster.virtual.now() - begin) / 1000)]);
  };
  return { cluster, ann, timed };
}

const program = (slow = query((): string => '')) => app({ ...procedures, slow });

describe('preload', () => {
  it('fails after timeoutMs without a majority, and ends its subscription', async () => {
    const { cluster, ann, timed } = await start({ timeoutMs: 2000 });
    cluster.cut$.next(['b']);
    const outcome = timed(preload(ann.query.text));
    const figures = () => cluster.runtimeOf('b').statistics.of('text')?.figures();
    expect(figures()).toMatchObject({ subscribers: 1 });
    expect(await cluster.settle(outcome)).toMatchObject([unavailable, 2]);
    cluster.cut$.next([]);
    await cluster.pass(5000);
    expect(figures()).toMatchObject({ subscribers: 0, total: { calls: 0 } });
  });

  it.each([
    ['within timeoutMs', { timeoutMs: 20_000 }],
    ['without timeoutMs', {}],
    ['with a timeoutMs of 0', { timeoutMs: 0 }],
  ])('waits for a majority %s', async (_, options) => {
    const { cluster, ann, timed } = await start(options);
    cluster.cut$.next(['b']);
    const outcome = timed(preload(ann.query.text));
    await cluster.pass(10_000);
    cluster.cut$.next([]);
    expect((await cluster.settle(outcome))[0]).toMatchObject({ value: 'x' });
  });

  it('gets the value of a query that runs for longer than timeoutMs', async () => {
    const { cluster, ann, timed } = await start({ timeoutMs: 2000 });
    const outcome = await cluster.settle(timed(preload(ann.query.slow)));
    expect(outcome).toMatchObject([{ value: 'done' }, 3]);
  });
});

describe('node.read', () => {
  it('rejects with NotLeader after timeoutMs without a majority', async () => {
    const { cluster, timed } = await start({ timeoutMs: 2000 });
    cluster.cut$.next(['b']);
    const outcome = await cluster.settle(timed(cluster.node('b').read(noop)));
    expect(outcome).toEqual([expect.any(NotLeader), 2]);
  });

  /** Node b reads while the leader, which has announced a slow query, is silent for 8 seconds. */
  async function readBehindSilentLeader(options: AppClusterOptions) {
    const { cluster, timed } = await start(options);
    await cluster.settle(preload(cluster.node('a').as('ann').query.slow));
    await cluster.pass(1000);
    cluster.cut$.next(['a']);
    const selector = vi.fn(() => 'read');
    const outcome = timed(cluster.node('b').read(selector));
    await cluster.pass(8000);
    cluster.cut$.next([]);
    await cluster.pass(10_000);
    return { outcome: await outcome, selector };
  }

  it('fails after timeoutMs if the leader is silent, and never runs its selector', async () => {
    const { outcome, selector } = await readBehindSilentLeader({ timeoutMs: 2000 });
    expect(outcome).toEqual([expect.any(NotLeader), 2]);
    expect(selector).not.toHaveBeenCalled();
  });

  it('waits for a silent leader without timeoutMs', async () => {
    expect((await readBehindSilentLeader({})).outcome[0]).toBe('read');
  });

  it('gets its value if its own process was blocked beyond timeoutMs', async () => {
    const { cluster, timed } = await start({ timeoutMs: 2000, ids: ['b'] });
    const outcome = timed(cluster.node('b').read(() => 'read'));
    cluster.block(3000);
    expect(await cluster.settle(outcome)).toEqual(['read', 3]);
  });
});

it(
  'a subscription waits for a majority beyond timeoutMs',
  timeline(1000, ({ cut, see }) => {
    const { cluster } = startJournal({ timeoutMs: 2000 });
    cut('-b------.-', cluster);
    see('--^-----.-', cluster.node('b').as('ann').query.text());
  }),
);

describe('the query of a task', () => {
  const outcomeOf = (call: Promise<unknown>): Observable<unknown> =>
    from(call).pipe(catchError((error: unknown) => of((error as AppError).code)));

  it.each([
    ['fails after timeoutMs if its leader is lost', { timeoutMs: 2000 }, '-----N-----'],
    ['waits for a majority without timeoutMs', {}, '---------.-'],
  ])('%s', (_, options, expected) =>
    timeline(1000, ({ act, cut, see }) => {
      const ran$ = new Subject<unknown>();
      const report = task(z.string(), ({ run, attempt }) => {
        if (attempt > 1) return EMPTY;
        // Like an async function, the task goes on when its attempt is aborted.
        timer(2000)
          .pipe(switchMap(() => outcomeOf(run('text'))))
          .subscribe((outcome) => ran$.next(outcome));
        return NEVER;
      });
      const { cluster, plan } = startJournal(options, app({ ...procedures, report }));
      act('-x---------', plan({}, 'report'));
      cut('--a------.-', cluster);
      see(expected, ran$, { N: 'rxraft/unavailable' });
    })(),
  );

  it(
    'waits for a migration beyond timeoutMs, because the task has its own limit',
    timeline(1000, ({ act, run, see }) => {
      const warn = vi.spyOn(console, 'warn').mockReturnValue();
      onTestFinished(() => warn.mockRestore());
      const ran$ = new Subject<unknown>();
      const version = (migrations = {}) => {
        const tables = { texts: table(z.string(), { migrations }) };
        const define = defineApp({ user: z.string(), tables });
        return define.app({
          plan: define.command(({ db, schedule }) => {
            db.texts.set('k', 'x');
            schedule({ afterMs: 4000 }, 'report');
          }),
          text: define.query(({ db }) => db.texts.get('k')),
          report: define.task((context) =>
            outcomeOf(context.run('text')).pipe(tap((outcome) => ran$.next(outcome))),
          ),
        });
      };
      // The migration fails once, which holds up its table for ten seconds.
      const same = vi.fn((old: string) => old);
      same.mockImplementationOnce(() => JSON.parse('') as string);
      const cluster = new AppCluster(version(), { ids: ['a'], timeoutMs: 2000, onError: noop });
      act('-p------------', () => cluster.node('a').as('ann').command.plan());
      run('--!^----------', cluster, 'a', version({ same }));
      see('-------------x', ran$);
    }),
  );
});
