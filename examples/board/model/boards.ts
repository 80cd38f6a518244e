import { command, OnBoard, query, Title } from './base.js';
import { purge } from './comments.js';
import { mayJoin, memberQuery, ownerCommand } from './guards.js';

export const mine = query(({ db, user }) =>
  db.members
    .byUser(user.id)
    .values()
    .map(({ board, role }) => ({ board, role, title: db.boards.get(board)?.title ?? '' }))
    .sort((a, b) => a.title.localeCompare(b.title, 'en')),
);

export const get = memberQuery.shared(OnBoard, ({ db, role }, { board }) => ({
  title: db.boards.get(board)?.title,
  role,
}));

export const create = command.use(mayJoin)(Title, ({ db, user }, title): string => {
  const board = crypto.randomUUID();
  db.boards.set(board, { title });
  db.members.set(`${board}/${user.id}`, { ...user, board, role: 'owner' });
  return board;
});

export const remove = ownerCommand(OnBoard, ({ db, schedule }, { board }) => {
  db.boards.delete(board);
  db.digests.delete(board);
  for (const table of [db.members, db.invitations, db.cards]) {
    for (const key of table.byBoard(board).keys()) table.delete(key);
  }
  schedule({}, purge, { board });
});
