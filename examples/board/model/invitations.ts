/** An invitation waits for the user with its address, who may sign up later. */
import { Refused } from 'rxraft/app';
import { z } from 'zod';
import { command, limits, OnBoard, query } from './base.js';
import { mayJoin, memberQuery, ownerCommand } from './guards.js';

const ToAddress = OnBoard.extend({ email: z.email().max(254).toLowerCase() });
const Invite = ToAddress.extend({ role: z.enum(['editor', 'reader']) });

export const list = memberQuery.shared(OnBoard, ({ db }, { board }) =>
  db.invitations.byBoard(board).values(),
);

export const mine = query(({ db, user }) =>
  db.invitations
    .byEmail(user.email)
    .take(limits.boards)
    .values()
    .map(({ board, by }) => ({ board, by, title: db.boards.get(board)?.title })),
);

export const send = ownerCommand(Invite, ({ db, user }, { board, email, role }) => {
  const members = db.members.byBoard(board).values();
  if (members.some((each) => each.email === email))
    throw new Refused('member', `${email} is a member already.`);
  if (members.length + db.invitations.byBoard(board).count() >= limits.members)
    throw new Refused('full', `A board has at most ${limits.members} members and invitations.`);
  db.invitations.set(`${board}/${email}`, { board, email, role, by: user.name });
});

export const revoke = ownerCommand(ToAddress, ({ db }, { board, email }) =>
  db.invitations.delete(`${board}/${email}`),
);

export const accept = command.use(mayJoin)(OnBoard, ({ db, user }, { board }) => {
  const invitation = db.invitations.get(`${board}/${user.email}`);
  if (!invitation) throw new Refused('missing', 'You have no invitation to this board.');
  db.invitations.delete(`${board}/${user.email}`);
  db.members.set(`${board}/${user.id}`, { ...user, board, role: invitation.role });
});

export const decline = command(OnBoard, ({ db, user }, { board }) =>
  db.invitations.delete(`${board}/${user.email}`),
);
