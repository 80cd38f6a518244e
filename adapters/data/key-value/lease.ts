/** A lease as an Observable: subscribing holds it. */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  defer,
  distinctUntilChanged,
  expand,
  finalize,
  map,
  retry,
  startWith,
  switchMap,
  throwError,
  timeout,
  timer,
} from 'rxjs';
import { LeaseEnded } from '../../errors.js';
import { randomInteger } from '../../node/replica/internal.js';
import type { Operation } from '../store/internal.js';
import type { Lease } from './typed-transactions.js';

const retryMs = 100;

export function holdLease(
  ttlMs: number,
  run: (operation: Operation) => Promise<unknown>,
  scheduler: SchedulerLike,
): Observable<Lease> {
  const lease = randomInteger() + 1;
  const at$ = (due: number): Observable<0> => timer(Math.max(0, due - scheduler.now()), scheduler);
  // Counted from the sending, the lease ends here before it ends in the store.
  const sentAt$ = (operation: Operation): Observable<number> =>
    defer(() => {
      const sentAt = scheduler.now();
      return defer(() => run(operation)).pipe(map(() => sentAt));
    });
  const renewed$ = sentAt$({ type: 'renew', lease }).pipe(
    retry({
      delay: (error: unknown) =>
        error instanceof LeaseEnded ? throwError(() => error) : timer(retryMs, scheduler),
    }),
  );
  const expire = (): never => {
    throw new LeaseEnded(
      `no renewal of the lease was confirmed within ${ttlMs} ms: take a new one`,
    );
  };
  const inTime = timeout<number, never>({ first: ttlMs, with: expire, scheduler });
  // A grant that has waited for an election is nearly over by this count, so renew it first.
  const granted$ = sentAt$({ type: 'grant', lease, ttlMs }).pipe(
    switchMap((sentAt) =>
      scheduler.now() - sentAt > ttlMs / 3 ? renewed$.pipe(inTime) : [sentAt],
    ),
  );
  return granted$.pipe(
    expand((sentAt) => at$(sentAt + ttlMs / 3).pipe(switchMap(() => renewed$))),
    switchMap((sentAt) => at$(sentAt + ttlMs).pipe(map(expire), startWith(lease))),
    distinctUntilChanged(),
    map((id) => ({ id })),
    // If this fails, the lease expires.
    finalize(() => void run({ type: 'revoke', lease }).catch(() => undefined)),
  );
}
