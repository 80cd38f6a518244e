/** Replays the committed journal of the app. */
import { isDeepStrictEqual } from 'node:util';
import { Ledger } from './app-ledger.js';
import type { Entry, Tables } from './app-program.js';
import { keyOf } from './app-program.js';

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
  readonly ledger: Ledger;
  /** How often the new program has read its fields after a write of the old one. */
  handOvers = 0;
  private stamps = 0;
  private wasOld = false;

  constructor(private readonly hold: (condition: boolean, rule: string) => void) {
    this.ledger = new Ledger(hold);
  }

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

  /** For a node of the new program whose indexes are complete. */
  checkIndex({ journal }: Tables, revision: number): void {
    const { place } = this.at(revision);
    const { entry } = this.states[Math.floor(Math.random() * (place + 1))] as State;
    const found = entry && journal.byTicket(entry.ticket).first();
    this.hold(
      journal.byTicket().count() === place && isDeepStrictEqual(found, entry),
      `the index of the journal is wrong at revision ${revision}`,
    );
  }

  private replay(entry: Entry, revision: number): void {
    const { kind, id, ticket } = entry;
    const place = this.states.length;
    this.ledger.onApplied(id);
    this.checkStamps(entry);
    const seats = kind === 'work' ? this.newest.seats : this.seatsAfter(entry);
    if (kind === 'hold' && place % 3 === 0) this.mails.add(ticket);
    this.states.push({ revision, place, entry, seats });
  }

  private seatsAfter(entry: Entry): Entry[] {
    const { kind, id, seat, owner, at, ticket } = entry;
    const held = this.newest.seats.find((each) => each.seat === seat);
    this.hold((held?.owner ?? owner) === owner, `${owner} changes the seat of ${held?.owner}`);
    if (kind === 'expire') this.ledger.onFired(id, at);
    else if (held) this.ledger.timers.delete(held.ticket);
    const seats = this.newest.seats.filter((each) => each !== held);
    if (kind !== 'hold') return seats;
    this.ledger.timers.set(ticket, at);
    return [...seats, entry].sort((a, b) => Number(a.seat) - Number(b.seat));
  }

  private checkStamps({ id, stamps }: Entry): void {
    if (stamps !== null) {
      const isKept = stamps.every((each) => each === this.stamps);
      this.hold(isKept, `a field is lost: ${id} reads ${stamps.join()}, not ${this.stamps}`);
      if (this.wasOld && this.stamps > 0) this.handOvers += 1;
      this.stamps += 1;
    }
    this.wasOld = stamps === null;
  }
}
