/** Who may do what. A live query ends as soon as its guard refuses. */
import type { ContextOf } from 'rxraft/app';
import { Refused } from 'rxraft/app';
import type { Card, Role } from './base.js';
import { command, limits, query } from './base.js';

type Context = ContextOf<typeof query>;

export function member({ db, user }: Context, { board }: { board: string }): { role: Role } {
  const found = db.members.get(`${board}/${user.id}`);
  if (!found) throw new Refused('forbidden', 'You are not a member of this board.');
  return { role: found.role };
}

export function withCard({ db }: Context, input: { board: string; id: string }): { card: Card } {
  const card = db.cards.get(input.id);
  if (card?.board !== input.board) throw new Refused('missing', 'This board has no such card.');
  return { card };
}

export function mayJoin({ db, user }: Context): void {
  if (db.members.byUser(user.id).count() >= limits.boards)
    throw new Refused('full', `You have ${limits.boards} boards. Leave or delete one first.`);
}

export const memberQuery = query.use(member);
export const memberCommand = command.use(member);

export const editorCommand = memberCommand.use(({ role }) => {
  if (role === 'reader') throw new Refused('read-only', 'Only editors change cards.');
});

export const ownerCommand = memberCommand.use(({ role }) => {
  if (role !== 'owner') throw new Refused('not-owner', 'Only the owner of the board does that.');
});
