/** `electionTimeoutMs` as one number. Actions: f, l set the timer of a follower, a leader. */
import { describe, expect, it } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import type { ClockAction } from '../../lib/action.js';
import { ConfigError } from '../../lib/config.js';
import { marbles } from '../marbles.js';

const actions: Record<string, ClockAction> = {
  f: { type: 'setElectionTimeout', role: 'follower' },
  l: { type: 'setElectionTimeout', role: 'leader' },
};
const inputs = { m: { type: 'minimumElapsed' }, t: { type: 'timedOut' } } as const;
const object = { minimum: 2000, jitter: 2000 };

describe('a clock', () => {
  const diagrams = [
    ['has a jitter of that number', { electionTimeoutMs: 2000 }, 'f', '2s m 999ms t'],
    ['has a heartbeat in proportion', { electionTimeoutMs: 2000 }, 'l', '375ms t'],
    ['has the default heartbeat at 400', { electionTimeoutMs: 400 }, 'l', '75ms t'],
    ['has a shorter heartbeat below 400', { electionTimeoutMs: 16 }, 'l', '3ms t'],
    ['keeps a given heartbeat', { electionTimeoutMs: 2000, heartbeatMs: 50 }, 'l', '50ms t'],
    ['keeps the default heartbeat with an object', { electionTimeoutMs: object }, 'l', '75ms t'],
  ] as const;
  for (const [title, options, action, expected] of diagrams) {
    it(
      title,
      marbles((m) => {
        const timer = clock({ ...options, random: () => 0.5, scheduler: m.scheduler });
        m.expect(m.hot(action, actions).pipe(timer)).toBeObservable(expected, inputs);
      }),
    );
  }

  it.each([0, -1, NaN, Infinity, 2 ** 30, '2000', true])('refuses %o', (value) => {
    const create = (): unknown => clock({ electionTimeoutMs: value as number });
    expect(create).toThrow(ConfigError);
    expect(create).toThrow(/^electionTimeoutMs: must be milliseconds/);
  });
});
