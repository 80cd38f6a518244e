/** The stream `applied$` of a state machine or a replica. */
import type { Subscriber } from 'rxjs';
import { Observable } from 'rxjs';
import type { LogPosition } from '../../lib/position.js';
import { AppliedCollector } from './applied-collector.js';
import type { CommandPosition } from './options.js';
import { commandsPerEntry } from './options.js';
import { shownPosition } from '../codec/shown-position.js';

/**
 * A value of `applied$`. Tell the three kinds apart with `'isSnapshot' in event` and
 * `'error' in event`.
 *
 * `at.index * 4096 + at.offset` is a cursor: a command has the same one on every node, and each
 * later command has a higher one. After `seedStore`, `at.index` skips a billion.
 */
export type AppliedEvent<State, Command, Result> = { readonly at: CommandPosition } & (
  | { readonly command: Command; readonly result: Result }
  /** The reducer has thrown `error` on this node, so the command has not changed the state. */
  | { readonly command: Command; readonly error: unknown }
  /** A marker: `state` has exactly the commands up to `at`, and replaces all that came before. */
  | { readonly isSnapshot: true; readonly state: State }
);

export interface AppliedSource<State> {
  /** The last entry that is applied as a whole. Null while the state must stay hidden. */
  position(): LogPosition | null;
  /** If it throws, the subscribers get the error. */
  state(): State;
}

/**
 * Gives each subscriber a marker, and then the collected events. The marker waits for the end of a
 * batch, so no subscriber begins with a state that has only a part of an entry.
 */
export class AppliedEvents<State, Command, Result> {
  readonly applied$ = new Observable<AppliedEvent<State, Command, Result>>((subscriber) => {
    if (this.ending !== null) return this.ending(subscriber);
    this.waiting.add(subscriber);
    subscriber.add(() => this.waiting.delete(subscriber) || this.subscribers.delete(subscriber));
    // At index 0, the stored snapshot may still replace the initial state.
    if (!this.isBusy && this.source.position()?.index !== 0) this.admit();
  });
  /** The subscribers that have got their first marker, and those that have not. */
  private readonly subscribers = new Set<Subscriber<AppliedEvent<State, Command, Result>>>();
  private readonly waiting = new Set<Subscriber<AppliedEvent<State, Command, Result>>>();
  private readonly collector = new AppliedCollector<AppliedEvent<State, Command, Result>>(
    () => this.markerOfGap(),
    (event) => this.subscribers.forEach((subscriber) => subscriber.next(event)),
  );
  /** The state has changed since the last `flush`. */
  private isBusy = false;
  private ending: ((subscriber: Subscriber<never>) => void) | null = null;

  constructor(private readonly source: AppliedSource<State>) {}

  /** The events that wait for `flush`. */
  get count(): number {
    return this.collector.count;
  }

  get isObserved(): boolean {
    return this.subscribers.size + this.waiting.size > 0;
  }

  /** Call it before the reducer runs. Returns whether the command must be passed to `add`. */
  beforeCommand(at: CommandPosition): boolean {
    if (!this.isBusy) this.admit();
    this.isBusy = true;
    if (this.collector.hasGap) this.collector.closeGap(() => this.markerOfGap(at));
    return this.subscribers.size > 0;
  }

  add(event: AppliedEvent<State, Command, Result>): void {
    const at = shownPosition(event.at);
    this.collector.add(at === event.at ? event : { ...event, at });
  }

  /** The state changes without a command, so a marker is due. */
  onGap(): void {
    this.isBusy = this.collector.hasGap = true;
  }

  /** Call it when `state$` has a batch of entries, or a snapshot. */
  flush(): void {
    this.collector.flush();
    this.isBusy = false;
    if (this.source.position()?.index !== 0) this.admit();
  }

  /** Ends the present subscribers, and each later one. */
  end(ending: (subscriber: Subscriber<never>) => void): void {
    this.ending = ending;
    this.collector.take();
    for (const subscriber of [...this.subscribers, ...this.waiting]) ending(subscriber);
  }

  private admit(): void {
    for (const subscriber of this.waiting) {
      const position = this.source.position();
      if (position === null) return;
      this.waiting.delete(subscriber);
      this.subscribers.add(subscriber);
      const marker = this.markerAt(endOf(position), [subscriber]);
      if (marker !== null) subscriber.next(marker);
    }
  }

  /** `next`: the command that follows the marker, if any. */
  private markerOfGap(next?: CommandPosition): AppliedEvent<State, Command, Result> | null {
    // A later subscriber gets a marker of its own.
    this.collector.hasGap = false;
    const position = this.source.position();
    if (position === null || this.subscribers.size === 0) return null;
    const at = next && next.offset > 0 ? { ...next, offset: next.offset - 1 } : endOf(position);
    return this.markerAt(at, this.subscribers);
  }

  private markerAt(
    at: CommandPosition,
    receivers: Iterable<Subscriber<never>>,
  ): AppliedEvent<State, Command, Result> | null {
    try {
      return { at: shownPosition(at), isSnapshot: true, state: this.source.state() };
    } catch (error) {
      // An exception here would fail a command on this node only.
      for (const receiver of receivers) receiver.error(error);
      return null;
    }
  }
}

/** The highest position that a command of this entry can have. */
function endOf({ term, index }: LogPosition): CommandPosition {
  return { term, index, offset: commandsPerEntry - 1 };
}
