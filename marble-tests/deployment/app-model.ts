/** An app whose commands keep a journal, and a model that replays the committed journal. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Database, ReadOnlyDatabase } from '../../adapters/app/index.js';
import { defineApp, Refused, table } from '../../adapters/app/index.js';

/** `id` names a call, and `ticket` one run of its command. */
const Entry = z.object({
  kind: z.enum(['hold', 'free', 'expire']),
  ...{ id: z.string(), ticket: z.string(), seat: z.string(), owner: z.string(), at: z.number() },
});
type Entry = z.infer<typeof Entry>;

const tables = { seats: table(Entry, { indexes: { byOwner: ['owner'] } }), journal: table(Entry) };
const { command, query, task, app } = defineApp({ user: z.string(), tables });
const Call = z.object({ id: z.string(), seat: z.string(), afterMs: z.number() });

export type Tables = ReadOnlyDatabase<typeof tables>;
export type Seats = ReturnType<typeof seatsApp>;

const keyOf = (place: number): string => String(place).padStart(6, '0');
const lengthOf = ({ journal }: Tables): number => Number(journal.reverse().take(1).keys()[0] ?? 0);

function append(db: Database<typeof tables>, fields: Omit<Entry, 'ticket'>) {
  const [entry, place] = [{ ...fields, ticket: crypto.randomUUID() }, lengthOf(db) + 1];
  const held = db.seats.get(entry.seat);
  db.journal.set(keyOf(place), entry);
  // After a write, which the refusal must undo.
  if (held && held.owner !== entry.owner && entry.kind !== 'expire') throw new Refused(held.ticket);
  if (entry.kind === 'hold') db.seats.set(entry.seat, entry);
  else db.seats.delete(entry.seat);
  return { place, ticket: entry.ticket };
}

export function seatsApp(sendMail: (ticket: string, idempotencyKey: string) => Promise<void>) {
  return app({
    hold: command(Call, ({ db, user, now, schedule }, { id, seat, afterMs }) => {
      const result = append(db, { kind: 'hold', id, seat, owner: user, at: now + afterMs });
      schedule({ afterMs, key: seat }, 'expire', { id: result.ticket, seat, afterMs });
      if (result.place % 3 === 0) schedule({}, 'mail', result.ticket);
      return result;
    }),
    free: command(Call, ({ db, user, now, cancel }, { id, seat }) => {
      cancel('expire', seat);
      return append(db, { kind: 'free', id, seat, owner: user, at: now });
    }),
    expire: command.internal(Call, ({ db, user, now }, { id, seat }) =>
      append(db, { kind: 'expire', id, seat, owner: user ?? '', at: now }),
    ),
    mail: task(z.string(), ({ idempotencyKey }, ticket) => sendMail(ticket, idempotencyKey), {
      backoffMs: 20,
      timeoutMs: 2000,
    }),
    progress: query(({ db }) => lengthOf(db)),
    mine: query(({ db, user }) => db.seats.byOwner(user).keys()),
    front: query(({ db }) => db.seats.range({ lt: '3' }).keys()),
    first: query(({ db }) => db.seats.get('0')?.ticket ?? null),
  });
}

interface State {
  readonly revision: number;
  readonly place: number;
  readonly entry?: Entry;
  /** In the order of their keys. */
  readonly seats: readonly Entry[];
}

/** What each query must return. */
export function viewOf({ place, seats }: State, user: string): Record<string, unknown> {
  return {
    progress: place,
    mine: seats.filter(({ owner }) => owner === user).map(({ seat }) => seat),
    front: seats.map(({ seat }) => seat).filter((seat) => seat < '3'),
    first: seats.find(({ seat }) => seat === '0')?.ticket ?? null,
  };
}

export class Model {
  /** By the length of the journal. */
  readonly states: State[] = [{ revision: 0, place: 0, seats: [] }];
  /** The tickets that must get a mail. */
  readonly mails = new Set<string>();
  private readonly fates = new Map<string, string>();

  constructor(private readonly hold: (condition: boolean, rule: string) => void) {}

  get newest(): State {
    return this.states.at(-1) as State;
  }

  at(revision: number): State {
    let place = this.newest.place;
    while ((this.states[place]?.revision ?? 0) > revision) place -= 1;
    return this.states[place] as State;
  }

  /** Checks the tables of any node after a transaction. */
  onApplied(db: Tables, revision: number): void {
    const added = db.journal.range({ gt: keyOf(this.newest.place) }).values();
    for (const entry of added) this.replay(entry, revision);
    const { entry, seats } = this.at(revision);
    this.hold(
      isDeepStrictEqual([db.journal.reverse().first(), db.seats.values()], [entry, seats]),
      `the tables at revision ${revision} are not those of the committed commands`,
    );
  }

  /** A call has one fate, once. */
  decide(id: string, fate: 'applied' | 'reported as not applied'): void {
    const earlier = this.fates.get(id);
    this.hold(earlier === undefined, `the call ${id} was ${earlier}, and is now ${fate}`);
    this.fates.set(id, fate);
  }

  private replay(entry: Entry, revision: number): void {
    const { kind, id, seat, owner, at, ticket } = entry;
    const place = this.states.length;
    const held = this.newest.seats.find((each) => each.seat === seat);
    this.decide(id, 'applied');
    this.hold((held?.owner ?? owner) === owner, `${owner} changes the seat of ${held?.owner}`);
    if (kind === 'expire') {
      this.hold(held?.ticket === id, `the timer of ${id} fires, but was cancelled or replaced`);
      this.hold(at >= (held?.at ?? 0), `the timer of ${id} fires early`);
    }
    const seats = this.newest.seats.filter((each) => each !== held);
    if (kind === 'hold') seats.push(entry);
    if (kind === 'hold' && place % 3 === 0) this.mails.add(ticket);
    seats.sort((a, b) => Number(a.seat) - Number(b.seat));
    this.states.push({ revision, place, entry, seats });
  }
}
