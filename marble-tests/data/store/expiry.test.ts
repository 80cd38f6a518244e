/** Deadlines and leases under faults. */
import { asyncScheduler, catchError, map, NEVER, of, throwError, timer } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { observablePromise } from '../../../adapters/clock/virtual-time.js';
import { LeaseEnded, NotApplied } from '../../../adapters/errors.js';
import { holdLease } from '../../../adapters/data/key-value/lease.js';
import { KeyValueCluster } from '../../../adapters/tools/testing/key-value-cluster.js';
import { marbles } from '../../marbles.js';
import { ClockedCluster } from '../key-value/clocked-cluster.js';
import { pass, settle } from '../../stepped-time.js';

describe('a key expires', () => {
  it('on time although the leader changes each second', async () => {
    const cluster = new ClockedCluster();
    await settle(cluster.node('a').put('k', 'v', { ttlMs: 4900 }));
    const counts: number[] = [];
    for (let round = 0; round < 5; round += 1) {
      await cluster.restart(cluster.node('a').requests.tracker.current.leaderId ?? '');
      await pass(1000);
      counts.push(await settle(cluster.node('a').count()));
    }
    expect(counts).toEqual([1, 1, 1, 1, 0]);
  });

  it.each([
    [3000, 7000],
    [-3000, 13_000],
  ])('by the clock of the next leader: %i ms ahead, after %i ms', async (aheadMs, afterMs) => {
    const { node, cut$ } = new ClockedCluster({
      now: (id) => Date.now() + (id === 'a' ? 0 : aheadMs),
    });
    await settle(node('a').put('k', 'v', { ttlMs: 10_000 }));
    cut$.next(['a']);
    await pass(afterMs - 200);
    expect(await settle(node('b').get('k'))).toBe('v');
    await pass(400);
    expect(await settle(node('b').get('k'))).toBeUndefined();
  });

  it('in a diagram that does not say how long it lasts', () => {
    const types: string[] = [];
    marbles(() => {
      const store = new KeyValueCluster().node('a');
      store.put$('k', 'v', { ttlMs: 200_000 }).subscribe();
      store.watch$({ key: 'k' }, { from: 1 }).subscribe(({ type }) => types.push(type));
    })();
    expect(types.filter((type) => type === 'changes')).toHaveLength(2);
  });
});

describe('lease$', () => {
  const refused$ = throwError(() => new NotApplied('no leader'));
  it.each([
    ['no renewal is answered', 0, NEVER, 'l 899ms (e|)'],
    ['the store has ended it', 0, throwError(() => new LeaseEnded('')), 'l 299ms (e|)'],
    ['a late grant is not renewed', 500, NEVER, '1400ms (e|)'],
    ['renewals of a late grant are refused', 500, refused$, '1400ms (e|)'],
    ['each answer takes longer than it lives', 1000, timer(1000), '1900ms (e|)'],
  ])('errors if %s', (_, grantMs, renewal$, expected) =>
    marbles((m) => {
      const lease$ = holdLease(
        900,
        ({ type }) => observablePromise(type === 'renew' ? renewal$ : timer(grantMs)),
        asyncScheduler,
      );
      const seen$ = lease$.pipe(
        map(() => 'l'),
        catchError((error: unknown) => of(error instanceof LeaseEnded ? 'e' : error)),
      );
      m.expect(seen$, '^ 5s !').toBeObservable(expected);
    })(),
  );

  it('holds its keys through a failover, until it is unsubscribed', async () => {
    const { node, cut$ } = new ClockedCluster();
    const { lease$, put, count } = node('c');
    const holding = lease$({ ttlMs: 3000 }).subscribe((lease) => void put('k', 'v', { lease }));
    await pass(1900);
    cut$.next(['a']);
    await pass(8000);
    expect(await settle(count())).toBe(1);
    holding.unsubscribe();
    await pass(100);
    expect(await settle(count())).toBe(0);
  });
});
