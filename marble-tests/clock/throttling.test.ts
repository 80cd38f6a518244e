import { Subject, VirtualTimeScheduler } from 'rxjs';
import { afterEach, expect, it, vi } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import type { ClockAction } from '../../lib/action.js';

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

it('in a hidden tab, the clock sets no timer within another timer', () => {
  if (typeof document === 'undefined') vi.stubGlobal('document', { hidden: true });
  else vi.spyOn(document, 'hidden', 'get').mockReturnValue(true);
  const scheduler = new VirtualTimeScheduler();
  const action$ = new Subject<ClockAction>();
  const reset = () => action$.next({ type: 'setElectionTimeout', role: 'follower' });
  scheduler.schedule(reset, 100);
  const schedule = vi.spyOn(scheduler, 'schedule');
  action$.pipe(clock({ scheduler, random: () => 0.5 })).subscribe();
  reset();
  scheduler.flush();
  expect(schedule.mock.calls.map(([, delay = 0]) => delay)).toEqual([400, 0, 100, 0, 0, 200, 0, 0]);
});
