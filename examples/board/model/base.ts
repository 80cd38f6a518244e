/** The tables, and the functions that define commands and queries on them. */
import { defineApp, table } from 'rxraft/app';
import { z } from 'zod';
import { columns } from '../shared.js';

/** One command deletes a board with its cards and members, and may write 1,000 records. */
export const limits = { boards: 100, members: 50, cards: 500, tags: 8 };

export const Id = z.string().regex(/^[\w-]{1,64}$/);
export const Title = z.string().trim().min(1, 'Write a title.').max(120);
export const OnBoard = z.object({ board: Id });
export const OnCard = OnBoard.extend({ id: Id });

const Name = z.string().overwrite((name) => name.slice(0, 60));
const User = z.object({ id: z.string(), name: Name, email: z.string() });
const Role = z.enum(['owner', 'editor', 'reader']);
const Member = User.extend({ board: Id, role: Role });
const Invitation = OnBoard.extend({ email: z.string(), role: Role, by: z.string() });
const Card = OnBoard.extend({
  title: z.string(),
  column: z.enum(columns),
  rank: z.number(),
  tags: z.array(z.string()),
  // The trigger `cards.indexWords` fills them in.
  words: z.array(z.string()).default([]),
  changedAt: z.number(),
});
const Comment = OnBoard.extend({ card: Id, at: z.number(), by: z.string(), text: z.string() });

export type User = z.infer<typeof User>;
export type Role = z.infer<typeof Role>;
export type Card = z.infer<typeof Card>;

export const { command, query, presence, task, trigger, app } = defineApp({
  user: User,
  tables: {
    boards: table(z.object({ title: z.string() })),
    // The keys are `board/user` and `board/email`.
    members: table(Member, { indexes: { byBoard: ['board'], byUser: ['id'] } }),
    invitations: table(Invitation, { indexes: { byBoard: ['board'], byEmail: ['email'] } }),
    cards: table(Card, {
      indexes: {
        byBoard: ['board', 'rank'],
        byChange: ['board', 'changedAt'],
        byTag: ['board', { each: 'tags' }],
        byWord: ['board', { each: 'words' }],
      },
    }),
    comments: table(Comment, { indexes: { byCard: ['board', 'card', 'at'] } }),
    viewers: table(OnBoard.extend({ id: z.string() }), { indexes: { byBoard: ['board'] } }),
    // The last one of each board.
    digests: table(z.object({ at: z.number(), lines: z.array(z.string()) })),
  },
});
