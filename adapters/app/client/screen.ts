/** What the subscribers of a page see. It changes in steps, and has the optimistic updates. */
import { Observable, Subject } from 'rxjs';
import { copyOf, reuse } from './identity.js';
import type { Overlay } from './overlay.js';

/** Stands for a value that has not arrived, or that is older than those of the other queries. */
export const waiting = Symbol();

export interface Shown {
  readonly name: string;
  readonly input: unknown;
  /** From the node. */
  value: unknown;
  readonly emit: () => void;
}

export class Screen {
  readonly all = new Set<Shown>();
  /** They emit at the end of the step, if they have changed. */
  readonly dirty = new Set<Shown>();
  /** Emits when a step has all its values. */
  readonly settled$ = new Subject<void>();
  /** Set by the first optimistic update, so that other pages need none of that code. */
  overlay?: Overlay;
  private isInStep = false;

  show(name: string, input: unknown, source$: Observable<unknown>): Observable<unknown> {
    return new Observable((subscriber) => {
      const copies = new WeakMap<object, unknown>();
      let last: unknown = waiting;
      const emit = (): void => {
        const value = reuse(last, this.overlay ? this.overlay.apply(shown) : shown.value);
        if (value !== last) subscriber.next(copyOf((last = value), copies));
      };
      const shown: Shown = { name, input, value: waiting, emit };
      subscriber.add(() => this.all.delete(shown));
      return source$.subscribe({
        next: (value) => {
          if (value === waiting) return;
          shown.value = value;
          this.all.add(shown);
          this.dirty.add(shown);
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      });
    });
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
