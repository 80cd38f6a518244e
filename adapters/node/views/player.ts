/** The moment of a history that the views show, and the part of it that the diagram shows. */
import type { History, Transmission } from './history.js';
import type { MessageKind } from './message-kinds.js';

const minSpanMs = 20;

export abstract class Player {
  /** Replaced on every change: the views draw again only for another object. */
  abstract readonly run: History;
  /** The first and the last moment that can be shown. */
  abstract readonly begin: number;
  abstract readonly end: number;
  at = 0;
  isPlaying = false;
  /** The kinds of messages that the views leave out. */
  hidden: readonly MessageKind[] = [];
  /**
   * Show only the events near `at`, until the user points at the list, focuses or scrolls it.
   * Laying out all rows takes longer than simulating the run.
   */
  isStoryShort = false;
  /** The diagram shows at most this much time. */
  protected spanMs = Infinity;
  private from = -Infinity;

  constructor(protected readonly onChange: () => void) {}

  /** The time that the diagram shows. It moves only as far as needed to include `at`. */
  viewport(): { readonly from: number; readonly spanMs: number } {
    const { at, begin, end } = this;
    const spanMs = Math.min(this.spanMs, end - begin);
    const following = clamp(this.from, at - 0.95 * spanMs, at - 0.05 * spanMs);
    this.from = clamp(following, begin, end - spanMs);
    return { from: this.from, spanMs };
  }

  get shownMessages(): readonly Transmission[] {
    return this.run.messages.filter(({ summary }) => !this.hidden.includes(summary.kind));
  }

  /** Starts or pauses. */
  play(): void {
    this.isPlaying = !this.isPlaying;
    this.onChange();
  }

  /** Pauses at a moment. */
  moveTo(at: number): void {
    this.isPlaying = false;
    this.at = clamp(at, this.begin, this.end);
    this.onChange();
  }

  /** Moves to the next of these times, or to the one before. Default: those of the events. */
  step(direction: 1 | -1, times = this.run.events.map(({ at }) => at)): void {
    const ahead = times.filter((time) => direction * (time - this.at) > 0);
    this.moveTo(ahead.at(direction === 1 ? 0 : -1) ?? direction * Infinity);
  }

  /** A factor above 1 shows less time. The moment keeps its place. */
  zoom(factor: number): void {
    const { from, spanMs } = this.viewport();
    const next = Math.max(minSpanMs, spanMs / factor);
    this.spanMs = next;
    this.from = this.at - ((this.at - from) * next) / spanMs;
    this.onChange();
  }

  /** Hides or shows a kind of message. */
  toggle(kind: MessageKind): void {
    const { hidden } = this;
    this.hidden = hidden.includes(kind)
      ? hidden.filter((each) => each !== kind)
      : [...hidden, kind];
    this.onChange();
  }

  showWholeStory(): void {
    this.isStoryShort = false;
    this.onChange();
  }

  /** Handles the keys that work anywhere on the page. */
  onKey(event: KeyboardEvent): void {
    const isTyping = (event.target as HTMLElement).matches('input, textarea, select, dialog *');
    if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === 'ArrowRight') this.step(1);
    else if (event.key === 'ArrowLeft') this.step(-1);
    else if (event.key === ' ' && event.target === document.body) this.play();
    else return;
    event.preventDefault();
  }
}

function clamp(value: number, least: number, most: number): number {
  return Math.max(least, Math.min(most, value));
}
