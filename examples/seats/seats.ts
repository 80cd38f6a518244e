/** A theatre. Everyone sees which seats are taken, and only the owner sees a ticket. */
import { defineApp, Refused, table } from 'rxraft/app';
import { z } from 'zod';

const holdMs = 60_000;
const maxSeats = 6;

const SeatId = z.string().regex(/^[A-F][1-8]$/);
const Seat = z.object({
  owner: z.string(),
  heldUntil: z.number(),
  ticket: z.object({ name: z.string(), code: z.string() }).optional(),
});

const { command, query, app } = defineApp({
  user: z.object({ id: z.string() }),
  tables: { seats: table(Seat, { indexes: { byOwner: ['owner'] } }) },
});

export const seats = app({
  hold: command(SeatId, ({ db, user, now, schedule }, id) => {
    if (db.seats.get(id)) throw new Refused('taken', `Someone was faster: ${id} is taken.`);
    if (db.seats.byOwner(user.id).count() >= maxSeats) {
      throw new Refused('too-many', `You can have up to ${maxSeats} seats.`);
    }
    db.seats.set(id, { owner: user.id, heldUntil: now + holdMs });
    schedule({ afterMs: holdMs, key: id }, 'expire', id);
  }),

  release: command(SeatId, ({ db, user, cancel }, id) => {
    if (db.seats.get(id)?.owner !== user.id) throw new Refused('not-yours', `${id} is not yours.`);
    db.seats.delete(id);
    cancel('expire', id);
  }),

  book: command(z.string().trim().min(1).max(40), ({ db, user, cancel }, name) => {
    const own = db.seats.byOwner(user.id).entries();
    const held = own.filter(([, seat]) => !seat.ticket);
    if (held.length === 0) throw new Refused('expired', 'Your hold has expired.');
    for (const [id] of held) {
      db.seats.patch(id, { ticket: { name, code: crypto.randomUUID().slice(-12) } });
      cancel('expire', id);
    }
  }),

  expire: command.internal(SeatId, ({ db }, id) => db.seats.delete(id)),

  hall: query(({ db }) =>
    Object.fromEntries(
      db.seats.entries().map(([id, { ticket }]) => [id, ticket ? 'sold' : 'held']),
    ),
  ),

  mine: query(({ db, user }) => db.seats.byOwner(user.id).entries()),
});
