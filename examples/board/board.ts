/** A board of cards with comments. Only its members see it, and they see who else is there. */
import type { ContextOf } from 'rxraft/app';
import { defineApp, Refused, table } from 'rxraft/app';
import { z } from 'zod';

const Column = z.enum(['To do', 'Doing', 'Done']);
const Card = z.object({ board: z.string(), title: z.string(), column: Column });
const Comment = z.object({ card: z.string(), at: z.number(), by: z.string(), text: z.string() });
const Viewer = z.object({ board: z.string(), name: z.string() });
const OnBoard = z.object({ board: z.string() });
const OnCard = OnBoard.extend({ id: z.string() });
const Move = OnCard.extend({ column: Column });
const NewComment = OnCard.extend({ text: z.string().trim().min(1).max(200) });

export type Card = z.infer<typeof Card>;

const { command, query, presence, app } = defineApp({
  user: z.object({ id: z.string() }),
  tables: {
    members: table(z.enum(['editor', 'reader'])),
    cards: table(Card, { indexes: { byBoard: ['board'] } }),
    comments: table(Comment, { indexes: { byCard: ['card', 'at'] } }),
    viewers: table(Viewer, { indexes: { byBoard: ['board', 'name'] } }),
  },
});

type Context = ContextOf<typeof query>;

function member({ db, user }: Context, { board }: z.infer<typeof OnBoard>): { role: string } {
  const role = db.members.get(`${board}/${user.id}`);
  if (!role) throw new Refused('forbidden', 'You are no member of this board.');
  return { role };
}

function withCard({ db }: Context, { board, id }: z.infer<typeof OnCard>): { card: Card } {
  const card = db.cards.get(id);
  if (card?.board !== board) throw new Refused('missing', 'This board has no such card.');
  return { card };
}

export const boards = app({
  role: query.use(member)(OnBoard, ({ role }) => role),

  cards: {
    list: query.use(member)(OnBoard, ({ db }, { board }) => db.cards.byBoard(board).entries()),
    move: command.use(member).use(withCard)(Move, ({ db, role, card }, { id, column }) => {
      if (role !== 'editor') throw new Refused('read-only', 'Only editors move cards.');
      db.cards.set(id, { ...card, column });
    }),
  },

  comments: {
    list: query.use(member).use(withCard)(OnCard, ({ db, page }, { id }) =>
      db.comments.byCard(id).reverse().page(page),
    ),
    add: command.use(member).use(withCard)(NewComment, ({ db, user, now }, { id, text }) =>
      db.comments.set(crypto.randomUUID(), { card: id, at: now, by: user.id, text }),
    ),
  },

  viewers: {
    here: presence.use(member)('viewers', OnBoard, ({ user }, { board }) => ({
      board,
      name: user.id,
    })),
    list: query.use(member)(OnBoard, ({ db }, { board }) => {
      const viewers = db.viewers.byBoard(board).values();
      return [...new Set(viewers.map(({ name }) => name))];
    }),
  },

  seed: command.internal(({ db }) => {
    if (db.cards.count() > 0) return;
    db.members.set('launch/ann', 'editor');
    db.members.set('launch/bob', 'editor');
    db.members.set('launch/cy', 'reader');
    ['Write the manual', 'Draw a logo', 'Test a failover', 'Pick a name'].forEach((title, at) =>
      db.cards.set(`${at + 1}`, { board: 'launch', title, column: at < 3 ? 'To do' : 'Done' }),
    );
    for (let at = 1; at <= 12; at += 1) {
      db.comments.set(`${at}`, { card: '1', at, by: 'bob', text: `Chapter ${at} is ready.` });
    }
  }),
});
