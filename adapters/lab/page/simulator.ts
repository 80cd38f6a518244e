/**
 * Simulates runs without blocking the page. An edit gets a preview at once, and the whole run is
 * simulated in the background, in short parts.
 */
import type { Period, Run } from '../run/history.js';
import type { Plan } from '../run/plan.js';
import { preview, runInParts } from '../run/run.js';

const warmUpRuns = 24;

/** The whole run begins after this time without an edit. So it does not slow down a drag. */
const wholeRunDelayMs = 100;

export class Simulator {
  /** The plan of the last edit. */
  private plan: Plan | null = null;
  /** Its whole run. Null until that is finished. */
  private whole: Run | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;

  /** Returns a run that has all messages of the period. */
  run(plan: Plan, period: Period): Run {
    if (plan === this.plan) return this.whole ?? preview(plan, period);
    const result = preview(plan, period);
    this.stop();
    this.plan = plan;
    this.whole = result.detailedPeriod === undefined ? result : null;
    if (this.whole === null) this.later(() => this.proceed(runInParts(plan)), wholeRunDelayMs);
    return result;
  }

  /**
   * Simulates and draws repeatedly, until the first edit. Both take twice as long until the browser
   * has optimized their code.
   */
  warmUp(plan: Plan, period: Period, redraw: () => void, count = warmUpRuns): void {
    this.later(() => {
      preview({ ...plan, seed: count }, period);
      redraw();
      if (count > 1) this.warmUp(plan, period, redraw, count - 1);
    }, 5);
  }

  /** Ends all work in the background. */
  stop(): void {
    clearTimeout(this.timer);
    this.plan = this.whole = null;
  }

  private proceed(nextPart: () => Run | null): void {
    this.whole = nextPart();
    if (this.whole === null) this.later(() => this.proceed(nextPart), 0);
  }

  /** Replaces the work that is scheduled. */
  private later(work: () => void, delayMs: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(work, delayMs);
  }
}
