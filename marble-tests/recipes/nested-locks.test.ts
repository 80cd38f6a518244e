/** Work under a lock that asks for the same lock. */
import type { ObservableInput } from 'rxjs';
import {
  first,
  lastValueFrom,
  merge,
  mergeMap,
  NEVER,
  of,
  repeat,
  Subject,
  timer,
  toArray,
} from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { LockLease, LockOptions } from '../../adapters/recipes/index.js';
import * as recipes from '../../adapters/recipes/index.js';
import { ReplicaCluster } from '../../adapters/testing/replica-cluster.js';
import { pass, settle } from '../stepped-time.js';

const sleep = (ms: number): Promise<unknown> => lastValueFrom(timer(ms));
const tokenOf = ({ token }: LockLease) => of(token);

function start({ locks, whileLocked } = recipes, hasRealTimers = false) {
  if (!hasRealTimers) vi.useFakeTimers();
  const cluster = new ReplicaCluster({ ...locks, ...(hasRealTimers && { ids: ['a'] }) });
  onTestFinished(async () => {
    await (hasRealTimers ? cluster.stop() : settle(cluster.stop()));
    vi.useRealTimers();
  });
  const node = cluster.node('a');
  const locked = <T>(work: (lease: LockLease) => ObservableInput<T>, options?: LockOptions) =>
    lastValueFrom(
      whileLocked(node, 'l', work, { leaseMs: hasRealTimers ? 600_000 : 1500, ...options }),
    );
  return { cluster, node, locked };
}

describe('a nested call', () => {
  it('shares the token at any depth, while an independent one waits', async () => {
    const { node, locked } = start();
    const descend = (depth: number): Promise<number[]> =>
      locked(async ({ token }) => {
        await sleep(500);
        return [token, ...(depth > 0 ? await descend(depth - 1) : [])];
      });
    const nested = descend(3);
    await pass(700);
    const [tokens, other] = await settle(Promise.all([nested, locked(tokenOf)]));
    expect(tokens).toEqual(Array(4).fill(tokens[0]));
    expect(other).toBeGreaterThan(Math.max(...tokens));
    await pass(100);
    expect(node.state).toEqual({});
  });

  it('may be a `lock`, within the work under another lock', async () => {
    const { node, locked } = start();
    const inner$ = recipes.whileLocked(node, 'other', () => recipes.lock(node, 'l').pipe(first()));
    const isSame = locked(async ({ token }) => token === (await lastValueFrom(inner$)));
    expect(await settle(isSame)).toBe(true);
  });

  it('takes turns with the other calls of the same work', async () => {
    const { locked } = start();
    let balance = 0;
    const payIn = async (): Promise<void> => {
      const read = balance;
      await sleep(10);
      balance = read + 1;
    };
    await settle(locked(() => Promise.all([1, 2, 3].map(() => locked(payIn)))));
    expect(balance).toBe(3);
  });

  it('keeps the lock if it outlasts the work', async () => {
    const { cluster, locked } = start();
    const order: string[] = [];
    const inner = () => sleep(2000).then(() => order.push('inner'));
    await settle(locked(() => Promise.race([locked(inner), sleep(1050)])));
    const other = () => of(order.push('other'));
    const remote = lastValueFrom(recipes.whileLocked(cluster.node('b'), 'l', other));
    await settle(Promise.all([locked(other), remote]));
    expect(order).toEqual(['inner', 'other', 'other']);
  });

  it('is independent once the work has ended', async () => {
    const { locked } = start();
    const { token, late } = await settle(
      locked((lease) => of({ ...lease, late: sleep(100).then(() => locked(tokenOf)) })),
    );
    expect(await settle(late)).toBeGreaterThan(token);
  });

  it('is cancelled with the lock, and runs again under the next token', async () => {
    const { cluster, locked } = start();
    const leases: LockLease[] = [];
    const inner = (lease: LockLease) => (leases.push(lease) === 1 ? NEVER : tokenOf(lease));
    const token = locked(() => locked(inner));
    for (const cut of [[], ['a'], []]) {
      cluster.cut$.next(cut);
      await pass(3000);
    }
    expect(leases[0]?.signal.aborted).toBe(true);
    expect(await settle(token)).toBeGreaterThan(leases[0]?.token ?? Infinity);
  });

  it('may follow a change of the state', async () => {
    const { node, locked } = start();
    const isSame = locked(({ token }) =>
      node.select('l').pipe(
        first((held) => held?.renewed !== token),
        mergeMap(async () => token === (await locked(tokenOf))),
      ),
    );
    expect(await settle(isSame)).toBe(true);
  });
});

describe('a call is not nested if it follows', () => {
  it('a value or the end of the work', async () => {
    const { node, locked } = start();
    const work = (lease: LockLease) =>
      merge(
        tokenOf(lease),
        sleep(50).then(() => lease.token),
      );
    const tokens$ = recipes.whileLocked(node, 'l', work).pipe(
      repeat(2),
      mergeMap((token) => merge(of(token), locked(tokenOf))),
      toArray(),
    );
    expect(new Set(await settle(lastValueFrom(tokens$))).size).toBe(6);
  });

  it('an event of work that ends without waiting for it', async () => {
    const { locked } = start();
    const event$ = new Subject<void>();
    let balance = 0;
    const payIn = () =>
      locked(async () => {
        const read = balance;
        event$.next();
        await sleep(900);
        balance = read + 1;
      });
    await settle(Promise.all([lastValueFrom(event$.pipe(first(), mergeMap(payIn))), payIn()]));
    expect(balance).toBe(2);
  });

  // Only real timers pass on a context.
  it('a change of the state that the work has caused', async () => {
    const { node, locked } = start(recipes, true);
    const others = [node.state$, node.select('x'), node.status$].map((source$) =>
      lastValueFrom(
        merge(source$).pipe(
          first(() => 'x' in node.state),
          mergeMap(() => locked(tokenOf)),
        ),
      ),
    );
    const own = locked(async ({ token }) => {
      for (const name of 'xyz') await node.dispatch({ type: 'acquire', name, owner: '', forMs: 1 });
      await sleep(20);
      return token;
    });
    expect(new Set(await Promise.all([own, ...others])).size).toBe(4);
  });
});

describe('without an async context', async () => {
  vi.resetModules();
  const builtins = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined);
  const inBrowser = await import('../../adapters/recipes/index.js');
  builtins.mockRestore();
  // Later test files share the loaded modules.
  vi.resetModules();

  it('a call before the first await is nested', async () => {
    const { locked } = start(inBrowser);
    expect(await settle(locked(() => locked(() => of('done'))))).toBe('done');
  });

  it('a later one fails with the reason, which frees the lock', async () => {
    const { locked } = start(inBrowser);
    const nested = locked(() => sleep(1).then(() => locked(tokenOf)));
    await expect(settle(nested)).rejects.toThrow(/the lock l .* nested.* same owner/);
    expect(await settle(locked(() => of('free')))).toBe('free');
  });

  it('independent calls take turns, however long their queue is', async () => {
    const { locked } = start(inBrowser);
    const work = ({ token }: LockLease) => sleep(1000).then(() => token);
    const calls = [1, 2, 3, 4, 5, 6].map((n) => sleep(n * 150).then(() => locked(work)));
    expect(new Set(await settle(Promise.all(calls))).size).toBe(6);
  });

  it('a call with its own owner waits for long work', async () => {
    const { locked } = start(inBrowser);
    const patient = sleep(1000).then(() => locked(() => of('done'), { owner: 'other' }));
    expect(await settle(Promise.all([locked(() => sleep(3000)), patient]))).toEqual([0, 'done']);
  });
});
