/** When a node stops reading from a client that sends large writes, and when it goes on. */
import { VirtualTimeScheduler } from 'rxjs';
import { expect, it } from 'vitest';
import { Backpressure } from '../../adapters/rpc/backpressure.js';

const MiB = 1 << 20;

/** The name of a socket begins with the letter of its client. Negative bytes release a write. */
type Step = readonly [ms: number, socket: string, bytes: number, outcome?: 'refused'];

/** Returns the pauses and resumes, with their times. */
function run(steps: readonly Step[], endMs?: number): string {
  const scheduler = new VirtualTimeScheduler();
  const backpressure = new Backpressure(scheduler);
  const events: string[] = [];
  const socketOf = (name: string) => ({
    pause: () => events.push(`${scheduler.now()} pause ${name}`),
    resume: () => events.push(`${scheduler.now()} resume ${name}`),
  });
  const sockets = new Map(steps.map(([, name]) => [name, socketOf(name)]));
  for (const [ms, name, bytes, outcome] of steps) {
    const [client, socket] = [name.charAt(0), sockets.get(name) ?? socketOf(name)];
    scheduler.schedule(() => {
      if (bytes > 0) backpressure.add(client, bytes, socket);
      else backpressure.release(client, -bytes, outcome !== 'refused');
    }, ms);
  }
  if (endMs !== undefined) scheduler.schedule(() => backpressure.end(), endMs);
  scheduler.flush();
  return events.join(', ');
}

it('pauses the socket that reaches the limit, once, until there is room', () => {
  const events = run([
    [0, 'a1', MiB],
    [1, 'a2', MiB],
    [2, 'a2', MiB],
    [10, 'a1', -MiB],
    [20, 'a2', -MiB],
  ]);
  expect(events).toBe('1 pause a2, 20 resume a2');
});

it('resumes sockets oldest first, even if a resumed socket sends nothing', () => {
  const events = run([
    [0, 'a1', MiB],
    [0, 'a2', MiB],
    [0, 'a3', MiB],
    [10, 'a1', -MiB],
    [10, 'a2', -MiB],
  ]);
  expect(events).toBe('0 pause a2, 0 pause a3, 10 resume a2, 11 resume a3');
});

it('does not pause a client with few pending bytes because of another one', () => {
  const events = run([
    [0, 'b1', MiB],
    [0, 'b1', -MiB],
    [0, 'a1', 2 * MiB],
    [1, 'b1', 100_000],
    [10, 'a1', -2 * MiB],
  ]);
  expect(events).toBe('0 pause a1, 10 resume a1');
});

it('pauses for 500 ms at most, and not again until a write is applied', () => {
  const events = run([
    [1000, 'a1', 2 * MiB],
    [1600, 'a1', MiB],
    [1650, 'a1', -MiB, 'refused'],
    [1660, 'a1', MiB],
    [1700, 'a1', -MiB],
    [1800, 'a1', MiB],
  ]);
  expect(events).toBe('1000 pause a1, 1500 resume a1, 1800 pause a1, 2300 resume a1');
});

it('resumes the sockets of an idle client one by one, while a busy client stays paused', () => {
  const events = run([
    [0, 'a1', 2 * MiB],
    [1, 'b1', MiB],
    [1, 'b2', MiB],
    [10, 'b1', -2 * MiB],
  ]);
  expect(events).toBe(
    '0 pause a1, 1 pause b1, 1 pause b2, 10 resume b1, 11 resume b2, 500 resume a1',
  );
});

it('pauses in proportion to the bytes, so that larger writes do not starve a connection', () => {
  const events = run([
    [0, 'a1', 2 * MiB],
    [1, 'a2', 10_000],
    [10, 'a2', 10_000],
    [10, 'a2', 30_000],
  ]);
  expect(events).toBe(
    '0 pause a1, 1 pause a2, 6 resume a2, 10 pause a2, 30 resume a2, 500 resume a1',
  );
});

it('limits the rate of all paused sockets together', () => {
  const events = run([
    [0, 'a1', 2 * MiB],
    [0, 'a2', 100_000],
    [0, 'a3', 100_000],
    [0, 'a4', 100_000],
  ]);
  expect(events).toContain('50 resume a2, 75 resume a3, 100 resume a4, 500 resume a1');
});

it('has no timer after its end', () => {
  expect(run([[0, 'a1', 2 * MiB]], 10)).toBe('0 pause a1');
});

it('gives the extra read to the socket with the smallest write, not to the oldest one', () => {
  const events = run([
    [0, 'a1', 2 * MiB],
    [0, 'a2', 100_000],
    [0, 'a3', 100_000],
    [49, 'a4', 6000],
  ]);
  expect(events).toContain('52 resume a4');
});
