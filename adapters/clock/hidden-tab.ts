/**
 * A node in a hidden browser tab. Browsers throttle the timers of hidden tabs to one per second,
 * and later to one per minute. That is too slow to lead: such a node would start one useless
 * election after another.
 */
import type { OperatorFunction } from 'rxjs';
import {
  distinctUntilChanged,
  filter,
  fromEvent,
  map,
  merge,
  Observable,
  startWith,
  Subject,
  tap,
} from 'rxjs';
import type { ClockAction, Role } from '../../lib/action.js';
import type { ClockInput } from '../../lib/input.js';

/**
 * A clock whose node does not become a candidate while the latest value of `hidden$` is true: the
 * `timedOut` of a follower or candidate is dropped. The node still votes. A hidden leader stays the
 * leader until its heartbeats are too slow for the others, and one of them is elected. When the tab
 * becomes visible, the node first waits a whole election timeout for a leader. While all tabs of a
 * cluster are hidden, a failed leader is not replaced. A leader can still transfer its leadership
 * to a hidden node.
 *
 * With a minimum of 4 and a jitter of 0, where `f` sets a follower's timer, `m` is
 * `minimumElapsed`, `t` is `timedOut`:
 *
 *     actions             f-----------f---|
 *     hidden$             -t----f----------     t: true, f: false
 *     inputs              ----m-----(mt)--|
 */
export function withoutCandidacy(
  hidden$: Observable<boolean>,
  clock: OperatorFunction<ClockAction, ClockInput>,
): OperatorFunction<ClockAction, ClockInput> {
  return (action$) =>
    new Observable((subscriber) => {
      const clockAction$ = new Subject<ClockAction>();
      let role: Role | null = null;
      let isHidden = false;
      const onHidden = (hidden: boolean): void => {
        const isShown = isHidden && !hidden;
        isHidden = hidden;
        if (isShown && role !== null && role !== 'leader') {
          clockAction$.next({ type: 'setElectionTimeout', role });
        }
      };
      const isCandidacy = ({ type }: ClockInput): boolean =>
        type === 'timedOut' && role !== 'leader';
      clock(clockAction$)
        .pipe(filter((input) => !isHidden || !isCandidacy(input)))
        .subscribe(subscriber);
      const fail = (error: unknown): void => subscriber.error(error);
      subscriber.add(hidden$.subscribe({ next: onHidden, error: fail }));
      subscriber.add(action$.pipe(tap((action) => (role = action.role))).subscribe(clockAction$));
    });
}

/**
 * Emits whether the page is hidden or frozen: the current state, and each change. A worker has no
 * document: its page must forward the value.
 */
export function pageHidden(page: Document = document): Observable<boolean> {
  const events = ['visibilitychange', 'freeze', 'resume'].map((name) => fromEvent(page, name));
  return merge(...events).pipe(
    map(({ type }) => type === 'freeze' || page.visibilityState === 'hidden'),
    startWith(page.visibilityState === 'hidden'),
    distinctUntilChanged(),
  );
}
