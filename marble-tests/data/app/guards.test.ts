/** Guards and groups, and the bodies that users share behind them. */
import type { Observable } from 'rxjs';
import { firstValueFrom, noop } from 'rxjs';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import type { Procedure } from '../../../adapters/data/app/index.js';
import { Refused } from '../../../adapters/data/app/index.js';
import { seen } from './slow-link.js';
import { SteppedCluster } from './stepped-cluster.js';
import { app, command, groups, member, presence, query, runs, started, task } from './tracker.js';

const users = [{ name: 'ann' }, { name: 'bob' }, { name: 'eve', team: 'blue' }];

describe('a guard', () => {
  it('runs for each user before each delivery, and a shared body once for all', async () => {
    const { cluster, put, setRole } = await started(3);
    for (const user of users) seen(cluster.connect(user).query.cards.all());
    await cluster.pass(100);
    expect(runs.splice(0)).toEqual(['guard', 'body', 'guard', 'guard']);
    await put({ c0: 7 });
    // The first is that of the command.
    expect(runs.splice(0)).toEqual(['guard', 'guard', 'body', 'guard', 'guard']);
    await setRole('ann', 'admin');
    expect(runs).toEqual(['guard', 'body']);
  });

  it.each([false, true, null, 'admin', [], Promise.resolve()])(
    'must not return %o',
    async (value) => {
      const cluster = new SteppedCluster(app({ get: query.use(() => value as never)(() => 1) }));
      const value$ = cluster.connect({ name: 'ann' }).query.get();
      expect(await cluster.codeOf(firstValueFrom(value$))).toBe('rxraft/internal');
      expect(cluster.reported.join()).toContain('query get: a guard');
    },
  );
});

const Input = z.object({ name: z.string().optional() });

it('timers and tasks take procedures, and a task reads a query', async () => {
  const found: unknown[] = [];
  const work = task(z.number(), async ({ run }, rank) => {
    await run(groups.cards.put, { own: rank });
    found.push((await run(groups.cards.keys)) satisfies string[], await run('cards.keys'));
  });
  const plan = command(({ schedule, cancel }) => {
    schedule({}, work, 5);
    schedule({ key: 'k' }, groups.cards.put, { never: 1 });
    return cancel(groups.cards.put, 'k');
  });
  const stray = command(({ schedule }) => schedule({}, command(noop)));
  const cluster = new SteppedCluster(app({ ...groups, a: { b: { work, plan, stray } } }));
  const { b } = cluster.connect({ name: 'ann' }).command.a;
  expect(await cluster.settle(b.plan.call(null))).toBe(true);
  await cluster.until(() => found.length > 0);
  expect(found).toEqual([['own'], ['own']]);
  await cluster.codeOf(b.stray());
  expect(cluster.reported).toEqual([expect.stringMatching(/^command a.b.stray: .*no part of/)]);
  expectTypeOf<keyof typeof b>().toEqualTypeOf<'plan' | 'stray'>();
});

const some: Procedure = query(noop);

it.each([
  ['only once', { 'a.b': some, a: { b: some } }],
  ['each function has a member name', { users: { name: some } }],
  ['a.Input: make it with', { a: { Input } }],
  ['not async', { a: query.use((async () => Promise.resolve()) as never)(noop) }],
  ['name of a table', { a: presence('other' as 'roles', () => '') }],
])('an invalid definition is refused: %s', (text, given) => {
  expect(() => app(given as never)).toThrow(text);
});

it('guards chain, and narrow the types', async () => {
  const known = query.internal.use(({ user }) => {
    if (user === null) throw new Refused('anonymous');
    return { user };
  });
  const onBoard = known
    .use(member)
    .use(({ role }, { board }: { board: string }) => ({ both: role + board }));
  const get = onBoard(z.object({ board: z.string() }), ({ user, both }) => user.name + both);
  const cluster = new SteppedCluster(app({ get }));
  const value$ = cluster.node('a').as({ name: 'ann' }).query.get({ board: '!' });
  expectTypeOf(value$).toEqualTypeOf<Observable<string>>();
  expect(await cluster.settle(firstValueFrom(value$))).toBe('annreader!');
  // @ts-expect-error The guard needs a board.
  onBoard(z.object({ card: z.string() }), noop);
  // @ts-expect-error The guard needs an input.
  onBoard(noop);
  // @ts-expect-error A guard throws to refuse.
  query.use(() => false);
  // @ts-expect-error The user may be null.
  query.internal.use(member);
  // @ts-expect-error A rank is a number.
  command(({ schedule }) => schedule({}, groups.cards.put, { c: 'first' }));
  // @ts-expect-error A timer runs no query.
  command(({ schedule }) => schedule({}, groups.cards.keys));
});
