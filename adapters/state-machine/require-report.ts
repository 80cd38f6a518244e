/** Without the first `logReported`, a state machine would find no store and try no command. */
import type { MonoTypeOperatorFunction } from 'rxjs';
import { defer, tap } from 'rxjs';
import type { StateMachineAction } from '../../lib/action.js';

const refusal =
  'stateMachine needs the first logReported of raft, which has start, to check your reducer. Use ' +
  'loop, or pass it all its actions and pass all its inputs back. Subscribe all adapters before ' +
  'the core, without subscribeOn. In a test that writes its own actions, let the first role be ' +
  'leader';

/**
 * Errors with a TypeError if a later report, a role or an accepted proposal precedes that report.
 * A test that writes its own actions needs no report if its first role is `leader`: no core begins
 * with that role.
 */
export function requireReport<C, S>(): MonoTypeOperatorFunction<StateMachineAction<C, S>> {
  return (action$) =>
    defer(() => {
      let hasReport = false;
      let hasLed = false;
      return action$.pipe(
        tap((action) => {
          if (hasReport) return;
          if (action.type === 'logReported') {
            hasReport = action.start !== undefined;
            if (!hasReport) throw new TypeError(refusal);
          } else if (action.type === 'roleChanged' || action.type === 'accepted') {
            hasLed ||= action.type === 'roleChanged' && action.role === 'leader';
            if (!hasLed) throw new TypeError(refusal);
          }
        }),
      );
    });
}
