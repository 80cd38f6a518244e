/** Lookups on two threads, as in Node. That of a host without an address fails after 10 s. */
import dns from 'node:dns';
import { once } from 'node:events';
import type { LookupFunction } from 'node:net';
import { map, mergeMap, Subject, timer } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { openSocket } from '../../adapters/network/websocket/connection.js';
import { sharedLookup } from '../../adapters/network/websocket/lookup.js';

let addresses: Record<string, string>;
let lookup: LookupFunction;

beforeEach(() => {
  vi.useFakeTimers();
  addresses = { a: 'first' };
  const request$ = new Subject<Parameters<LookupFunction>>();
  request$
    .pipe(
      mergeMap(([name, , callback]) => {
        const address = addresses[name];
        const answer = (): void => callback(address ? null : new Error('EAI_AGAIN'), address ?? []);
        return timer(address ? 1 : 10_000).pipe(map(answer));
      }, 2),
    )
    .subscribe();
  lookup = sharedLookup((...request) => request$.next(request));
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** Looks the hosts up once a second. Resolves with what the last round has found in its second. */
async function dial(names: readonly string[], rounds = 1): Promise<readonly unknown[]> {
  const found: unknown[] = [];
  for (const name of names) lookup(name, {}, (error, address) => error ?? found.push(address));
  await vi.advanceTimersByTimeAsync(1000);
  return rounds > 1 ? dial(names, rounds - 1) : found;
}

it.each([[['x']], [['x', 'y']], [['x', 'y', 'z']]])(
  'finds a new host beside the dead hosts %j',
  async (dead) => {
    await dial(dead, 45);
    expect(await dial([...dead, 'a'])).toEqual(['first']);
  },
);

it('uses the last address while two hosts that have just died block both threads', async () => {
  await dial(['a']);
  expect(await dial(['x', 'y', 'a'])).toEqual(['first']);
});

it('finds the new address of a host at the first attempt', async () => {
  await dial(['a']);
  addresses = { a: 'second' };
  expect(await dial(['a'])).toEqual(['second']);
});

it('drops the address of a dead host, and finds the host when it returns', async () => {
  await dial(['a']);
  addresses = {};
  expect(await dial(['x', 'a'], 45)).toEqual([]);
  addresses = { a: 'second' };
  expect(await dial(['x', 'a'], 25)).toEqual(['second']);
});

it('sockets share a lookup, and all get its error', async () => {
  vi.useRealTimers();
  const error = new Error('EAI_AGAIN');
  const fail: LookupFunction = (_name, _options, callback) => setImmediate(callback, error, []);
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(fail as typeof dns.lookup);
  const failures = [1, 2].map(() => once(openSocket('dead.invalid:1', [], undefined, {}), 'error'));
  expect(await Promise.all(failures)).toEqual([[error], [error]]);
  expect(spy).toHaveBeenCalledOnce();
});
