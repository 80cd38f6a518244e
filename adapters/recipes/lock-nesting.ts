/** Lets work under a lock take that lock again. */
import {
  AsyncSubject,
  concatWith,
  dematerialize,
  filter,
  map,
  materialize,
  NEVER,
  Observable,
  of,
  race,
  shareReplay,
  switchMap,
  tap,
  timer,
} from 'rxjs';
import type { Context } from '../clock/async-context.js';
import { hasAsyncContext, runInContext } from '../clock/async-context.js';
import { upkeepOf } from '../clock/node-time.js';
import { NotApplied } from '../errors.js';
import { lockHolders } from './lock-holders.js';
import type { ReplicaPart } from './slices.js';

export interface LockRequest {
  readonly node: Pick<ReplicaPart<unknown, never, unknown>, 'status$' | 'scheduler'>;
  readonly name: string;
  /** Identifies slice, owner and lock on this node. */
  readonly key: string;
  readonly forMs: number;
  /** It names an owner, and so takes no turns. */
  readonly isShared: boolean;
  /** Holds the lock for an independent caller. */
  readonly held$: Observable<number>;
}

interface RunningWork extends LockRequest {
  /** Emits when the work has ended, or counts as waiting for its nested calls. */
  readonly decided$: AsyncSubject<null>;
}

/** The work that runs now, with the hold that its nested calls share. */
const running = new WeakMap<object, RunningWork>();

/**
 * A context also reaches listeners and shared queues, for which the work does not wait. So a call
 * first waits this long for the work to end. Otherwise both would run under the lock together.
 */
const graceMs = 1000;

function decide(decided$: AsyncSubject<null> | undefined): void {
  decided$?.next(null);
  decided$?.complete();
}

/** Holds the lock together with the work that encloses the caller, or else independently. */
export function holdWithin(context: Context, request: LockRequest): Observable<number> {
  const { node, key, isShared, held$ } = request;
  if (isShared) return held$;
  const outer = context.find((work) => {
    const other = running.get(work);
    return other?.key === key && other.node.status$ === node.status$;
  });
  if (outer === undefined) return hasAsyncContext ? held$ : race(held$, failIfStuck(request));
  const decided$ = running.get(outer)?.decided$;
  const shared$ = race(decided$ ?? of(null), timer(graceMs, node.scheduler)).pipe(
    tap(() => decide(decided$)),
    // The timer keeps the stack small when many calls wait. The outer work may have ended by then.
    switchMap(() => timer(0, node.scheduler)),
    switchMap(() => running.get(outer)?.held$ ?? holdWithin(context, request)),
  );
  return lockHolders(outer, key).inTurn(shared$);
}

/** One attempt. The lock is released when the work and its nested calls are unsubscribed. */
export function workWithin<T>(
  context: Context,
  request: LockRequest,
  start: (token: number) => Observable<T>,
): Observable<T> {
  const held$ = holdWithin(context, request).pipe(
    // As a value, a loss releases the lock before the subscriber asks again.
    materialize(),
    concatWith(NEVER),
    shareReplay({ bufferSize: 1, refCount: true }),
    dematerialize(),
  );
  const run = (token: number): Observable<T> =>
    new Observable((subscriber) => {
      const work = {};
      const { works } = lockHolders(request.node.status$, request.key);
      const decided$ = new AsyncSubject<null>();
      running.set(work, { ...request, held$, decided$ });
      works.add(work);
      subscriber.add(() => {
        running.delete(work);
        works.delete(work);
        decide(decided$);
      });
      const inner = [work, ...context.filter((each) => running.has(each))];
      runInContext(inner, () => start(token).subscribe(subscriber));
    });
  return held$.pipe(switchMap(run));
}

/** Without a context, only time tells that the work which runs now may wait for this caller. */
function failIfStuck({ node, name, key, forMs }: LockRequest): Observable<never> {
  const works = [...lockHolders(node.status$, key).works];
  if (works.length === 0) return NEVER;
  return timer(forMs, upkeepOf(node, forMs)).pipe(
    filter(() => works.some((work) => running.has(work))),
    map(() => {
      throw new NotApplied(
        `the lock ${name} has been held by the same work on this node for ${forMs} ms. This call ` +
          'may be nested in it, which a runtime without an async context cannot tell. Give ' +
          'nested calls the same owner, and independent ones different owners or a longer leaseMs',
      );
    }),
    concatWith(NEVER),
  );
}
