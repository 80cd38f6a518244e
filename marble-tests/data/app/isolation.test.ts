/** No user gets a value that was computed for another, unless the query asks for that. */
import { AsyncLocalStorage } from 'node:async_hooks';
import * as fc from 'fast-check';
import { describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { ContextOf, Procedure } from '../../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { marbles } from '../../marbles.js';
import { sized } from '../../search.js';
import { seen } from './slow-link.js';
import { SteppedCluster } from './stepped-cluster.js';

const { app, command, query } = defineApp({
  user: z.object({ id: z.string(), tenant: z.string() }),
  tables: { totals: table(z.number()) },
});
const set = command.internal(z.tuple([z.string(), z.number()]), ({ db }, entry) =>
  db.totals.set(...entry),
);
const ann = { id: 'ann', tenant: 'north' };
const users = [ann, { id: 'bob', tenant: 'north' }, { id: 'eve', tenant: 'south' }];
const Filter = z.object({ where: z.object({ tenant: z.string() }) });

type Context = ContextOf<typeof query> & { rights?: object };
type Input = z.infer<typeof Filter>;

const storage = new AsyncLocalStorage<string>();
const northOnly = new Set();
let current = '';

/** Each guard passes the tenant in its own way, and its body returns that tenant's total. */
const ways = {
  input: {
    guard: ({ user }, { where }) => void (where.tenant = user.tenant),
    body: ({ db }, { where }) => db.totals.get(where.tenant),
  },
  db: {
    guard: ({ db, user }) => {
      const get = db.totals.get.bind(db.totals);
      db.totals.get = (key) => get(key === 'own' ? user.tenant : key);
      return undefined;
    },
    body: ({ db }) => db.totals.get('own'),
  },
  variable: {
    guard: ({ user }) => void (current = user.tenant),
    body: ({ db }) => db.totals.get(current),
  },
  context: {
    guard: ({ user }) => (user.tenant === 'north' ? storage.enterWith('north') : undefined),
    body: ({ db }) => db.totals.get(storage.getStore() ?? 'south'),
  },
  identity: {
    guard: ({ user }) => ({ rights: user.tenant === 'north' ? northOnly : new Set() }),
    body: ({ db, rights }) => db.totals.get(rights === northOnly ? 'north' : 'south'),
  },
} satisfies Record<string, Record<'guard' | 'body', (context: Context, input: Input) => unknown>>;

it('with impure guards, each value is that of a run for its user alone', async () => {
  const names = Object.keys(ways) as (keyof typeof ways)[];
  const step = fc.oneof(
    fc.record({ user: fc.constantFrom(...users) }),
    fc.record({ tenant: fc.constantFrom('north', 'south'), total: fc.nat(3) }),
  );
  const property = fc.property(
    fc.shuffledSubarray(names, { minLength: 1 }),
    fc.array(fc.array(step, { minLength: 1, maxLength: 4 }), { minLength: 3, maxLength: 6 }),
    async (chosen, turns) => {
      const guarded = chosen.reduce(
        (define, name) => define.use(ways[name].guard as () => void) as never,
        query,
      );
      const total = guarded(Filter.default({ where: { tenant: '' } }), (context, input) =>
        chosen.map((name) => ways[name].body(context, input)),
      );
      const cluster = new SteppedCluster(app({ set, total }), { ids: ['a'] });
      const totals = new Map<string, number>();
      const pages: [tenant: string, values: unknown[]][] = [];
      for (const turn of turns) {
        for (const each of turn) {
          if ('user' in each) {
            pages.push([each.user.tenant, seen(cluster.connect(each.user).query.total())]);
          } else {
            totals.set(each.tenant, each.total);
            void cluster.node('a').command.set([each.tenant, each.total]);
          }
        }
        await cluster.pass(500);
        for (const [tenant, values] of pages) {
          expect(values.at(-1)).toEqual(chosen.map(() => totals.get(tenant) ?? null));
        }
      }
    },
  );
  await fc.assert(property, { numRuns: sized({ gate: 30, campaign: 300 }) });
});

describe('three users of two tenants', () => {
  let runs = 0;
  const ran = <T>(value: T): T => ((runs += 1), value);
  const inTenant = query.use(({ user }) => ({ tenant: user.tenant }));
  const giving = (north: number | string | null, south: number | string | null) =>
    query
      .use(({ user }) => ({ value: user.tenant === 'north' ? north : south }))
      .shared(({ value }) => ran(Object.is(value, north) ? 1 : 2));

  async function opened(get: Procedure<'query', true>, costMs = 0) {
    const cluster = new SteppedCluster(app({ set, get }), { ids: ['a'] });
    await cluster.settle(cluster.node('a').command.set(['north', 1]));
    await cluster.settle(cluster.node('a').command.set(['south', 2]));
    runs = 0;
    vi.spyOn(cluster.virtual, 'now').mockImplementation(
      () => cluster.virtual.frame + runs * costMs,
    );
    const input = { where: { tenant: 'north' } };
    const values = users.map((user) => seen(cluster.connect(user).query.get(input)));
    await cluster.pass(1000);
    return { values: values.join(), reported: cluster.reported };
  }

  it.each<[string, number, string, Procedure<'query', true>]>([
    ['has no guard and no user', 1, '1,1,1', query(() => ran(1))],
    ['has a guard', 3, '1,1,1', inTenant(() => ran(1))],
    ['touches the user', 3, '1,1,2', query(({ db, user }) => ran(db.totals.get(user.tenant)))],
    [
      'touches the user in toJSON',
      3,
      'ann,bob,eve',
      query((context) => ran({ toJSON: () => context.user.id })),
    ],
    ['is shared', 2, '1,1,2', inTenant.shared(({ db, tenant }) => ran(db.totals.get(tenant)))],
    ['is shared by 1 and "1"', 2, '1,1,2', giving(1, '1')],
    ['is shared by NaN and null', 2, '1,1,2', giving(NaN, null)],
    ['is shared by 0 and -0', 2, '1,1,2', giving(0, -0)],
    [
      'is shared by an input that its guard changes',
      2,
      '1,1,2',
      query
        .use(ways.input.guard)
        .shared(Filter, ({ db }, { where }) => ran(db.totals.get(where.tenant))),
    ],
    [
      'is shared, with an input that is no plain data',
      3,
      'ann,bob,eve',
      query
        .use(({ user }, ids: Set<string>) => void ids.add(user.id))
        .shared(
          Filter.transform(() => new Set<string>()),
          (_, ids) => ran([...ids]),
        ),
    ],
    [
      'is shared, with an input that its guard marks with a symbol',
      3,
      'ann,bob,eve',
      query
        .use(({ user }, input: object) => void Reflect.set(input, Symbol.for('id'), user.id))
        .shared(Filter, (_, input) => ran<unknown>(Reflect.get(input, Symbol.for('id')))),
    ],
  ])('get a query that %s in %d runs', async (_, count, expected, get) => {
    const { values } = await opened(get);
    expect([values, runs]).toEqual([expected, count]);
  });

  it.each<[string, (context: Context) => unknown]>([
    ['rights of a shared query is no primitive', ways.identity.guard],
    ["can't change db", ways.db.guard],
    ["can't change db", ({ db }) => ({ db: { ...db } })],
    ['has no user', ({ user }) => ({ user })],
  ])('get no value of a shared query that breaks the rule: %s', async (text, guard) => {
    const get = query
      .use(guard as () => void)
      .shared((context) => (context as unknown as Context).user);
    const { values, reported } = await opened(get);
    expect(values).toBe(users.map(() => 'rxraft/internal').join());
    expect(reported[0]).toContain(text);
  });

  it.each([
    ['costly and equal', 30, 1, inTenant(() => ran(1))],
    ['cheap', 1, 0, inTenant(() => ran(1))],
    ['different', 30, 0, inTenant(({ tenant }) => ran(tenant))],
  ])('whose results are %s (%d ms) cause %d warnings', async (_, costMs, count, get) => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    await opened(get, costMs);
    expect(warn.mock.calls.flat()).toEqual(Array(count).fill(expect.stringMatching(/get.*shared/)));
  });

  it('have the types of a shared query', () => {
    const get = inTenant.shared((context) => {
      expectTypeOf(context).not.toHaveProperty('user');
      expectTypeOf(context.tenant).toBeString();
    });
    expect(get.kind).toBe('query');
    expectTypeOf(query.use(ways.identity.guard).shared).not.toBeFunction();
    expect(command).not.toHaveProperty('shared');
  });
});

it(
  'the guard of a shared query runs before each delivery, and so ends an expired right',
  marbles((m) => {
    let isExpired = false;
    const valid = query.use(({ user }) => {
      if (isExpired && user.id === 'guest') throw new Refused('expired');
    });
    const get = valid.shared(({ db }) => db.totals.count());
    const { connect, node } = new AppCluster(app({ set, get }));
    const [host, guest] = [connect(ann), connect({ ...ann, id: 'guest' })];
    m.cold('1s a 999ms b').subscribe((key: string) => void node('a').command.set([key, 1]));
    m.cold('1500ms x').subscribe(() => (isExpired = true));
    const values = { 0: 0, 1: 1, 2: 2 };
    m.expect(host.query.get()).toBeObservable(' 400ms 0 599ms 1 999ms 2', values);
    m.expect(guest.query.get()).toBeObservable(
      '400ms 0 599ms 1 999ms #',
      values,
      new Refused('expired'),
    );
  }),
);
