/**
 * Without the first `logReported`, a state machine finds no store and tries no command. Only a core
 * can tell that fault from a test that writes its own actions, so it is the core that refuses.
 */
import type { OperatorFunction } from 'rxjs';
import { Observable, tap } from 'rxjs';
import type { StateMachineAction } from '../../lib/action.js';
import type { StateMachineInput } from '../../lib/input.js';

type Adapter<C, S> = OperatorFunction<StateMachineAction<C, S>, StateMachineInput<C, S>>;

const text =
  "stateMachine has not got the first action of raft, so it can't check your reducer: pass it " +
  'each StateMachineAction, including logReported, and subscribe to it before raft';

/**
 * Sends `reportMissed` if the first action is a `roleChanged`, which follows that report. No core
 * begins as a leader.
 */
export function requiringReport<C, S>(adapter: Adapter<C, S>): Adapter<C, S> {
  return (action$) =>
    new Observable((subscriber) => {
      let isFirst = true;
      const onAction = (action: StateMachineAction<C, S>): void => {
        const isMissed = isFirst && action.type === 'roleChanged' && action.role !== 'leader';
        isFirst = false;
        if (isMissed) subscriber.next({ type: 'reportMissed', text });
      };
      return action$.pipe(tap(onAction), adapter).subscribe(subscriber);
    });
}
