/**
 * The contract of a clock, tested in virtual time: `setElectionTimeout` in, `minimumElapsed` and
 * `timedOut` out.
 */
import type { OperatorFunction, SchedulerAction, SchedulerLike, Subscription } from 'rxjs';
import { Subject, VirtualTimeScheduler } from 'rxjs';
import type { ClockAction, ClockInput, Role } from '../../../lib/index.js';
import { check, checkEqual } from './check.js';

/** A clock that uses the given scheduler, and its durations. */
export interface ClockUnderTest {
  readonly clock: OperatorFunction<ClockAction, ClockInput>;
  readonly minimumMs: number;
  /** The latest election timeout, at least 20 above the minimum. */
  readonly maximumMs: number;
  readonly heartbeatMs: number;
}

/**
 * Registers the suite with `test` or `it` of a test runner. `setup` makes a clock for each test.
 */
export function clockAcceptance(
  test: (name: string, body: () => void) => void,
  setup: (scheduler: SchedulerLike) => ClockUnderTest,
): void {
  for (const role of ['follower', 'candidate'] as const) {
    test(`a ${role} gets minimumElapsed at the minimum, then timedOut within the range`, () => {
      const harness = new Harness(setup);
      harness.set(role);
      harness.run();
      const { minimumMs, maximumMs } = harness.underTest;
      const [first, second] = harness.outputs;
      checkEqual(harness.types, ['minimumElapsed', 'timedOut'], 'both, in this order, and no more');
      checkEqual(first?.at, minimumMs, 'minimumElapsed at the minimum');
      check(
        second && second.at >= minimumMs && second.at <= maximumMs,
        'timedOut within the range',
      );
    });
  }

  test('a leader gets timedOut after the heartbeat interval, and nothing else', () => {
    const harness = new Harness(setup);
    harness.set('leader');
    harness.run();
    const at = harness.underTest.heartbeatMs;
    checkEqual(harness.outputs, [{ type: 'timedOut', at }], 'one heartbeat is due');
  });

  test('a new deadline replaces the older ones', () => {
    const harness = new Harness(setup);
    const { minimumMs } = harness.underTest;
    for (const each of [0, 1, 2, 3])
      harness.at((each * minimumMs) / 2, () => harness.set('follower'));
    harness.run();
    checkEqual(harness.types, ['minimumElapsed', 'timedOut'], 'only the last one counts');
    checkEqual(harness.outputs[0]?.at, 2.5 * minimumMs, 'counted from the last');
  });

  test('an earlier deadline replaces a later one: a candidate becomes leader', () => {
    const harness = new Harness(setup);
    harness.set('candidate');
    harness.at(1, () => harness.set('leader'));
    harness.run();
    const at = 1 + harness.underTest.heartbeatMs;
    checkEqual(
      harness.outputs,
      [{ type: 'timedOut', at }],
      'the heartbeat, and no election timeout',
    );
  });

  test('a leader that steps down gets the timeout of a follower', () => {
    const harness = new Harness(setup);
    harness.set('leader');
    harness.at(1, () => harness.set('follower'));
    harness.run();
    checkEqual(harness.types, ['minimumElapsed', 'timedOut'], 'no heartbeat any more');
    checkEqual(harness.outputs[0]?.at, 1 + harness.underTest.minimumMs, 'the whole minimum');
  });

  test('each timeout is random (§5.2)', () => {
    const harness = new Harness(setup, { again: 20 });
    harness.set('candidate');
    harness.run();
    const ends = harness.outputs.filter(({ type }) => type === 'timedOut').map(({ at }) => at);
    const timeouts = ends.map((at, round) => at - (ends[round - 1] ?? 0));
    checkEqual(timeouts.length, 21, 'each timedOut is followed by a new one');
    check(new Set(timeouts).size > 1, `all are ${timeouts[0]} ms: votes would always split`);
  });

  test('pending input is handled before a timeout', () => {
    const harness = new Harness(setup);
    harness.set('follower');
    // The timer fires first, then the leader's message is handled in the same turn.
    harness.at(harness.underTest.minimumMs, () => harness.set('follower'));
    harness.run();
    checkEqual(harness.outputs[0]?.at, 2 * harness.underTest.minimumMs, 'the deadline has moved');
  });

  test('completes when its actions complete, and leaves no timer', () => {
    const harness = new Harness(setup);
    harness.set('follower');
    harness.at(1, () => harness.actions.complete());
    harness.at(1, () => checkEqual(harness.end, 'complete', 'at once'));
    harness.at(1, () => checkEqual(harness.timers.size, 0, 'active timers'));
    harness.run();
    checkEqual(harness.outputs, [], 'no more outputs');
  });

  test('unsubscribing leaves no timer', () => {
    const harness = new Harness(setup);
    harness.set('leader');
    harness.at(1, () => harness.subscription.unsubscribe());
    harness.at(1, () => checkEqual(harness.timers.size, 0, 'active timers'));
    harness.run();
    checkEqual(harness.outputs, [], 'no more outputs');
  });

  test('passes on an error of its actions, and leaves no timer', () => {
    const harness = new Harness(setup);
    harness.set('leader');
    harness.at(1, () => harness.actions.error(new Error('lost')));
    harness.at(1, () => checkEqual(harness.timers.size, 0, 'active timers'));
    harness.run();
    checkEqual([harness.outputs, harness.end], [[], 'error: lost'], 'the error, and nothing else');
  });
}

/** A clock in virtual time, and its outputs. */
class Harness {
  readonly actions = new Subject<ClockAction>();
  readonly outputs: { readonly type: ClockInput['type']; readonly at: number }[] = [];
  readonly timers = new Set<Subscription>();
  readonly underTest: ClockUnderTest;
  readonly subscription: Subscription;
  end = '';
  private readonly time = new VirtualTimeScheduler();
  private failure: unknown = null;

  constructor(
    setup: (scheduler: SchedulerLike) => ClockUnderTest,
    { again = 0 }: { readonly again?: number } = {},
  ) {
    this.underTest = setup(this.observedScheduler());
    let left = again;
    this.subscription = this.underTest.clock(this.actions).subscribe({
      next: ({ type }) => {
        this.outputs.push({ type, at: this.time.now() });
        if (type === 'timedOut' && left-- > 0) this.set('candidate');
      },
      error: (error: unknown) => (this.end = String(error).replace(/^Error/, 'error')),
      complete: () => (this.end = 'complete'),
    });
  }

  get types(): ClockInput['type'][] {
    return this.outputs.map(({ type }) => type);
  }

  set(role: Role): void {
    this.actions.next({ type: 'setElectionTimeout', role });
  }

  /** Schedules work, after timers that are already due at the same time. */
  at(ms: number, work: () => void): void {
    this.time.schedule(() => {
      try {
        work();
      } catch (error) {
        this.failure ??= error;
      }
    }, ms);
  }

  run(): void {
    this.time.flush();
    if (this.failure !== null) throw this.failure as Error;
  }

  /**
   * The virtual scheduler. It keeps timers that have neither run nor been cancelled in `timers`.
   */
  private observedScheduler(): SchedulerLike {
    const { time, timers } = this;
    return {
      now: () => time.now(),
      schedule: <T>(
        work: (this: SchedulerAction<T>, state?: T) => void,
        delay?: number,
        state?: T,
      ): Subscription => {
        const timer = time.schedule<T>(
          function (this: SchedulerAction<T>, given?: T) {
            timers.delete(timer);
            work.call(this, given);
          },
          delay,
          state,
        );
        timers.add(timer);
        timer.add(() => timers.delete(timer));
        return timer;
      },
    };
  }
}
