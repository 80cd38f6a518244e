/** Keys with a time to live or a lease. All simulated processes have the same clock. */
import type { Observable } from 'rxjs';
import { defer, EMPTY, endWith, finalize, merge, switchMap, takeUntil, tap, timer } from 'rxjs';
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Hold, Store } from '../../data/key-value/bank.js';
import { repeated } from '../../data/key-value/bank.js';

const prefix = 'expiring/';

export class ExpiringKeys {
  /** False: clients only read. */
  isOpen = true;

  /** `deadlines`: until when each acknowledged key must exist. */
  constructor(
    private readonly random: Random,
    private readonly hold: Hold,
    private readonly deadlines = new Map<string, number>(),
  ) {}

  /** For a backup that begins now. A lease can still be revoked before it is taken. */
  branch(): ExpiringKeys {
    const kept = [...this.deadlines].filter(([key]) => key.startsWith(`${prefix}ttl`));
    return new ExpiringKeys(this.random, this.hold, new Map(kept));
  }

  use(store: Store): Observable<never> {
    return merge(
      repeated(
        defer(() => (this.isOpen ? this.put(store) : EMPTY)),
        1000,
      ),
      repeated(
        defer(() => (this.isOpen ? this.lease(store) : EMPTY)),
        200,
      ),
      repeated(
        defer(() => this.count(store)),
        500,
      ),
    );
  }

  /** Checks that no key is gone early. */
  async count(store: Store): Promise<number> {
    const { deadlines } = this;
    const expected = [...deadlines.keys()];
    const { entries } = await store.list({ prefix });
    for (const key of expected) {
      const deadline = deadlines.get(key);
      if (deadline === undefined) continue;
      const entry = entries.find((each) => each.key === key);
      const leftMs = deadline - Date.now();
      this.hold(entry !== undefined || leftMs <= 0, `${key} is gone ${leftMs} ms early`);
      if (entry === undefined) deadlines.delete(key);
      else deadlines.set(key, Math.max(deadline, entry.expiresAt ?? Infinity));
    }
    return entries.length;
  }

  private async put(store: Store): Promise<void> {
    const key = `${prefix}ttl/${crypto.randomUUID()}`;
    const ttlMs = this.random.between(100, 4000);
    const deadline = Date.now() + ttlMs;
    await store.put(key, '', { ttlMs });
    this.deadlines.set(key, deadline);
  }

  /** Holds a lease for some time. A process that is killed meanwhile abandons it. */
  private lease(store: Store): Observable<unknown> {
    const key = `${prefix}lease/${crypto.randomUUID()}`;
    const ttlMs = this.random.between(1000, 3000);
    const deadline = Date.now() + ttlMs;
    const exists$ = store
      .get$(key)
      .pipe(tap((value) => this.hold(value === '', `${key} is gone while its lease is held`)));
    const use$ = (lease: { readonly id: number }): Observable<never> =>
      store.put$(key, '', { lease }).pipe(
        tap(() => this.deadlines.set(key, deadline)),
        switchMap(() => repeated(exists$, 1000)),
        finalize(() => this.deadlines.delete(key)),
      );
    return store.lease$({ ttlMs }).pipe(
      // A node that stops releases the lease, and completes its stream.
      endWith(null),
      switchMap((lease) => (lease === null ? EMPTY : use$(lease))),
      takeUntil(timer(4000)),
    );
  }
}
