import type { ContextOf } from 'rxraft/app';
import { Refused } from 'rxraft/app';
import { z } from 'zod';
import type { CardView } from '../shared.js';
import { columns } from '../shared.js';
import type { command } from './base.js';
import { Id, limits, OnBoard, OnCard, Title, trigger } from './base.js';
import { purge } from './comments.js';
import { editorCommand, memberQuery, withCard } from './guards.js';

const Tag = z.string().trim().toLowerCase().min(1).max(20, 'A tag has at most 20 characters.');
const NewCard = OnBoard.extend({ title: Title, column: z.enum(columns) });
// It names the change, so that two users who tag a card at the same time both succeed.
const Edit = OnCard.extend({
  title: Title.optional(),
  addTag: Tag.optional(),
  removeTag: Tag.optional(),
});
const Move = OnCard.extend({ column: z.enum(columns), before: Id.nullable() });
const Search = OnBoard.extend({ text: z.string().max(120) });

const cardCommand = editorCommand.use(withCard);

/** In lower case and without accents, so that "cafe" finds "Café". */
function wordsOf(text: string): string[] {
  const plain = text.normalize('NFD').replace(/\p{M}/gu, '').normalize().toLowerCase();
  return plain.match(/[\p{L}\p{N}]+/gu) ?? [];
}

/** Keeps the search right after each write, also that of an import or the dashboard's editor. */
export const indexWords = trigger(
  'cards',
  ({ db }, { key, after }) => {
    if (!after) return;
    const words = [after.title, ...after.tags].flatMap(wordsOf);
    if (words.join() !== after.words.join()) db.cards.patch(key, { words });
  },
  { existing: true },
);

/** A rank just before a card, or else at the end. A move then writes only the moved card. */
function rankBefore(db: ContextOf<typeof command>['db'], board: string, id: string | null): number {
  const cards = db.cards.byBoard(board);
  const next = id === null ? undefined : db.cards.get(id);
  if (next?.board !== board) return (cards.reverse().first()?.rank ?? 0) + 1;
  const previous = cards.range({ lt: next.rank }).reverse().first()?.rank ?? next.rank - 2;
  const rank = (previous + next.rank) / 2;
  if (previous < rank && rank < next.rank) return rank;
  // A gap can be halved about 50 times. Then number the cards again.
  cards.keys().forEach((key, at) => db.cards.patch(key, { rank: at }));
  return rankBefore(db, board, id);
}

export const list = memberQuery.shared(OnBoard, ({ db }, { board }): CardView[] =>
  db.cards
    .byBoard(board)
    .entries()
    .map(([id, { title, column, tags }]) => ({ id, title, column, tags })),
);

/** Returns the ids of the cards with a `#tag`, or with words that begin like all those given. */
export const search = memberQuery.shared(Search, ({ db }, { board, text }) => {
  if (text.startsWith('#')) return db.cards.byTag(board, text.slice(1).toLowerCase()).keys();
  const [first = [], ...others] = wordsOf(text).map((prefix) =>
    db.cards.byWord(board).range({ prefix }).keys(),
  );
  return first.filter((id) => others.every((ids) => ids.includes(id)));
});

export const add = editorCommand(NewCard, ({ db, now }, card): string => {
  if (db.cards.byBoard(card.board).count() >= limits.cards)
    throw new Refused('full', `A board has at most ${limits.cards} cards. Delete one first.`);
  const id = crypto.randomUUID();
  const rank = rankBefore(db, card.board, null);
  db.cards.set(id, { ...card, rank, tags: [], changedAt: now });
  return id;
});

export const edit = cardCommand(Edit, ({ db, now, card }, input) => {
  const { id, title = card.title, addTag, removeTag } = input;
  const tags = card.tags.filter((tag) => tag !== removeTag);
  if (addTag && !tags.includes(addTag)) tags.push(addTag);
  if (tags.length > limits.tags)
    throw new Refused('full', `A card has at most ${limits.tags} tags.`);
  db.cards.patch(id, { title, tags, changedAt: now });
});

export const move = cardCommand(Move, ({ db, now }, { board, id, column, before }) =>
  db.cards.patch(id, { column, rank: rankBefore(db, board, before), changedAt: now }),
);

export const remove = cardCommand(OnCard, ({ db, schedule }, { board, id }) => {
  db.cards.delete(id);
  schedule({}, purge, { board, id });
});
