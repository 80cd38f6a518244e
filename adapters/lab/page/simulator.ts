/**
 * Simulates runs without blocking the page. An edit gets a preview at once, and the whole run is
 * simulated in the background, in short parts.
 */
import type { Period, Run } from '../run/history.js';
import type { Plan } from '../run/plan.js';
import { preview, runInParts } from '../run/run.js';
import { randomPlan } from '../search.js';

const warmUpRuns = 24;

/** Delays the whole run after an edit, so that it does not slow down a drag. */
const wholeRunDelayMs = 100;

export class Simulator {
  /** The plan of the last edit. */
  private plan: Plan | null = null;
  /** Its whole run. Null until that is finished. */
  private wholeRun: Run | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;

  /** Returns a run that has all messages of the period. */
  run(plan: Plan, period: Period): Run {
    if (plan === this.plan) return this.wholeRun ?? preview(plan, period);
    const result = preview(plan, period);
    this.stop();
    this.plan = plan;
    this.wholeRun = result.detailedPeriod === undefined ? result : null;
    if (this.wholeRun === null)
      this.schedule(() => this.simulateNextPart(runInParts(plan)), wholeRunDelayMs);
    return result;
  }

  /** Simulates and draws repeatedly, so that the browser optimizes the code. An edit stops it. */
  warmUp(plan: Plan, period: Period, redraw: () => void, count = warmUpRuns): void {
    this.schedule(() => {
      // Run random plans too: the browser deoptimizes code when an edit reaches a new branch.
      preview({ ...randomPlan(count), broken: plan.broken }, period);
      preview({ ...plan, seed: count }, period);
      redraw();
      if (count > 1) this.warmUp(plan, period, redraw, count - 1);
    }, 5);
  }

  /** Ends all work in the background. */
  stop(): void {
    clearTimeout(this.timer);
    this.plan = this.wholeRun = null;
  }

  private simulateNextPart(nextPart: () => Run | null): void {
    this.wholeRun = nextPart();
    if (this.wholeRun === null) this.schedule(() => this.simulateNextPart(nextPart), 0);
  }

  /** Replaces the work that is scheduled. */
  private schedule(work: () => void, delayMs: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(work, delayMs);
  }
}
