/** Cuts long work into slices, so that heartbeats come in between. */
import { currentScheduler } from '../../../clock/internal.js';

export class Pace {
  private readonly scheduler = currentScheduler();
  private resumedAt = performance.now();
  private isInTurn = false;

  constructor(private readonly sliceMs = 8) {}

  get isDue(): boolean {
    return performance.now() - this.resumedAt >= this.sliceMs;
  }

  /** For work that arrives in parts: its slice begins with the first call in a turn. */
  isBlocking(): boolean {
    if (this.isInTurn) return this.isDue;
    this.isInTurn = true;
    this.resumedAt = performance.now();
    this.scheduler.schedule(() => void (this.isInTurn = false));
    return false;
  }

  async pause(): Promise<void> {
    await new Promise<void>((resolve) => void this.scheduler.schedule(() => resolve()));
    this.resumedAt = performance.now();
  }
}
