/** Calls that begin while their own node holds the lock. */
import type { ObservableInput } from 'rxjs';
import {
  first,
  firstValueFrom,
  lastValueFrom,
  mergeMap,
  of,
  Subject,
  switchMap,
  timer,
} from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { LockLease, LockOptions } from '../../../adapters/node/recipes/index.js';
import { lock, locks, whileLocked } from '../../../adapters/node/recipes/index.js';
import { ReplicaCluster } from '../../../adapters/tools/testing/replica-cluster.js';
import { fakeTime } from '../../stepped-time.js';

const { pass, settle } = fakeTime(1000);
const minute = 60_000;
const leaseMs = minute;
const sleep = (ms: number): Promise<unknown> => lastValueFrom(timer(ms));
const tokenOf = ({ token }: LockLease) => of(token);

function start(ids = ['a']) {
  vi.useFakeTimers();
  const onWarning = vi.fn();
  const cluster = new ReplicaCluster({ ...locks, ids, onWarning });
  onTestFinished(async () => {
    await settle(cluster.stop());
    vi.useRealTimers();
  });
  const node = cluster.node('a');
  const locked = <T>(work: (lease: LockLease) => ObservableInput<T>, options?: LockOptions) =>
    lastValueFrom(whileLocked(node, 'l', work, { leaseMs, ...options }));
  return { cluster, node, locked, onWarning };
}

it('a call that the work triggers runs after the work', async () => {
  const { locked, onWarning } = start();
  const event$ = new Subject<void>();
  let balance = 0;
  const payIn = () =>
    locked(async () => {
      const read = balance;
      event$.next();
      await sleep(9000);
      balance = read + 1;
    });
  await settle(Promise.all([lastValueFrom(event$.pipe(first(), mergeMap(payIn))), payIn()]));
  expect(balance).toBe(2);
  expect(onWarning).not.toHaveBeenCalled();
});

it('a nested call with the same owner shares the token', async () => {
  const { locked } = start();
  const job = { owner: 'job' };
  const isSame = locked(async ({ token }) => token === (await locked(tokenOf, job)), job);
  expect(await settle(isSame)).toBe(true);
});

it('nested calls without an owner warn once', async () => {
  const { node, locked, onWarning } = start();
  const work = () => Promise.all([locked(tokenOf), firstValueFrom(lock(node, 'l'))]);
  locked(work).catch(() => 'the node stops');
  await pass(12_000);
  expect(onWarning.mock.calls).toEqual([[expect.stringMatching(/lock l .* 10 s .*`owner`/)]]);
});

it('a queue that moves has no limit', async () => {
  const { locked } = start();
  const work = ({ token }: LockLease) => sleep(4 * minute).then(() => token);
  const calls = [work, work, work, tokenOf].map((each, at) =>
    sleep(at * 2000).then(() => locked(each)),
  );
  expect(new Set(await settle(Promise.all(calls))).size).toBe(4);
});

it('a standby that began before the work, has an owner, or is remote waits in silence', async () => {
  const { cluster, locked, onWarning } = start(['a', 'b']);
  const early = [locked(() => sleep(10.5 * minute)), locked(tokenOf)];
  await pass(5000);
  const remote = lastValueFrom(whileLocked(cluster.node('b'), 'l', tokenOf, { leaseMs }));
  await settle(Promise.all([...early, locked(tokenOf, { owner: 'standby' }), remote]));
  expect(onWarning).not.toHaveBeenCalled();
});

it.each(['lock', 'owner', 'work'])('a standby behind a slow `%s` only warns', async (kind) => {
  const { node, locked, onWarning } = start();
  const work = () => timer(10.5 * minute);
  if (kind === 'owner') void locked(work, { owner: 'active' });
  else if (kind === 'work') void locked(work);
  else lock(node, 'l', { leaseMs }).pipe(switchMap(work), first()).subscribe();
  await pass(5000);
  expect(await settle(locked(() => of('done')))).toBe('done');
  expect(onWarning).toHaveBeenCalledOnce();
});
