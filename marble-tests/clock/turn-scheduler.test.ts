/** The scheduler for turns of the event loop, on Node and in a browser (law 5). */
import type { SchedulerLike } from 'rxjs';
import { observeOn, of } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';

function inPage(): Promise<SchedulerLike> {
  vi.stubGlobal('setImmediate', undefined);
  return onNode();
}

function inJsdom(): Promise<SchedulerLike> {
  vi.stubGlobal('MessageChannel', undefined);
  return inPage();
}

async function onNode(): Promise<SchedulerLike> {
  vi.resetModules();
  return (await import('../../adapters/clock/turn-scheduler.js')).turnScheduler;
}

afterEach(() => {
  vi.unstubAllGlobals();
  // Later test files must not get the scheduler of a page.
  vi.resetModules();
  vi.useRealTimers();
});

const pause = async (ms: number): Promise<void> => new Promise((done) => setTimeout(done, ms));

describe.each([
  { where: 'Node', load: onNode },
  { where: 'a page', load: inPage },
  { where: 'jsdom', load: inJsdom },
])('turnScheduler on $where', ({ load }) => {
  it('runs work in a later turn, after the microtasks, in order', async () => {
    const scheduler = await load();
    const order: string[] = [];
    await new Promise<void>((done) => {
      scheduler.schedule((each) => void order.push(each), 0, 'first');
      scheduler.schedule(() => {
        order.push('second');
        done();
      });
      queueMicrotask(() => order.push('microtask'));
      order.push('now');
    });
    expect(order).toEqual(['now', 'microtask', 'first', 'second']);
  });

  it('does not run unsubscribed work', async () => {
    const scheduler = await load();
    const ran: string[] = [];
    scheduler.schedule(() => ran.push('turn')).unsubscribe();
    scheduler.schedule(() => ran.push('timer'), 1).unsubscribe();
    await new Promise<void>((done) => void scheduler.schedule(() => done(), 5));
    expect(ran).toEqual([]);
  });

  it('lets work schedule itself again', async () => {
    const scheduler = await load();
    const seen: number[] = [];
    const action = await new Promise((done) => {
      scheduler.schedule<number>(
        function (state) {
          seen.push(state);
          if (state < 3) this.schedule(state + 1, state % 2);
          else done(this);
        },
        0,
        0,
      );
    });
    expect(seen).toEqual([0, 1, 2, 3]);
    await pause(1);
    expect(action).toMatchObject({ closed: true });
  });

  it('runs after everything of the current turn', async () => {
    const scheduler = await load();
    const seen: number[] = [];
    let gathered = -1;
    await new Promise<void>((done) => {
      scheduler.schedule(() => {
        gathered = seen.length;
        done();
      });
      of(1, 2, 3).subscribe((each) => seen.push(each));
    });
    expect(gathered).toBe(3);
    const complete = new Promise<void>((done) => {
      of(4).pipe(observeOn(scheduler)).subscribe({ complete: done });
    });
    await expect(complete).resolves.toBeUndefined();
  });
});

describe('turnScheduler', () => {
  it('has monotonic time (I5)', async () => {
    const scheduler = await onNode();
    vi.useFakeTimers({ toFake: ['Date'] });
    const before = scheduler.now();
    vi.setSystemTime(Date.now() + 3_600_000);
    const after = scheduler.now();
    vi.setSystemTime(Date.now() - 7_200_000);
    expect(after - before).toBeLessThan(60_000);
    expect(scheduler.now()).toBeGreaterThanOrEqual(after);
  });

  it('refuses a delay that is too long for a timer (I3)', async () => {
    const scheduler = await onNode();
    expect(() => scheduler.schedule(() => undefined, 2 ** 31)).toThrow(RangeError);
    scheduler.schedule(() => undefined, 2 ** 31 - 1).unsubscribe();
  });
});
