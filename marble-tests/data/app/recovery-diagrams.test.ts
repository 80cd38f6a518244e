/** How subscriptions wait for commands, outlast refusals, and begin offline. See timeline.ts. */
import type { Observable } from 'rxjs';
import { filter, map, mergeMap, Subject, switchMap, take } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { optimistic, paged, withRefusals } from '../../../adapters/data/app/client/connect.js';
import { openQuery } from '../../../adapters/data/app/client/hooks/subscription.js';
import type { ContextOf } from '../../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import type { AppClusterOptions } from '../../../adapters/tools/index.js';
import { AppCluster } from '../../../adapters/tools/index.js';
import { disksOf } from './journal.js';
import { timeline } from './timeline.js';

const { command, query, presence, app } = defineApp({
  user: z.string(),
  tables: { roles: table(z.string()), viewers: table(z.string()) },
});

const run$ = new Subject<string>();

/** A capital letter is the code of a refusal, and E is an exception. */
function checked(role = 'F'): string {
  run$.next(role);
  if (role === 'E') throw new Error('broken');
  if (role < 'a') throw new Refused(role);
  return role;
}

const member = ({ db, user }: ContextOf<typeof query>) => ({ role: checked(db.roles.get(user)) });

const club = app({
  become: command(z.string(), ({ db, user }, role) => db.roles.set(user, role)),
  open: query(({ db, user }) => db.roles.get(user) ?? ''),
  guarded: query.use(member)(({ role }) => role),
  shared: query.use(member).shared(({ role }) => role),
  sharedBody: query(({ db }) => checked(db.roles.get('ann'))),
  list: query.use(member)(({ db, page }) => db.roles.range({}).page(page)),
  here: presence.use(member)('viewers', z.string(), (_, place) => place),
  seated: presence.use(({ db, user }) => ({ role: db.roles.get(user), all: db.viewers.count() }))(
    'viewers',
    z.string(),
    ({ role }) => checked(role),
  ),
  viewers: query(({ db }) => db.viewers.values().join()),
});

/** Ann has a page on node b, and another tab on the leader. */
function start(options: AppClusterOptions = {}) {
  const cluster = new AppCluster(club, { onError: () => undefined, ...options });
  return { cluster, page: cluster.connect('ann', ['b']), tab: cluster.connect('ann', ['a']) };
}

/** The code of each refusal, and the value or else `marble`. */
const coded = (source$: Observable<unknown>, marble?: string): Observable<unknown> =>
  source$.pipe(map((value) => (value instanceof Refused ? value.code : (marble ?? value))));

describe('a new subscription', () => {
  it(
    'waits for the earlier commands of its page',
    timeline(50, ({ act, see }) => {
      const { page } = start(disksOf(100));
      act('3s x----', page.command.become);
      see('3s -^x--', page.query.guarded());
      see('3s -^x--', page.query.shared());
      see('3s -^p--', coded(paged(page.query.list, undefined).state$, 'p'));
      see('3s -^--k', coded(page.query.here('1'), 'k'));
    }),
  );

  it(
    'waits for the earlier commands of its user on the server',
    timeline(50, ({ act, see }) => {
      const { as } = start(disksOf(100)).cluster.node('b');
      act('3s x----', as('ann').command.become);
      see('3s -^x--', as('ann').query.guarded());
      see('3s -^--k', coded(as('ann').query.here('1'), 'k'));
      see('3s -(^.)', as('bob').query.open());
    }),
  );

  it(
    'waits for them if its query is open already',
    timeline(50, ({ act, see }) => {
      const { page } = start(disksOf(100));
      act('3s ----x--', page.command.become);
      see('3s (^.)--x', page.query.open());
      see('3s -----^x', page.query.open());
      see('3s (^F)--x', coded(withRefusals(page.query.guarded)()));
      see('3s -----^x', page.query.guarded());
    }),
  );

  it(
    'waits for them across a reconnect, while open queries go on',
    timeline(100, ({ act, see }) => {
      const { cluster, page, tab } = start(disksOf(100));
      const lost$ = page.status$.pipe(filter(({ type }) => type === 'reconnecting'));
      const role$ = lost$.pipe(
        mergeMap(() => {
          void page.command.become('x');
          return page.query.guarded();
        }),
      );
      act('3s ----d---', () => cluster.node('a').disconnect('ann'));
      act('3s ----G---', tab.command.become);
      see('3s (^.)--Gx', page.query.open());
      see('3s -------x', role$);
    }),
  );

  it(
    'waits for the command of the optimistic update that has caused it',
    timeline(100, ({ act, see }) => {
      const { page } = start(disksOf(100));
      const predicted$ = new Subject<void>();
      const shown$ = page.query.open().pipe(filter(Boolean));
      const become = optimistic(page.command.become, (view, role) => {
        view.update(page.query.open, undefined, () => role);
        predicted$.next();
      });
      act('3s x-', become);
      see('3s -x', shown$.pipe(switchMap(() => page.query.guarded())));
      see('3s -x', predicted$.pipe(switchMap(() => page.query.shared())));
    }),
  );

  it.each(['a page', 'the server'])('of %s does not wait for later commands', (client) =>
    timeline(50, ({ act, see }) => {
      const { cluster, page } = start(disksOf(100));
      const api = client === 'a page' ? page : cluster.node('b').as('ann');
      act('3s xxxxxxxxxxxx', api.command.become);
      see('3s -^x---------', api.query.guarded());
    })(),
  );

  it(
    'begins when an earlier command is given up',
    timeline(1000, ({ ask, run, see, outcome$ }) => {
      const { cluster, page } = start();
      run('-!- 29s --^--', cluster, 'b');
      ask('--x 29s -----', page.command.become);
      see('--- 29s U----', outcome$, { U: 'rxraft/unavailable: notApplied' });
      see('--^ 29s --.--', page.query.open());
    }),
  );

  it(
    'of a presence moves its record, although each input ends before its commands',
    timeline(50, ({ act, see }) => {
      const { page, tab } = start(disksOf(100));
      const place$ = new Subject<string>();
      place$.pipe(switchMap(page.query.here)).subscribe();
      act('3s xxxxxxxxxxxxxxxxxxxxxxxx', page.command.become);
      act('3s 111111111111111111111111', (place) => place$.next(place));
      see('3s (^.)--1-----------------', tab.query.viewers());
    }),
  );
});

describe('a subscription with refusals', () => {
  describe.each(['a page', 'the server'])('of %s', (client) => {
    it.each(['guarded', 'shared', 'sharedBody'] as const)(
      'follows the rights for the query %s, while a plain one errors',
      (name) =>
        timeline(1000, ({ act, see }) => {
          const { cluster, page, tab } = start();
          const { query } = client === 'a page' ? page : cluster.node('b').as('ann');
          const role$ = coded(withRefusals(query[name])());
          act('-x------FFGxyE', tab.command.become);
          see('Fx------F-Gxy#', role$, { '#': 'rxraft/internal' });
          see('#             ', query[name](), { '#': 'F' });
          see('--(^x)--#     ', query[name](), { '#': 'F' });
          see('---------(^#) ', query[name](), { '#': 'F' });
        })(),
    );

    it(
      'has a record of presence while it has the right',
      timeline(1000, ({ act, see }) => {
        const { cluster, page, tab } = start();
        const { query } = client === 'a page' ? page : cluster.node('b').as('ann');
        act('--x-F-xy--', tab.command.become);
        see('F-k-F-k--!', coded(withRefusals(query.here)('1'), 'k'));
        see('.-1-.-1--.', tab.query.viewers());
      }),
    );
  });

  it(
    'tries the refused body of a presence again only after a change for its guards',
    timeline(1000, ({ act, see }) => {
      const { page, tab } = start();
      act('---G--x', tab.command.become);
      see('F--G--k', coded(withRefusals(page.query.seated)('1'), 'k'));
      see('-^-G--x', run$);
    }),
  );

  it(
    'runs only when what it has read changes, and until it is unsubscribed',
    timeline(1000, ({ act, see }) => {
      const { cluster, page, tab } = start();
      act('--y-------', cluster.connect('bob').command.become);
      act('-----G---x', tab.command.become);
      see('F----G-!  ', coded(withRefusals(page.query.guarded)()));
      see('F----G----', run$);
    }),
  );

  it(
    'repeats no refusal after a reconnect, and gets a right that has arrived meanwhile',
    timeline(1000, ({ act, cut, see }) => {
      const { cluster, page, tab } = start();
      act('-d-------', () => cluster.node('a').disconnect('ann'));
      cut('---b----.', cluster);
      act('-----x---', tab.command.become);
      see('F-------x', coded(withRefusals(page.query.guarded)()));
    }),
  );

  it(
    'shows no optimistic update while it is refused',
    timeline(100, ({ act, see }) => {
      const { page } = start(disksOf(100));
      const become = optimistic(page.command.become, (view) =>
        view.update(page.query.guarded, undefined, () => 'o'),
      );
      act('3s -----x--F--y-', become);
      see('3s (^F)--x-oF--y', coded(withRefusals(page.query.guarded)()));
    }),
  );

  it(
    'is refused at once, and recovers, if other queries leave no room for its reads',
    timeline(1000, ({ act, see }) => {
      const { page, tab } = start({ userLimits: { recordsRead: 1 } });
      see('.----!    ', page.query.open());
      act('---------x', tab.command.become);
      see('-(^F)----x', coded(withRefusals(page.query.guarded)()));
      see('-(^#)     ', page.query.shared(), { '#': 'F' });
    }),
  );

  it('needs a query itself', () => {
    expect(() => withRefusals(() => run$)).toThrow('withRefusals needs a query itself');
  });
});

describe('a further subscriber of a page that is offline', () => {
  it(
    'waits for a current value, but a hook gets that of the page, with its optimistic updates',
    timeline(1000, ({ act, run, see }) => {
      const { cluster, page } = start();
      const become = optimistic(page.command.become, (view) =>
        view.update(page.query.open, undefined, () => 'o'),
      );
      run('-!--------^', cluster, 'b');
      act('---x-------', become);
      see('.--o------x', page.query.open());
      see('----(^o)--x', coded(openQuery(page.query.open, [])));
      see('----^-----(x|)', page.query.open().pipe(take(1)));
    }),
  );

  it(
    'as a hook, gets the value as soon as the page notices the loss',
    timeline(1000, ({ cut, see }) => {
      const { cluster, page } = start();
      cut('--b---', cluster);
      see('.-----', page.query.open());
      see('---^.-', coded(openQuery(page.query.open, [])));
    }),
  );

  it(
    'gets the last refusal only as a hook',
    timeline(1000, ({ act, run, see }) => {
      const { cluster, page, tab } = start();
      const role$ = coded(withRefusals(page.query.guarded)());
      run('-!--------^', cluster, 'b');
      act('--x--------', tab.command.become);
      see('F---------x', role$);
      see('----(^F)--x', coded(openQuery(page.query.guarded, [])));
      see('----^-----x', role$);
      see('----^-----x', page.query.guarded());
    }),
  );
});
