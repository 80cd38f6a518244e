/** An app with an ordinary and a secret table, whose records have bytes that tests search for. */
import { z } from 'zod';
import { defineApp, Refused, table } from '../../../../adapters/data/app/index.js';

const Name = z.enum(['notes', 'vault']);
export type TableName = z.infer<typeof Name>;

/** Each is in values, an index, a key, the input of a timer, and a stored outcome. */
export const markers = { notes: 'ORDINARY-MARKER', vault: 'SECRET-MARKER' };

export function vaultApp(secret: boolean) {
  const Entry = z.object({ text: z.string() });
  const indexes = { byText: { unique: ['text'] } } as const;
  const { app, command, query, trigger } = defineApp({
    user: z.object({ id: z.string() }),
    tables: { notes: table(Entry, { indexes }), vault: table(Entry, { indexes, secret }) },
  });
  return app({
    reset: command.internal(Name, ({ db, schedule }, name) => {
      const text = markers[name];
      for (const key of db[name].keys()) db[name].delete(key);
      db[name].set('k', { text });
      db[name].set(text, { text: 'taken' });
      schedule({ afterMs: 1e9, key: name }, 'remind', text);
      return text;
    }),
    watch: trigger('notes', () => null),
    remind: command.internal(z.string(), () => null),
    change: command(Name, ({ db }, name) => db[name].set('k', { text: 'changed' })),
    read: query(Name, ({ db }, name) => db[name].get('k')),
    search: query(Name, ({ db }, name) => db[name].byText().keys()),
    fail: query(Name, ({ db }, name) => {
      throw new Refused('failed', db[name].get('k')?.text);
    }),
  });
}
