/** Follows a live cluster while it plays, and keeps the history unchanged while it is paused. */
import type { History } from '../../../views/history.js';
import { kindNames, kinds } from '../../../views/message-kinds.js';
import { Player } from '../../../views/player.js';
import type { Sample } from './charts.js';
import type { Model } from './model.js';
import type { LiveView } from './timeline.js';
import { maxAgeMs } from './timeline.js';

/** Reports arrive late, so the diagram ends this long ago. */
const delayMs = 450;

export class LivePlayer extends Player {
  run: History<LiveView>;
  samples: readonly Sample[] = [];
  end = 0;
  override isPlaying = true;
  override hidden = kindNames.filter((kind) => kinds[kind].isRoutine);
  protected override spanMs = innerWidth < 760 ? 2500 : 6000;
  private readonly reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

  constructor(
    private readonly model: Model,
    onChange: () => void,
  ) {
    super(onChange);
    this.run = model.timeline.history([]);
  }

  /** When the page was opened, or earlier if the diagram needs more time to fill its width. */
  get begin(): number {
    return Math.max(this.end - maxAgeMs, Math.min(0, this.end - 2 * this.spanMs));
  }

  /** The moment for all views but the diagram. They need no delay. */
  get moment(): number {
    return this.isPlaying ? Infinity : this.at;
  }

  /** Takes the newest history, unless it is paused. */
  refresh(): void {
    if (!this.isPlaying) return;
    this.run = this.model.timeline.history(this.model.ordered.map(({ id }) => id));
    this.samples = this.model.samples.list;
    this.advance();
  }

  /** Moves to the present: smoothly, or once a second with reduced motion. */
  advance(): void {
    const now = performance.now() - delayMs;
    this.at = this.end = this.reducedMotion.matches ? Math.floor(now / 1000) * 1000 : now;
  }

  /** A pause includes the newest reports, which the other views have shown already. */
  override play(): void {
    if (this.isPlaying) this.moveTo(Infinity);
    else super.play();
  }

  override moveTo(at: number): void {
    if (this.isPlaying) this.end = performance.now();
    super.moveTo(at);
  }
}
