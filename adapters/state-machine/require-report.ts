/** Without the first `logReported`, a state machine would find no store and try no command. */
import type { MonoTypeOperatorFunction } from 'rxjs';
import { defer, tap } from 'rxjs';
import type { StateMachineAction } from '../../lib/action.js';

/**
 * Errors with a TypeError if the first `roleChanged` precedes that report. No core begins as a
 * leader, so a test that writes its own actions may begin with that role.
 */
export function requireReport<C, S>(): MonoTypeOperatorFunction<StateMachineAction<C, S>> {
  return (action$) =>
    defer(() => {
      let hasBegun = false;
      return action$.pipe(
        tap((action) => {
          if (hasBegun) return;
          if (action.type === 'logReported') hasBegun = action.start !== undefined;
          if (action.type !== 'roleChanged') return;
          hasBegun = true;
          if (action.role === 'leader') return;
          throw new TypeError(
            'stateMachine needs the first logReported of raft to check your reducer: use loop, ' +
              'or pass it that action. Subscribe to it before the core, without subscribeOn',
          );
        }),
      );
    });
}
