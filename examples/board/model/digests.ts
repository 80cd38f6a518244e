/** Each morning, the members of a board get the cards that have changed since its last digest. */
import type { ContextOf } from 'rxraft/app';
import { cron, Refused } from 'rxraft/app';
import { z } from 'zod';
import { command, OnBoard, task } from './base.js';
import { memberQuery, ownerCommand } from './guards.js';
import { Mail, sendMail } from './mail.js';

/** Stores a digest, and schedules its mails. Returns false if no card has changed. */
function compose(
  { db, now, schedule }: ContextOf<typeof command.internal>,
  board: string,
): boolean {
  const changed = db.cards.byChange(board).range({ gt: db.digests.get(board)?.at ?? 0 });
  const newest = changed.reverse().take(10).values();
  if (newest.length === 0) return false;
  const lines = newest.map(({ column, title }) => `${column}: ${title}`);
  if (changed.count() > lines.length) lines.push(`and ${changed.count() - lines.length} more`);
  db.digests.set(board, { at: now, lines });
  const subject = `Digest of ${db.boards.get(board)?.title ?? ''}`;
  for (const { email } of db.members.byBoard(board).values())
    schedule({}, mail, { to: email, subject, lines });
  return true;
}

/** A command has no side effects, so a task sends the mail. It is repeated if it fails. */
export const mail = task(Mail, ({ idempotencyKey }, input) => sendMail(input, idempotencyKey));

/** Takes five boards at a time, so that their mails fit into one command. */
export const batch = command.internal(z.string(), (context, after) => {
  const boards = context.db.boards.range({ gt: after }).take(5).keys();
  for (const board of boards) compose(context, board);
  const last = boards.at(-1);
  if (last !== undefined) context.schedule({}, batch, last);
});

export const daily = cron(
  '0 8 * * *',
  command.internal(({ schedule }) => schedule({}, batch, '')),
  { timeZone: 'Europe/Berlin' },
);

export const sendNow = ownerCommand(OnBoard, (context, { board }) => {
  if (!compose(context, board)) throw new Refused('no-news', 'No card has changed.');
});

export const latest = memberQuery.shared(
  OnBoard,
  ({ db }, { board }) => db.digests.get(board)?.lines ?? [],
);
