/** Guards and groups, and the bodies that users share behind them. */
import type { Observable } from 'rxjs';
import { firstValueFrom, noop } from 'rxjs';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import type { ContextOf, Procedure } from '../../adapters/app/index.js';
import { Refused } from '../../adapters/app/index.js';
import { seen } from './slow-link.js';
import { SteppedCluster } from './stepped-cluster.js';
import {
  app,
  command,
  groups,
  member,
  presence,
  query,
  ran,
  runs,
  started,
  task,
} from './tracker.js';

const users = [{ name: 'ann' }, { name: 'bob' }, { name: 'eve', team: 'blue' }];

describe('a guard', () => {
  it('runs again only for what it has read, and the body once for all', async () => {
    const { cluster, put, setRole } = await started(3);
    for (const user of users) seen(cluster.connect(user).query.cards.all());
    await cluster.pass(100);
    expect(runs.splice(0)).toEqual(['guard', 'body', 'guard', 'guard']);
    await put({ c0: 7 });
    // The first is that of the command.
    expect(runs.splice(0)).toEqual(['guard', 'body']);
    await setRole('ann', 'admin');
    expect(runs).toEqual(['guard']);
  });

  it('keeps a shared value and a command from a user who has lost the right', async () => {
    const { cluster, put, setRole, api } = await started();
    const [own, other] = [api, cluster.connect({ name: 'eve' }, ['b'])].map((each) =>
      seen(each.query.cards.all()),
    );
    await cluster.pass(100);
    await setRole('ann', 'banned');
    await put({ secret: 1 });
    expect([own, other?.length]).toEqual([[[], 'forbidden'], 2]);
    expect(await cluster.codeOf(firstValueFrom(api.query.cards.all()))).toBe('forbidden');
    expect(await cluster.codeOf(api.command.cards.put({}))).toBe('forbidden');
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

type Context = ContextOf<typeof query>;
const constants = { red: { level: 1 }, blue: { level: 2 } };
const Input = z.object({ name: z.string().optional() });

/** Its value follows the number of cards. */
function behind<Added extends object>(
  guard: (context: Context, input: z.infer<typeof Input>) => Added,
  body: (context: Context & Added, input: z.infer<typeof Input>) => unknown,
) {
  return query.use(guard as unknown as () => object)(Input, (context, input) =>
    ran([(context as Context).db.cards.count(), body(context as never, input)]),
  );
}

it.each([
  [
    'nothing',
    1,
    '0,0,0',
    behind(
      ({ user }) => ({ who: user.name }),
      () => 0,
    ),
  ],
  ['a field of the user', 2, 'red,red,blue', behind(member, ({ user }) => user.team)],
  ['the whole user', 3, 'ann,bob,eve', behind(member, ({ user }) => structuredClone(user).name)],
  [
    'a field of the guard',
    2,
    'r,r,b',
    behind(
      ({ user }) => ({ x: user.team[0] }),
      ({ x }) => x,
    ),
  ],
  [
    'a set',
    2,
    'true,true,false',
    behind(
      ({ user }) => ({ x: new Set([user.team]) }),
      ({ x }) => x.has('red'),
    ),
  ],
  [
    'a constant',
    2,
    'true,true,false',
    behind(
      ({ user }) => ({ x: constants[user.team as 'red'] }),
      ({ x }) => x === constants.red,
    ),
  ],
  [
    'whether a field exists',
    2,
    'true,false,false',
    behind(
      ({ user }) => (user.name === 'ann' ? { x: 1 } : {}),
      (context) => 'x' in context,
    ),
  ],
  [
    'a list that it changes',
    1,
    '2,2,2',
    behind(
      () => ({ x: [1] }),
      ({ x }) => x.push(1),
    ),
  ],
  [
    'a function',
    3,
    'ann,bob,eve',
    behind(
      ({ db, user }) => ({ x: () => db.roles.get('') ?? user.name }),
      ({ x }) => x(),
    ),
  ],
  [
    'the db of the guard',
    3,
    '0,0,0',
    behind(
      ({ db }) => ({ x: db }),
      ({ x }) => x.roles.count(),
    ),
  ],
  [
    'a changed input',
    3,
    'ann,bob,eve',
    behind(
      ({ user }, input) => Object.assign(input, { name: user.name }),
      (_, { name }) => name,
    ),
  ],
])('a body that reads %s runs %d times for three users', async (_, count, values, get) => {
  const cluster = new SteppedCluster(app({ ...groups, get }));
  const all = users.map((user) => seen(cluster.connect(user).query.get({})) as unknown[][]);
  await cluster.pass(1000);
  runs.length = 0;
  await cluster.settle(cluster.connect({ name: 'ann' }).command.cards.put({ c: 1 }));
  expect(runs.filter((name) => name === 'body')).toHaveLength(count);
  for (const at of [0, 1]) expect(all.map((each) => each[at]?.[1]).join()).toBe(values);
});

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
