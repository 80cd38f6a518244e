/** An app for the tests of pages. `runs` has the name of each query that has run. */
import { z } from 'zod';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';

const Note = z.object({ owner: z.string(), text: z.string() });
const { command, query, task, app } = defineApp({
  user: z.object({ name: z.string() }),
  tables: { notes: table(Note, { indexes: { byOwner: ['owner'] } }), counts: table(z.number()) },
});

export const [ann, bob] = [{ name: 'ann' }, { name: 'bob' }];
export const runs: string[] = [];

function ran<Value>(name: string, value: Value): Value {
  runs.push(name);
  return value;
}

export const notes = app({
  write: command(z.tuple([z.string(), z.string()]), ({ db, user }, [key, text]) => {
    db.notes.set(key, { owner: user.name, text });
  }),
  erase: command(z.string(), ({ db }, key) => db.notes.delete(key)),
  add: command(({ db }) => {
    const count = (db.counts.get('left') ?? 0) + 1;
    for (const key of ['left', 'right']) db.counts.set(key, count);
    return count;
  }),
  remind: command(z.number(), ({ schedule }, afterMs) => {
    schedule({ afterMs, key: String(afterMs) }, 'mail', 'hello');
  }),
  mail: task(z.string(), () => Promise.reject(new Refused('no mailbox'))),
  reset: command.internal(({ db }) => db.counts.delete('left')),
  secrets: query.internal(({ db }) => db.notes.values()),
  count: query(z.string(), ({ db }, key) => db.counts.get(key) ?? 0),
  text: query(z.string(), ({ db }, key) => ran('text', db.notes.get(key)?.text)),
  mine: query(({ db, user }) => ran('mine', db.notes.byOwner(user.name).keys())),
  first: query(({ db }) => ran('first', db.notes.take(1).keys())),
  all: query(({ db }) => db.notes.keys()),
  greeting: query((context) => (context.db.counts.get('left') ? context.user.name : 'guest')),
  echo: query(z.unknown(), (_, input) => String(input)),
  broken: query(() => {
    throw new Error('a secret');
  }),
});
