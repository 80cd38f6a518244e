/** Heartbeats and their replies are most of the traffic of an idle room, so it sends fewer. */
import type { SchedulerLike } from 'rxjs';
import { defer, filter, mergeWith, Subject, tap } from 'rxjs';
import type { Adapters, ClockAction } from '../../../lib/index.js';
import { clock } from '../../clock/index.js';
import { electionTimes, idleHeartbeatMs } from './limits.js';

/**
 * The default clock of a room. While the room is idle, a leader's timer starts again instead of
 * firing, until `idleHeartbeatMs` have passed.
 *
 *     isIdle       f--t----------f--      a frame is 200 ms
 *     timedOut     hhh---h---h---hhh
 */
export function idleClock(isIdle: () => boolean, scheduler: SchedulerLike): Adapters['clock'] {
  return (action$) =>
    defer(() => {
      const again$ = new Subject<ClockAction>();
      let startedAt: number | null = null;
      const next = ({ role }: ClockAction): void => {
        startedAt = role === 'leader' ? scheduler.now() : null;
      };
      // It measures the time, because each timer of a hidden tab takes a second.
      const isEarly = (): boolean =>
        startedAt !== null &&
        scheduler.now() - startedAt < idleHeartbeatMs - electionTimes.heartbeatMs / 2;
      return action$.pipe(
        tap({ next, complete: () => again$.complete() }),
        mergeWith(again$),
        clock({ ...electionTimes, scheduler }),
        filter(() => {
          if (!isEarly() || !isIdle()) return true;
          again$.next({ type: 'setElectionTimeout', role: 'leader' });
          return false;
        }),
      );
    });
}
