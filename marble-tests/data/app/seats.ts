/** The app of most tests here. */
import { z } from 'zod';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';

const Seat = z.object({ owner: z.string(), isPaid: z.boolean() });
const { command, query, app } = defineApp({
  user: z.object({ name: z.string() }),
  tables: { seats: table(Seat, { indexes: { byOwner: ['owner'] } }) },
});

export const seats = app({
  hold: command(z.string(), ({ db, user, schedule }, id) => {
    if (db.seats.get(id)) throw new Refused('taken');
    db.seats.set(id, { owner: user.name, isPaid: false });
    schedule({ afterMs: 600_000, key: id }, 'release', id);
    return { ticket: crypto.randomUUID() };
  }),
  release: command.internal(z.string(), ({ db }, id) => {
    if (!db.seats.get(id)?.isPaid) db.seats.delete(id);
  }),
  mine: query(({ db, user }) => db.seats.byOwner(user.name).keys()),
});
