/**
 * Limits the pending commands of a reducer that copies its state. A node applies them without a
 * pause, so many at once would delay its heartbeats and cause an election.
 */
import type { ObservableInput, SchedulerLike, Subscriber } from 'rxjs';
import { defer, finalize, Observable, switchMap, throwError, timeout } from 'rxjs';
import { NotApplied } from '../../errors.js';

/** For all pending commands together. One command may copy more. */
const maxCopiedNames = 10_000;
/** A command that waits longer for its turn fails with NotApplied. */
const maxWaitMs = 10_000;

export class CopyQueue {
  /** How many names the state has. */
  names = 0;
  private pending = 0;
  private readonly waiting = new Set<Subscriber<void>>();

  constructor(private readonly scheduler: SchedulerLike) {}

  /** Calls `dispatch` in its turn. Errors with a NotApplied if that takes too long. */
  run<T>(dispatch: () => ObservableInput<T>): Observable<T> {
    const turn$ = new Observable<void>((subscriber) => {
      this.waiting.add(subscriber);
      this.admit();
      return () => this.waiting.delete(subscriber);
    });
    const refusal$ = throwError(
      () =>
        new NotApplied(
          `the lease waited ${maxWaitMs} ms for earlier ones: check that the cluster has a ` +
            'leader, or use fewer keys or a greater share',
        ),
    );
    const release = (): void => {
      this.pending -= 1;
      this.admit();
    };
    return turn$.pipe(
      timeout({ first: maxWaitMs, scheduler: this.scheduler, with: () => refusal$ }),
      switchMap(() => defer(dispatch).pipe(finalize(release))),
    );
  }

  private admit(): void {
    for (const subscriber of this.waiting) {
      // Each pending command may add a name.
      if (this.pending * (this.names + this.pending) >= maxCopiedNames) return;
      this.waiting.delete(subscriber);
      this.pending += 1;
      subscriber.next();
      subscriber.complete();
    }
  }
}
