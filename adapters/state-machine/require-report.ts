/** Without the first `logReported`, a state machine would find no store and try no command. */
import type { MonoTypeOperatorFunction } from 'rxjs';
import { defer, tap } from 'rxjs';
import type { StateMachineAction } from '../../lib/action.js';

/**
 * Errors with a TypeError if a later report, a role or an accepted proposal precedes that report.
 * A test that writes its own actions may begin with the role `leader`: `raft` reports its log
 * before each role.
 */
export function requireReport<C, S>(): MonoTypeOperatorFunction<StateMachineAction<C, S>> {
  return (action$) =>
    defer(() => {
      let hasBegun = false;
      return action$.pipe(
        tap((action) => {
          if (hasBegun) return;
          if (action.type === 'logReported') hasBegun = action.start !== undefined;
          else if (action.type === 'roleChanged') hasBegun = action.role === 'leader';
          else if (action.type !== 'accepted') return;
          if (hasBegun) return;
          throw new TypeError(
            'stateMachine needs the first logReported of raft to check your reducer: use loop, ' +
              'or pass it that action. Subscribe to it before the core, without subscribeOn. ' +
              'In a test that writes its own actions, begin with a roleChanged to leader',
          );
        }),
      );
    });
}
