/** A chat: all pages show one headline, and the names of the users in their own room. */
import { z } from 'zod';
import { defineApp, table } from '../../adapters/data/app/index.js';

const guest = z.object({ room: z.number(), name: z.string() });

const { app, command, presence, query } = defineApp({
  user: z.string(),
  tables: { headlines: table(z.string()), guests: table(guest, { indexes: { byRoom: ['room'] } }) },
});

export const chat = app({
  publish: command(z.string(), ({ db }, text) => db.headlines.set('top', text)),
  headline: query(({ db }) => db.headlines.get('top') ?? ''),
  enter: presence('guests', z.number(), ({ user }, room) => ({ room, name: user })),
  names: query(z.number(), ({ db }, room) =>
    db.guests
      .byRoom(room)
      .values()
      .map(({ name }) => name),
  ),
});
