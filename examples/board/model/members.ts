import { Refused } from 'rxraft/app';
import { z } from 'zod';
import { Id, OnBoard, presence } from './base.js';
import { member, memberCommand, memberQuery, ownerCommand } from './guards.js';

const OnMember = OnBoard.extend({ id: Id });
const NewRole = OnMember.extend({ role: z.enum(['editor', 'reader']) });

/** Keeps a record while a page subscribes. Each tab has its own. */
export const here = presence.use(member)('viewers', OnBoard, ({ user }, { board }) => ({
  board,
  id: user.id,
}));

export const list = memberQuery.shared(OnBoard, ({ db }, { board }) => {
  const viewers = db.viewers.byBoard(board).values();
  const online = new Set(viewers.map(({ id }) => id));
  return db.members
    .byBoard(board)
    .values()
    .map(({ id, name, role }) => ({ id, name, role, isOnline: online.has(id) }))
    .sort((a, b) => a.name.localeCompare(b.name, 'en'));
});

export const setRole = ownerCommand(NewRole, ({ db }, { board, id, role }) => {
  const found = db.members.get(`${board}/${id}`);
  if (!found) throw new Refused('missing', 'This board has no such member.');
  if (found.role === 'owner') throw new Refused('owner', 'A board keeps its owner.');
  db.members.patch(`${board}/${id}`, { role });
});

/** The owner removes others, and the others remove themselves. */
export const remove = memberCommand(OnMember, ({ db, user, role }, { board, id }) => {
  if (role === 'owner' && id === user.id) throw new Refused('owner', 'A board keeps its owner.');
  if (role !== 'owner' && id !== user.id)
    throw new Refused('not-owner', 'Only the owner removes other members.');
  db.members.delete(`${board}/${id}`);
});
