/** An app with guards, groups, pages and presence. `runs` notes each run of a guard or body. */
import { z } from 'zod';
import type { ContextOf } from '../../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { LinkedCluster } from './slow-link.js';

const Card = z.object({ rank: z.number(), title: z.string() });
export const tables = {
  roles: table(z.string()),
  cards: table(Card, { indexes: { byRank: ['rank'], byTitle: ['title'] } }),
  viewers: table(z.object({ name: z.string(), at: z.number().min(0) }), {
    indexes: { byName: ['name'] },
  }),
};
export const User = z.object({ name: z.string(), team: z.string().default('red') });
export const { command, query, presence, task, app } = defineApp({ user: User, tables });
export const runs: string[] = [];

export function member({ db, user }: ContextOf<typeof query>) {
  runs.push('guard');
  const role = db.roles.get(user.name) ?? 'reader';
  if (role === 'banned') throw new Refused('forbidden');
  return { role };
}

function ran<Value>(value: Value): Value {
  runs.push('body');
  return value;
}

export const groups = {
  setRole: command.internal(z.tuple([z.string(), z.string()]), ({ db }, pair) =>
    db.roles.set(...pair),
  ),
  cards: {
    /** Sets ranks by key. Null deletes. */
    put: command.use(member)(z.record(z.string(), z.number().nullable()), ({ db }, ranks) => {
      for (const [key, rank] of Object.entries(ranks)) {
        if (rank === null) db.cards.delete(key);
        else db.cards.set(key, { rank, title: `the card ${key}` });
      }
    }),
    all: query.use(member).shared(({ db }) => ran(db.cards.byRank().entries())),
    keys: query(({ db }) => db.cards.byRank().keys()),
    list: query.use(member).shared(z.boolean(), ({ db, page }, isReversed) => {
      const found = (isReversed ? db.cards.byRank().reverse() : db.cards.byRank()).page(page);
      return { ...found, items: found.items.map(([key]) => key) };
    }),
  },
  here: presence.use(member)('viewers', z.number(), ({ user }, at) => ({ name: user.name, at })),
  viewers: query(({ db }) =>
    db.viewers
      .byName()
      .values()
      .map(({ name, at }) => `${name} ${at}`)
      .join(),
  ),
};

export const tracker = app(groups);

/** The cards `c0` and so on, with their numbers as ranks. */
export const ranks = (count: number, first = 0): Record<string, number> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`c${first + at}`, first + at]));

export async function started(cards = 0, options = {}) {
  const cluster = new LinkedCluster(tracker, options);
  const put = async (changes: Record<string, number | null>): Promise<void> => {
    await cluster.settle(cluster.node('c').as({ name: 'bob' }).command.cards.put(changes));
    await cluster.pass(40);
  };
  const setRole = async (name: string, role: string): Promise<void> => {
    await cluster.settle(cluster.node('a').command.setRole([name, role]));
    await cluster.pass(40);
  };
  await put(ranks(cards));
  runs.length = 0;
  return { cluster, put, setRole, api: cluster.connect({ name: 'ann' }, ['b', 'c', 'a']) };
}
