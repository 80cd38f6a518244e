/** Decides when the requests that a state machine has gathered go to the core. */
import type { SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';
import { currentScheduler, isInDiagram } from '../clock/turn-scheduler.js';

/** Up to this many pending requests go one by one, until a turn has ended with several. */
const maxSingleRequests = 16;

/**
 * With a scheduler, the requests of each of its turns go together. Without one, a request goes at
 * once, and only under load do those of a turn of the event loop go together:
 *
 *     dispatch     a---b-(cd)-(efg)----h---i
 *     proposed     a---b-(cd)--E--------h--i      E: one proposal with e, f and g
 *
 * A marble diagram has no such turns, so there each request goes at once.
 */
export class Turns {
  private scheduler: SchedulerLike | null = null;
  private turn = Subscription.EMPTY;
  /** The last turn has ended with several pending requests. */
  private isBusy = false;

  constructor(
    private readonly given: SchedulerLike | null,
    private readonly pending: { readonly count: number },
    private readonly flush: () => void,
  ) {}

  start(): void {
    this.scheduler = this.given ?? (isInDiagram() ? null : currentScheduler());
  }

  stop(): void {
    this.scheduler = null;
    this.turn.unsubscribe();
  }

  onRequest(): void {
    const { scheduler } = this;
    if (scheduler === null) return this.flush();
    const { count } = this.pending;
    const waits = this.given !== null || this.isBusy || count > maxSingleRequests;
    if (this.turn.closed && (waits || count > 1)) this.turn = scheduler.schedule(() => this.end());
    if (!waits) this.flush();
  }

  /** For a change of the members or the leader, which must not overtake earlier requests. */
  sendEarly(): void {
    if (this.given === null) this.flush();
  }

  /** A program with a virtual time of its own may never let the event loop turn. */
  onProgress(): void {
    if (!this.isBusy) this.sendEarly();
  }

  private end(): void {
    this.turn = Subscription.EMPTY;
    this.isBusy = this.pending.count > 1;
    this.flush();
  }
}
