/**
 * Lets transactions that have conflicted at one subject take turns. They queue on their node, and
 * the first of each node queues on the leader. Turns only set the pace, since each commit checks
 * its reads, so a turn may expire and a new leader may begin with an empty queue.
 */
import { randomUUID } from 'node:crypto';
import * as v from 'valibot';
import { loginTimes } from '../wire/time-limits.js';

interface Ticket {
  readonly id: string;
  readonly subject: string;
  /** How long the leader keeps the ticket after this request. 0 returns the ticket. */
  readonly keepMs: number;
}

export const ticketSchema: v.GenericSchema<Ticket> = v.object({
  id: v.string(),
  subject: v.string(),
  keepMs: v.number(),
});

/** The queue in the memory of the leader. A repeated request keeps its place. */
export class TurnQueue {
  private readonly tickets = new Map<string, { subject: string; until: number }>();

  /** Returns whether the ticket has the turn. */
  ask({ id, subject, keepMs }: Ticket, now: number): boolean {
    this.tickets.set(id, { subject, until: now + keepMs });
    return this.first(subject, now) === id;
  }

  has(subject: string, now: number): boolean {
    return this.first(subject, now) !== undefined;
  }

  private first(subject: string, now: number): string | undefined {
    for (const [id, { until }] of this.tickets) if (until <= now) this.tickets.delete(id);
    for (const [id, ticket] of this.tickets) if (ticket.subject === subject) return id;
    return undefined;
  }
}

/** The queues of one node. */
export class Turns {
  /** For each subject, the end of the last turn in its queue. */
  private readonly ends = new Map<string, Promise<void>>();

  constructor(private readonly ask: (ticket: Ticket) => Promise<unknown>) {}

  /** A turn ends with its work, or after `turnMs`, since the work may wait for a later turn. */
  run<T>(subject: string, turnMs: number, work: () => Promise<T>): Promise<T> {
    const ticket = { id: randomUUID(), subject, keepMs: turnMs };
    let isWaiting = true;
    const mustWait = async (): Promise<boolean> => isWaiting && !(await this.ask(ticket));
    const wait = async (previous: Promise<void> | undefined): Promise<void> => {
      await previous;
      while (await mustWait()) {
        await new Promise((resolve) => setTimeout(resolve, loginTimes.turnPollMs));
      }
    };
    const start = settled(wait(this.ends.get(subject)), loginTimes.maxTurnWaitMs);
    const result = start.then(work);
    const end = start.then(async () => {
      isWaiting = false;
      await settled(result, turnMs);
      if (this.ends.get(subject) === end) this.ends.delete(subject);
      // If this request fails, the ticket expires.
      this.ask({ ...ticket, keepMs: 0 }).catch(() => undefined);
    });
    this.ends.set(subject, end);
    return result;
  }
}

/** Resolves when the promise has resolved or rejected, or after `maxMs`. */
function settled(promise: Promise<unknown>, maxMs: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, maxMs);
    const end = (): void => resolve(clearTimeout(timer));
    promise.then(end, end);
  });
}
