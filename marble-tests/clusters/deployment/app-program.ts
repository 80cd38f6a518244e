/** An app whose commands keep a journal, in an old and a new version. */
import { z } from 'zod';
import type { Database, ReadOnlyDatabase } from '../../../adapters/data/app/index.js';
import { defineApp, Refused, table } from '../../../adapters/data/app/index.js';
import { Account, boardGroup, boardTables } from './board-program.js';

/** `id` names a call, and `ticket` one run of its command. */
const Entry = z.object({
  kind: z.enum(['hold', 'free', 'expire', 'work']),
  id: z.string(),
  ticket: z.string(),
  seat: z.string(),
  owner: z.string(),
  at: z.number(),
  /** What the new program has read from its fields of the card. Null: the old program ran. */
  stamps: z.array(z.number()).nullable(),
});
export type Entry = z.infer<typeof Entry>;

/** Each command writes the card. Only the new program has the fields `stamps`. */
const OldCard = z.object({ last: z.string(), back: z.object({ last: z.string() }) });
const stamped = { last: z.string(), stamps: z.number().optional() };
const Card = z.object({ ...stamped, back: z.object(stamped) });

/** The code computes for this many milliseconds, or ends its process. */
const Behavior = z.union([z.number(), z.literal('crash')]);
export type Behavior = z.infer<typeof Behavior>;

const Call = z.object({ id: z.string(), seat: z.string(), afterMs: z.number() });
const Work = z.object({ id: z.string(), behavior: Behavior });
const Transfer = z.object({ id: z.string(), text: z.string(), resultLength: z.number() });

export interface Receipt {
  readonly place: number;
  readonly ticket: string;
}

interface Program {
  readonly isNew: boolean;
  /** What each migration of the table `files` does for a record. */
  readonly migrations: Readonly<Record<string, Behavior>>;
  readonly behave: (id: string, behavior: Behavior) => void;
  readonly compute: (ms: number) => void;
  readonly sendMail: (ticket: string, idempotencyKey: string) => Promise<void>;
}

type Definitions = ReturnType<typeof tablesOf>;
export type Tables = ReadOnlyDatabase<Definitions>;
export type Seats = ReturnType<typeof seatsApp>;

export const fileCount = 20;

/** Timers are due at multiples of this, so that many have the same time. */
const gridMs = 200;

export const keyOf = (place: number): string => String(place).padStart(6, '0');
const lengthOf = ({ journal }: Tables): number => Number(journal.reverse().take(1).keys()[0] ?? 0);

function tablesOf({ isNew, migrations, behave }: Program) {
  const steps = Object.entries(migrations).map(([name, behavior]) => {
    const migrate = (names: string[]): string[] => {
      behave(name, behavior);
      return [...names, name];
    };
    // A correction changes the text of the function, which ends the pause after a crash.
    return [name, behavior === 0 ? (names: string[]) => [...names, name] : migrate] as const;
  });
  const plain = table(Entry);
  const indexed = table(Entry, { indexes: { byTicket: ['ticket'] } });
  return {
    ...boardTables,
    seats: table(Entry, { indexes: { byOwner: ['owner'] } }),
    journal: isNew ? indexed : (plain as unknown as typeof indexed),
    cards: table(isNew ? Card : (OldCard as unknown as typeof Card)),
    /** A file lists the migrations that have changed it. */
    files: table(z.array(z.string()), { migrations: Object.fromEntries(steps) }),
  };
}

function stamp({ cards }: Database<Definitions>, last: string, isNew: boolean): Entry['stamps'] {
  const card = cards.get('card') ?? { last, back: { last } };
  const [front, back] = [card.stamps ?? 0, card.back.stamps ?? 0];
  if (isNew) cards.set('card', { last, stamps: front + 1, back: { last, stamps: back + 1 } });
  else cards.set('card', { ...card, last, back: { ...card.back, last } });
  return isNew ? [front, back] : null;
}

export function seatsApp(program: Program) {
  const { isNew, behave, sendMail } = program;
  const { command, query, task, app } = defineApp({ user: Account, tables: tablesOf(program) });
  const append = (db: Database<Definitions>, fields: Omit<Entry, 'ticket' | 'stamps'>): Receipt => {
    const entry = { ...fields, ticket: crypto.randomUUID(), stamps: stamp(db, fields.id, isNew) };
    const [place, held] = [lengthOf(db) + 1, db.seats.get(entry.seat)];
    db.journal.set(keyOf(place), entry);
    // After a write, which the refusal must undo.
    if (held && held.owner !== entry.owner && entry.kind !== 'expire')
      throw new Refused(held.ticket);
    if (entry.kind === 'hold') db.seats.set(entry.seat, entry);
    else if (held) db.seats.delete(entry.seat);
    return { place, ticket: entry.ticket };
  };
  const note = (db: Database<Definitions>, id: string): Receipt =>
    append(db, { kind: 'work', id, seat: 'none', owner: '', at: 0 });
  const work = command(Work, ({ db }, { id, behavior }) => {
    const receipt = note(db, id);
    behave(id, behavior);
    return receipt;
  });
  return app({
    board: boardGroup(program.compute),
    hold: command(Call, ({ db, user, now, schedule }, { id, seat, afterMs }) => {
      const at = Math.ceil((now + afterMs) / gridMs) * gridMs;
      const result = append(db, { kind: 'hold', id, seat, owner: user.id, at });
      schedule({ at, key: seat }, 'expire', { id: result.ticket, seat, afterMs });
      if (result.place % 3 === 0) schedule({}, 'mail', result.ticket);
      return result;
    }),
    free: command(Call, ({ db, user, now, cancel }, { id, seat }) => {
      cancel('expire', seat);
      return append(db, { kind: 'free', id, seat, owner: user.id, at: now });
    }),
    expire: command.internal(Call, ({ db, user, now }, { id, seat }) =>
      append(db, { kind: 'expire', id, seat, owner: user?.id ?? '', at: now }),
    ),
    mail: task(z.string(), ({ idempotencyKey }, ticket) => sendMail(ticket, idempotencyKey), {
      backoffMs: 20,
      timeoutMs: 2000,
    }),
    // Reports and announcements go by name.
    slowCommand: work,
    slowTimer: work,
    loopingCommand: work,
    loopingTimer: work,
    crashingCommand: work,
    crashingTimer: work,
    later: command(Work.extend({ name: z.string() }), ({ db, now, schedule }, input) => {
      const { id, name, behavior } = input;
      schedule({ at: (Math.ceil(now / gridMs) + 2) * gridMs, key: name }, name, {
        id: name,
        behavior,
      });
      return note(db, id);
    }),
    cancelBad: command(z.string(), ({ db, cancel }, id) => {
      for (const name of ['loopingTimer', 'crashingTimer']) cancel(name, name);
      return note(db, id);
    }),
    transfer: command(Transfer, ({ db }, { id, resultLength }) => ({
      ...note(db, id),
      text: 'x'.repeat(resultLength),
    })),
    resetFiles: command(z.string(), ({ db }, id) => {
      for (let at = 0; at < fileCount; at += 1) db.files.set(keyOf(at), []);
      return note(db, id);
    }),
    files: query(({ db }) => db.files.values()),
    progress: query(({ db }) => lengthOf(db)),
    mine: query(({ db, user }) => db.seats.byOwner(user.id).keys()),
    front: query(({ db }) => db.seats.range({ lt: '3' }).keys()),
    first: query(({ db }) => db.seats.get('0')?.ticket ?? null),
  });
}
