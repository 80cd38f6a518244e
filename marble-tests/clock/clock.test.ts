/**
 * Election timeouts (§5.2) as diagrams, with a minimum of 4, a jitter of 4 and a heartbeat of 2
 * frames. Each diagram lists its random numbers.
 *
 * Actions: f, c, l set the timer of a follower, a candidate, a leader.
 * Inputs: m minimumElapsed, t timedOut.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import { concat, NEVER, of, Subject, VirtualTimeScheduler } from 'rxjs';
import type { Context } from 'rxjs-marbles';
import { describe, expect, it, vi } from 'vitest';
import type { ClockOptions } from '../../adapters/clock/clock.js';
import { clock } from '../../adapters/clock/clock.js';
import { clockAcceptance } from '../../adapters/tools/testing/clock-acceptance.js';
import type { ClockAction, Role } from '../../lib/action.js';
import { ConfigError } from '../../lib/config.js';
import type { ClockInput } from '../../lib/input.js';
import { marbles } from '../marbles.js';

const set = (role: Role): ClockAction => ({ type: 'setElectionTimeout', role });
const actions = { f: set('follower'), c: set('candidate'), l: set('leader') };
const inputs: Record<string, ClockInput> = {
  m: { type: 'minimumElapsed' },
  t: { type: 'timedOut' },
};
const electionTimeoutMs = { minimum: 4, jitter: 4 };

/** A random function that returns these numbers in order, and then repeats the last one. */
function randomOf(...numbers: number[]): () => number {
  return () => (numbers.length > 1 ? numbers.shift() : numbers[0]) as number;
}

function clockOf(m: Context, options: ClockOptions = {}): ReturnType<typeof clock> {
  const { scheduler } = m;
  return clock({ electionTimeoutMs, heartbeatMs: 2, scheduler, random: () => 0.5, ...options });
}

describe('clock', () => {
  clockAcceptance(
    (name, body) => it(name, () => expect(body).not.toThrow()),
    (scheduler) => ({
      clock: clock({ electionTimeoutMs: { minimum: 100, jitter: 50 }, heartbeatMs: 20, scheduler }),
      minimumMs: 100,
      maximumMs: 150,
      heartbeatMs: 20,
    }),
  );

  const diagrams = [
    ['a follower times out after the minimum and a random jitter', 'f', '----m-t', [0.5]],
    ['a candidate does too', 'c', '----m-t', [0.5]],
    ['the jitter is random each time', 'f--------c--------', '----m-t------m---t', [0.5, 1]],
    ['without jitter both inputs come at once, in order', 'f', '----(mt)', [0]],
    ['a leader only gets its heartbeat interval', 'l--l----', '--t--t--', [0.5]],
    ['a new timeout replaces the one before', 'f--f---f-----', '-----------m-t', [0.5]],
    ['between the two inputs too', 'f----f-------', '----m----m-t', [0.5]],
    ['a candidate becomes leader', 'c--l---', '-----t', [0.5]],
    ['a leader steps down', 'lf------', '-----m-t', [0.5]],
    ['without a new action there is no further timeout', 'f------------', '----m-t---', [0.5]],
    ['completes when its actions complete', 'f-----|', '----m-|', [1]],
    ['passes an error of its actions', 'f-#', '--#', [0.5]],
  ] as const;
  for (const [rule, given, expected, random] of diagrams) {
    it(
      rule,
      marbles((m) => {
        const action$ = m.hot(given, actions);
        const input$ = action$.pipe(clockOf(m, { random: randomOf(...random) }));
        m.expect(input$).toBeObservable(expected, inputs);
      }),
    );
  }

  it(
    'emits nothing after it is unsubscribed',
    marbles((m) => {
      const input$ = m.hot('f-----', actions).pipe(clockOf(m));
      m.expect(input$, '^-----!').toBeObservable('----m', inputs);
    }),
  );

  it(
    'gives each subscription its own timer',
    marbles((m) => {
      const device = clockOf(m);
      m.expect(m.hot('f-----', actions).pipe(device)).toBeObservable('----m-t', inputs);
      m.expect(m.hot('-l----', actions).pipe(device)).toBeObservable('---t', inputs);
    }),
  );

  it('keeps one timer while 100,000 messages of a leader move the deadline', () => {
    const time = new VirtualTimeScheduler();
    const schedule = vi.spyOn(time, 'schedule');
    const action$ = new Subject<ClockAction>();
    const device = clock({ scheduler: time, random: () => 0 });
    const seen: string[] = [];
    device(action$).subscribe(({ type }) => seen.push(`${type} at ${time.now()}`));
    for (let i = 0; i < 100_000; i += 1) action$.next(actions.f);
    expect(schedule).toHaveBeenCalledTimes(1);
    time.schedule(() => {
      for (let i = 0; i < 100_000; i += 1) action$.next(actions.f);
    }, 300);
    time.flush();
    expect(seen).toEqual(['minimumElapsed at 700', 'timedOut at 700']);
    expect(schedule.mock.calls.length).toBeLessThan(12);
  });
});

describe('before a timeout', () => {
  it(
    'waiting input may still move the deadline (I1)',
    marbles((m) => {
      const action$ = new Subject<ClockAction>();
      m.expect(action$.pipe(clockOf(m))).toBeObservable('--------m-t', inputs);
      m.scheduler.schedule(() => {
        action$.next(actions.f);
        // Behind the timer, in the frame in which it fires.
        m.scheduler.schedule(() => action$.next(actions.f), 4);
      });
    }),
  );

  it(
    'so may input that the core batches with the same scheduler (I1)',
    marbles((m) => {
      const { scheduler } = m;
      const action$ = new Subject<ClockAction>();
      m.expect(action$.pipe(clockOf(m))).toBeObservable('--------m-t', inputs);
      scheduler.schedule(() => {
        action$.next(actions.f);
        scheduler.schedule(() => void scheduler.schedule(() => action$.next(actions.f)), 4);
      });
    }),
  );

  it('reports the delay of the timer (I1)', () => {
    const lateness: number[] = [];
    const { time, slow } = stalled(7);
    const action$ = new Subject<ClockAction>();
    const seen: string[] = [];
    const onLateness = (ms: number): void => void lateness.push(ms);
    const options = { electionTimeoutMs, heartbeatMs: 2, scheduler: slow, onLateness };
    clock(options)(action$).subscribe(({ type }) => seen.push(`${type} at ${time.now()}`));
    action$.next(actions.l);
    time.flush();
    expect(seen).toEqual(['timedOut at 9']);
    expect(lateness).toEqual([7]);
  });

  it('I6: a late timer does not delay the next timeout', () => {
    const { time, slow } = stalled(30);
    const seen: string[] = [];
    const options = { electionTimeoutMs: { minimum: 100, jitter: 100 }, heartbeatMs: 20 };
    const device = clock({ ...options, random: () => 1, scheduler: slow });
    device(concat(of(actions.f), NEVER)).subscribe(({ type }) =>
      seen.push(`${type} at ${time.now()}`),
    );
    time.flush();
    expect(seen).toEqual(['minimumElapsed at 130', 'timedOut at 230']);
  });
});

describe('in real time', () => {
  it('is independent of the wall clock (I5)', async () => {
    vi.useFakeTimers({ toFake: ['Date'] });
    const seen: string[] = [];
    const action$ = new Subject<ClockAction>();
    await new Promise<void>((done) => {
      const device = clock({ electionTimeoutMs: { minimum: 10, jitter: 5 }, heartbeatMs: 5 });
      const subscription = device(action$).subscribe(({ type }) => {
        seen.push(type);
        if (type === 'minimumElapsed') vi.setSystemTime(Date.now() - 7_200_000);
        if (type !== 'timedOut') return;
        subscription.unsubscribe();
        done();
      });
      action$.next(actions.f);
      vi.setSystemTime(Date.now() + 3_600_000);
    });
    vi.useRealTimers();
    expect(seen).toEqual(['minimumElapsed', 'timedOut']);
  });
});

describe('options', () => {
  const wrong: [string, ClockOptions][] = [
    ['electionTimeoutMs.minimum', { electionTimeoutMs: { minimum: 0, jitter: 1 } }],
    ['electionTimeoutMs.minimum', { electionTimeoutMs: { minimum: NaN, jitter: 1 } }],
    ['electionTimeoutMs.minimum', { electionTimeoutMs: { minimum: '5' as never, jitter: 1 } }],
    ['electionTimeoutMs.jitter', { electionTimeoutMs: { minimum: 400, jitter: -1 } }],
    ['electionTimeoutMs.jitter', { electionTimeoutMs: { minimum: 400, jitter: 2 ** 31 } }],
    ['electionTimeoutMs.minimum + jitter', { electionTimeoutMs: { minimum: 2e9, jitter: 2e9 } }],
    ['heartbeatMs', { heartbeatMs: Infinity }],
    ['heartbeatMs', { heartbeatMs: 400 }],
  ];
  it.each(wrong)('out of range are refused by name: %s (I3)', (field, options) => {
    expect(() => clock(options)).toThrow(ConfigError);
    expect(() => clock(options)).toThrow(`${field}: `);
  });

  it(
    'an invalid random number ends the stream',
    marbles((m) => {
      const action$ = m.hot('f', actions);
      const input$: Observable<ClockInput> = action$.pipe(clockOf(m, { random: () => NaN }));
      const error = new ConfigError('random', 'NaN is not between 0 and 1');
      m.expect(input$).toBeObservable('----#', {}, error);
    }),
  );

  it(
    'an error of onLateness ends the stream (I10)',
    marbles((m) => {
      const onLateness = (): void => {
        throw new Error('no logger');
      };
      const input$ = m.hot('f', actions).pipe(clockOf(m, { onLateness }));
      m.expect(input$).toBeObservable('----#', {}, new Error('no logger'));
    }),
  );
});

/** Virtual time, and a scheduler on it whose timers fire late. */
function stalled(ms: number): { time: VirtualTimeScheduler; slow: SchedulerLike } {
  const time = new VirtualTimeScheduler();
  const slow: SchedulerLike = {
    now: () => time.now(),
    schedule: (work: never, delay = 0) => time.schedule(work, delay > 0 ? delay + ms : 0),
  };
  return { time, slow };
}
