/**
 * What the subscribers of a page see. It changes in steps, and has the optimistic updates.
 *
 * The page applies all differences of one revision in one step, and then adds those updates.
 */
import { Observable, Subject } from 'rxjs';
import { Refused } from '../wire/errors.js';
import { copyOf, reuse } from './identity.js';
import type { Overlay } from './overlay.js';

/** Stands for a value that has not arrived, or that is older than those of the other queries. */
export const waiting = Symbol.for('rxraft.waiting');

export interface Shown {
  readonly name: string;
  readonly input: unknown;
  /** From the node: JSON, or a `Refused`. */
  value: unknown;
  readonly emit: () => void;
}

export class Screen {
  /** Those that have a value, and so can have optimistic updates. */
  readonly all = new Set<Shown>();
  /** They emit at the end of the step, if they have changed. */
  readonly dirty = new Set<Shown>();
  /** Emits when a step has all its values. */
  readonly settled$ = new Subject<void>();
  /** Set by the first optimistic update, so that other pages need none of that code. */
  overlay?: Overlay;
  private isInStep = false;
  /** Set while an optimistic update is computed. */
  private postponed: (() => void)[] | null = null;

  constructor(readonly now = (): number => Date.now()) {}

  show(name: string, input: unknown, source$: Observable<unknown>): Observable<unknown> {
    return new Observable((subscriber) => {
      const copies = new WeakMap<object, unknown>();
      let last: unknown = waiting;
      const emit = (): void => {
        if (shown.value instanceof Refused) {
          if (shown.value !== last) subscriber.next((last = shown.value));
          return;
        }
        if (last instanceof Refused) last = waiting;
        const value = reuse(last, this.overlay ? this.overlay.apply(shown) : shown.value);
        if (!Object.is(value, last)) subscriber.next(copyOf((last = value), copies));
      };
      const shown: Shown = { name, input, value: waiting, emit };
      subscriber.add(() => this.all.delete(shown));
      return source$.subscribe({
        next: (value) => {
          if (value === waiting) return;
          shown.value = value;
          if (value instanceof Refused) this.all.delete(shown);
          else this.all.add(shown);
          this.dirty.add(shown);
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      });
    });
  }

  /** `work` ends with a command. The subscriptions that it makes come after that command. */
  predict(work: () => void): void {
    if (this.postponed !== null) return work();
    const postponed: (() => void)[] = (this.postponed = []);
    try {
      work();
    } finally {
      this.postponed = null;
      for (const subscribe of postponed) subscribe();
    }
  }

  afterPrediction(subscribe: () => void): void {
    if (this.postponed === null) subscribe();
    else this.postponed.push(subscribe);
  }

  step(work: () => void): void {
    if (this.isInStep) return work();
    this.isInStep = true;
    try {
      work();
      this.settled$.next();
      for (const shown of this.dirty) if (this.dirty.delete(shown)) shown.emit();
    } finally {
      this.isInStep = false;
    }
  }
}
