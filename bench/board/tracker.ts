/** A board whose query checks the membership of its user. */
import { z } from 'zod';
import type { ContextOf } from '../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../adapters/data/app/index.js';

const Card = z.object({
  board: z.string(),
  rank: z.number(),
  title: z.string(),
  votes: z.number(),
});
export type Entry = [key: string, card: z.infer<typeof Card>];

const { command, query, app } = defineApp({
  user: z.string(),
  tables: {
    members: table(z.boolean()),
    cards: table(Card, { indexes: { byBoard: ['board', 'rank'] } }),
  },
});

function member({ db, user }: ContextOf<typeof query>): void {
  if (!db.members.get(user)) throw new Refused('forbidden');
}

export const tracker = app({
  join: command(({ db, user }) => db.members.set(user, true)),
  put: command.use(member)(z.tuple([z.string(), Card]), ({ db }, entry) => db.cards.set(...entry)),
  remove: command.use(member)(z.string(), ({ db }, key) => db.cards.delete(key)),
  board: query.use(member).shared(z.string(), ({ db }, board) => db.cards.byBoard(board).entries()),
});

export function cardAt(number: number, changed: Partial<Entry[1]> = {}): Entry {
  const title = `The title of the card with the number ${number} on it`;
  return [`card${number}`, { board: 'b', rank: number, title, votes: 0, ...changed }];
}
