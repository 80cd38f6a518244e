/**
 * The subscriptions of one replica to one lock. Those that name the same owner share it, and the
 * last one releases it. Those without an owner take turns.
 */
import { BehaviorSubject, filter, from, Observable, Subscription, take } from 'rxjs';
import { hasStackRoom } from '../../../lib/internal.js';
import { shared } from '../../shared.js';
import type { LockResult } from './locks.js';

/** The subscriptions of one replica that want the same lock under the same owner. */
class LockHolders {
  private count = 0;
  private pending = 0;
  /** In the order of their arrival. The first one has the turn. */
  private readonly queue = new Set<() => void>();
  private lastStarted: (() => void) | null = null;
  private nestedStarts = 0;
  private readonly releasing$ = new BehaviorSubject(0);
  private unreleased: {
    readonly token: number;
    readonly send: () => Promise<LockResult>;
  } | null = null;

  /** Emits when no release is under way: it would release a lock that is acquired meanwhile. */
  readonly released$ = this.releasing$.pipe(
    filter((count) => count === 0),
    take(1),
  );

  /** Calls `onIdle` when there is no subscription and no pending request. */
  constructor(private readonly onIdle: () => void) {}

  add(): void {
    this.count += 1;
  }

  remove(): void {
    this.count -= 1;
    this.settle();
  }

  /** Subscribes to `held$` when all earlier subscribers have unsubscribed. Never completes. */
  inTurn(held$: Observable<number>): Observable<number> {
    return new Observable((subscriber) => {
      const holding = new Subscription();
      const start = (): void =>
        holding.add(
          held$.subscribe({
            next: (token) => subscriber.next(token),
            error: (error: unknown) => subscriber.error(error),
          }),
        );
      if (this.queue.add(start).size === 1) this.startFirst();
      return () => {
        // Release first, so that the next subscriber gets a new token.
        holding.unsubscribe();
        const [first] = this.queue;
        this.queue.delete(start);
        this.settle();
        if (first === start) this.startFirst();
      };
    });
  }

  /** Counts a request as pending. Calls `onEnd` with its result, or with null when it fails. */
  track(request: Promise<LockResult>, onEnd: (granted: LockResult) => void): Promise<LockResult> {
    this.pending += 1;
    const end = (granted: LockResult): void => {
      this.pending -= 1;
      onEnd(granted);
      this.settle();
    };
    from(request).subscribe({ next: end, error: () => end(null) });
    return request;
  }

  /** Releases the lock with `send` as soon as no subscription is left. */
  release(token: number, send: () => Promise<LockResult>): void {
    if (this.unreleased === null || this.unreleased.token < token)
      this.unreleased = { token, send };
    this.settle();
  }

  /**
   * On a failed node, each subscriber errors at its start, and its teardown calls this again. If
   * the stack is nearly full, the loop of the enclosing call starts the remaining ones.
   */
  private startFirst(): void {
    if (this.nestedStarts > 0 && !hasStackRoom()) return;
    this.nestedStarts += 1;
    try {
      for (const start of this.queue) {
        if (start === this.lastStarted) return;
        this.lastStarted = start;
        start();
        if (this.queue.has(start)) return;
      }
    } finally {
      this.nestedStarts -= 1;
    }
  }

  private settle(): void {
    if (this.count > 0) return;
    if (this.unreleased !== null) {
      const { send } = this.unreleased;
      this.unreleased = null;
      const { releasing$ } = this;
      releasing$.next(releasing$.value + 1);
      void this.track(send(), () => releasing$.next(releasing$.value - 1));
    }
    if (this.pending === 0 && this.queue.size === 0) this.onIdle();
  }
}

/** Keyed by `status$`, which all slices of one replica share, and then by owner and lock. */
const allHolders = /* @__PURE__ */ shared(
  'lockHolders',
  new WeakMap<object, Map<string, LockHolders>>(),
);

export function lockHolders(replica: object, key: string): LockHolders {
  const ofReplica = allHolders.get(replica) ?? new Map<string, LockHolders>();
  allHolders.set(replica, ofReplica);
  const holders = ofReplica.get(key) ?? new LockHolders(() => ofReplica.delete(key));
  ofReplica.set(key, holders);
  return holders;
}
