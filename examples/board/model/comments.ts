import { z } from 'zod';
import { command, OnCard } from './base.js';
import { memberCommand, memberQuery, withCard } from './guards.js';

const NewComment = OnCard.extend({ text: z.string().trim().min(1, 'Write a comment.').max(1000) });

export const list = memberQuery.shared(OnCard, ({ db, page }, { board, id }) =>
  db.comments.byCard(board, id).reverse().page(page),
);

export const add = memberCommand.use(withCard)(NewComment, ({ db, user, now }, input) => {
  const { board, id, text } = input;
  // Comments of the same millisecond keep their order.
  const at = Math.max(now, (db.comments.byCard(board, id).reverse().first()?.at ?? 0) + 1);
  db.comments.set(crypto.randomUUID(), { board, card: id, at, by: user.name, text });
});

/** Deletes the comments of a card or of a whole board, in batches. */
export const purge = command.internal(OnCard.partial({ id: true }), ({ db, schedule }, input) => {
  const { board, id } = input;
  const comments = id === undefined ? db.comments.byCard(board) : db.comments.byCard(board, id);
  for (const key of comments.take(200).keys()) db.comments.delete(key);
  if (comments.first()) schedule({}, purge, input);
});
