/**
 * Counts the runs of the app's code on one node. It sets no timer, and decides nothing. The time of
 * a task includes the time that it waits, for example for another system.
 */
import type { ErrorText, Figures, ProcedureFigures } from '../../../node/replica/internal.js';
import { sumOfFigures } from '../../../node/replica/internal.js';
import type { App } from '../model/define.js';
import { partsOf } from '../model/guards.js';
import { LastErrors } from './last-errors.js';
import { nodeTimes } from '../wire/time-limits.js';

/** `held`: a migration has ended the run, and it will be repeated. */
export type Ending = 'result' | 'refusal' | 'fault' | 'held';

export class Tally {
  subscribers = 0;
  private readonly last = { fault: new LastErrors('fault'), refusal: new LastErrors('refusal') };
  private period = 0;
  private current: Figures = sumOfFigures();
  private previous: Figures = sumOfFigures();
  private earlier: Figures = sumOfFigures();

  constructor(
    readonly kind: ProcedureFigures['kind'],
    private readonly name: string,
    private readonly now: () => number,
  ) {}

  /** `error`: what a refusal or a fault has thrown. */
  add(ending: Ending, ms: number, recordsRead = 0, error?: unknown): void {
    if (ending === 'held') return;
    this.advance();
    const { current } = this;
    current.calls += 1;
    if (ending === 'refusal') current.refusals += 1;
    else if (ending === 'fault') current.faults += 1;
    current.totalMs += Math.max(ms, 0);
    current.longestMs = Math.max(current.longestMs, ms);
    current.recordsRead += recordsRead;
    if (ending !== 'result') this.last[ending].add(error, this.now());
  }

  /** Keeps the text of a fault, without counting a run. */
  explain(text: string): void {
    this.last.fault.add(text, this.now());
  }

  errors(): ErrorText[] {
    return [...this.last.fault.list(), ...this.last.refusal.list()];
  }

  figures(): ProcedureFigures {
    this.advance();
    const { kind, name, earlier, previous, current } = this;
    return {
      kind,
      name,
      subscribers: kind === 'query' || kind === 'presence' ? this.subscribers : null,
      // In the order of `advance`, or rounding could lower a counter, which looks like a restart.
      total: sumOfFigures(earlier, previous, current),
      recent: sumOfFigures(previous, current),
    };
  }

  private advance(): void {
    const period = Math.floor(this.now() / nodeTimes.statisticsMs);
    for (let steps = Math.min(Math.abs(period - this.period), 2); steps > 0; steps -= 1) {
      this.earlier = sumOfFigures(this.earlier, this.previous);
      this.previous = this.current;
      this.current = sumOfFigures();
    }
    this.period = period;
  }
}

/** It has only the names that the app defines, so callers can't add labels to the metrics. */
export class Statistics {
  private readonly procedures = new Map<string, Tally>();
  private readonly guards = new Map<string, Tally>();

  constructor(app: App, now: () => number) {
    for (const [name, { kind, table, run }] of Object.entries(app.procedures)) {
      this.procedures.set(name, new Tally(table === undefined ? kind : 'presence', name, now));
      if (kind === 'query' && partsOf(run).guards.length > 0) {
        this.guards.set(name, new Tally('guard', name, now));
      }
    }
  }

  of(name: string): Tally | undefined {
    return this.procedures.get(name);
  }

  find(kind: string, name: string): Tally | undefined {
    return [this.of(name), this.guards.get(name)].find((tally) => tally?.kind === kind);
  }

  /** For a run on the node of a page. The leader runs the body of a presence. */
  ofQuery(name: string, isShared = false): Tally | undefined {
    const tally = this.of(name);
    return tally?.kind === 'query' && !isShared ? tally : this.guards.get(name);
  }

  /** Counts a subscriber until the returned function is called. */
  addSubscriber(name: string): () => void {
    const tally = this.of(name) ?? { subscribers: 0 };
    tally.subscribers += 1;
    return () => void (tally.subscribers -= 1);
  }

  figures(): ProcedureFigures[] {
    return [...this.procedures.values(), ...this.guards.values()].map((tally) => tally.figures());
  }
}
