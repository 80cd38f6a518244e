/** Triggers on the tables of a login. */
import { expect, it } from 'vitest';
import { Refused } from '../../../../adapters/data/app/index.js';
import type { TableWriter } from '../../../../adapters/data/app/index.js';
import { ann, app, command, startLogins, team, trigger } from '../logins.js';

it('sees a sign-up and its cascade, which a refused delete undoes', async () => {
  const program = app({
    ...team.procedures,
    sessions: trigger('auth.session', ({ db }, { after }) =>
      db.titles.set('session', after ? 'open' : 'ended'),
    ),
    users: trigger('auth.user', ({ db }, { key, after }) => {
      if (after) db.titles.set('kept', key);
      else if (db.titles.get('kept') === key) throw new Refused('kept');
    }),
    remove: command.internal(({ db }) => {
      const users = Reflect.get(db, 'auth.user') as TableWriter<unknown>;
      const id = db.titles.get('kept') ?? '';
      expect(() => users.delete(id)).toThrow('kept');
      const refused = db.titles.get('session');
      db.titles.delete('kept');
      users.delete(id);
      return [refused, db.titles.get('session')];
    }),
  });
  const { cluster, b } = await startLogins({}, {}, program);
  await b.ask('sign-up/email', ann);
  const remove = Reflect.get(cluster.node('b').command, 'remove') as () => Promise<unknown>;
  expect(await remove()).toEqual(['open', 'ended']);
});
