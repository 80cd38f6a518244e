/** The order, the limits and the timeouts of requests that wait for room, in virtual time. */
import { VirtualTimeScheduler } from 'rxjs';
import { expect, it } from 'vitest';
import type { Failure } from '../../../adapters/node/rpc/protocol.js';
import type { QueuedRequest } from '../../../adapters/node/rpc/request-queue.js';
import { maxWaiting, RequestQueue } from '../../../adapters/node/rpc/request-queue.js';

const overload: Failure = { type: 'refused', reason: 'overloaded', text: 'the node is full' };

interface Asked extends Partial<Pick<QueuedRequest, 'kind' | 'bytes'>> {
  readonly refusals?: number;
  readonly takesMs?: number;
}

/** Adds the requests a, b, c … at time 0. `b10`: b starts at 10 ms. `!b10`: it fails. */
function run(requests: readonly Asked[]): { events: string; failures: string[] } {
  const scheduler = new VirtualTimeScheduler();
  const queue = new RequestQueue({ maxPending: 2, maxPendingBytes: 10, timeoutMs: 100, scheduler });
  const events: string[] = [];
  const failures: string[] = [];
  requests.forEach(({ kind = 'write', bytes = 1, refusals = 0, takesMs = 10 }, at) => {
    const event = (): string => `${'abcde'.charAt(at)}${scheduler.now()}`;
    let attempts = 0;
    queue.add({
      kind,
      bytes,
      since: 0,
      start: (onEnd) => {
        events.push(event());
        scheduler.schedule(() => onEnd(++attempts <= refusals ? overload : null), takesMs);
      },
      refuse: ({ text }) => {
        events.push(`!${event()}`);
        failures.push(text);
      },
    });
  });
  scheduler.flush();
  return { events: events.join(' '), failures };
}

it.each<[string, Asked[], string]>([
  ['requests wait by count', [{}, {}, {}, {}, {}], 'a0 b0 c10 d10 e20'],
  ['a small request stays behind a large one', [{}, { bytes: 50 }, {}], 'a0 b10 c20'],
  ['a renewal goes first', [{}, {}, {}, { kind: 'renewal' }], 'a0 b0 d0 c10'],
  [
    'a refused renewal goes first',
    [{}, {}, {}, { kind: 'renewal', refusals: 1 }],
    'a0 b0 d0 d30 c40',
  ],
  ['refused writes return in order', [{ refusals: 1 }, { refusals: 1 }, {}], 'a0 b0 a30 b40 c50'],
  ['an overtaken write fails', [{ refusals: 1 }, { takesMs: 35 }, {}], 'a0 b0 !a50 c50'],
  ['an overtaken read is repeated', [{ kind: 'read', refusals: 1 }, {}], 'a0 b0 a30'],
  ['a request waits until its timeout', [{ bytes: 10, takesMs: 500 }, {}], 'a0 !b100'],
  ['none starts just before its timeout', [{ bytes: 10, takesMs: 95 }, {}], 'a0 !b95'],
])('%s', (_, requests, events) => {
  expect(run(requests).events).toBe(events);
});

it('reports the limit of a node that stays overloaded', () => {
  expect(run([{ refusals: Infinity }]).failures).toEqual([overload.text]);
});

it.each([
  [maxWaiting.requests, 10, '131072 requests wait'],
  [256, 1 << 20, '268435456 bytes of requests wait'],
])('%i requests of %i bytes may wait', (count, bytes, limit) => {
  const { failures } = run(Array.from({ length: count + 2 }, () => ({ bytes })));
  expect(failures.filter((text) => text.includes(limit))).toHaveLength(1);
});
