/** The part of the simulated app that has guards, shared bodies, paged lists and presence. */
import { z } from 'zod';
import type { ContextOf } from '../../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';

export const Account = z.object({ id: z.string(), team: z.string().optional() });
export type Account = z.infer<typeof Account>;

const Note = z.object({ rank: z.number(), team: z.string() });
const Item = z.tuple([z.string(), Note]);
export type Item = z.infer<typeof Item>;

const Role = z.enum(['reader', 'writer']);

export const boardTables = {
  notes: table(Note, { indexes: { byRank: ['rank'], byTeam: ['team'] } }),
  roles: table(Role),
  visits: table(z.string()),
};

const { command, query, presence } = defineApp({ user: Account, tables: boardTables });

function member({ db, user }: ContextOf<typeof query>) {
  const role = db.roles.get(user.id);
  if (role === undefined) throw new Refused('forbidden');
  return { role };
}

function writer({ role }: { role: string }): void {
  if (role !== 'writer') throw new Refused('forbidden');
}

/** `compute` spends time. The costly queries take more than a slice, so each gets a queue. */
export function boardGroup(compute: (ms: number) => void) {
  const read = query.use(member);
  return {
    setRole: command(z.tuple([z.string(), Role.nullable()]), ({ db }, [user, role]) => {
      if (role === null) db.roles.delete(user);
      else db.roles.set(user, role);
    }),
    add: command.use(member).use(writer)(Item, ({ db }, item) => db.notes.set(...item)),
    put: command(z.array(Item), ({ db }, items) => items.forEach((item) => db.notes.set(...item))),
    remove: command(z.array(z.string()), ({ db }, keys) => {
      for (const key of keys) db.notes.delete(key);
    }),
    /** `run` shows which users have shared a run of the body. */
    all: read.shared(({ db }) => ({ run: Math.random(), items: db.notes.byRank().entries() })),
    up: read.shared(({ db, page }) => db.notes.byRank().page(page)),
    down: read(({ db, page }) => db.notes.byRank().reverse().page(page)),
    ofRole: read.shared(({ db, role }) => {
      compute(12);
      return { role, count: db.notes.count() };
    }),
    ofTeam: read(({ db, user }) => {
      compute(15);
      return db.notes.byTeam(user.team ?? '').keys();
    }),
    visit: presence.use(member)('visits', z.string(), ({ user }, text) => `${user.id} ${text}`),
    visits: read(({ db }) => db.visits.entries()),
  };
}
