/**
 * Side effects of commands, such as a mail: on the leader only, and at least once. The state lists
 * the commands whose effects are not done yet, so a new leader continues where the old one stopped.
 */
import type { CommandPosition } from '../../state-machine/internal.js';
import { requireOutcome } from '../../state-machine/internal.js';
import { declareMisreads, fieldsOf, misreadBy } from '../reducer/state/misread.js';
import { viewOf, viewOfFields, views } from '../reducer/state/views.js';
import type { ReplicaPart, Slice } from './slices.js';
import type { Leadership } from './while-leader.js';
import { whileLeader } from './while-leader.js';
import type { Observable } from 'rxjs';
import { concatAll, defer, filter, ignoreElements, mergeMap, retry, tap, timer } from 'rxjs';

/** A command whose effect is not done yet. */
export interface Committed<Command> {
  /** The position of the command in the log: an idempotency key for its effect. */
  readonly at: CommandPosition;
  readonly command: Command;
}

export interface WithEffects<State, Command> {
  readonly state: State;
  /** Commands whose effects are not done yet, in the order of the log. */
  readonly due: readonly Committed<Command>[];
}

export type EffectCommand<Command> =
  | { readonly type: 'do'; readonly command: Command }
  | { readonly type: 'done'; readonly at: Pick<CommandPosition, 'index' | 'offset'> };

/** The limit for pending effects. A command that would exceed it fails. */
export const maxDue = 10_000;

/** Delay before another attempt to mark an effect as done. */
const retryDelayMs = 500;

/** Adds to a slice the list of the commands whose effects are not done yet. */
export function withEffects<State, Command, Result>(
  slice: Slice<State, Command, Result>,
  hasEffect: (command: Command, result: Result) => boolean,
): Slice<WithEffects<State, Command>, EffectCommand<Command>, Result | null> {
  const wrapped: ReturnType<typeof withEffects<State, Command, Result>> = {
    initialState: { state: slice.initialState, due: [] },
    reducer({ state, due }, command, at) {
      if (command.type === 'done') {
        const isOther = (each: Committed<Command>): boolean =>
          each.at.index !== command.at.index || each.at.offset !== command.at.offset;
        return { state: { state, due: due.filter(isOther) }, result: null };
      }
      const outcome = slice.reducer(state, command.command, at);
      requireOutcome(outcome, state);
      if (!hasEffect(command.command, outcome.result)) {
        return { state: { state: outcome.state, due }, result: outcome.result };
      }
      if (due.length >= maxDue)
        throw new RangeError(`${maxDue} effects are due already: try again later`);
      const more = [...due, { at, command: command.command }];
      return { state: { state: outcome.state, due: more }, result: outcome.result };
    },
  };
  declareMisreads(wrapped.reducer, {
    state: (whole) => misreadBy(slice.reducer, 'state', fieldsOf(whole)['state']),
    command: (whole) => misreadBy(slice.reducer, 'command', fieldsOf(whole)['command']),
  });
  views.set(wrapped.reducer, viewOfFields({ state: slice }, viewOf));
  return wrapped;
}

/**
 * Runs the effects of committed commands on the leader. `handle` gets each command once during a
 * leadership, and must emit the command when its effect is done. Subscribe on every node.
 * Dispatch each command of the slice as `{ type: 'do', command }`.
 *
 * After a change of leader, effects that were not marked as done run again. Make them idempotent,
 * for example with the position `at` of the command. Errors when `handle` does: catch errors there.
 *
 *     committed$       --a--b--c----
 *     handle           ---a-----b--c      marks a, b and c as done
 *
 *     const mails = withEffects(orders, (order) => order.type === 'ship');
 *     const r = replica({ id, nodes, folder, ...mails });
 *     const send = async (order) => (await sendMail(order.command), order);
 *     effects(r, (committed$) => committed$.pipe(concatMap(send))).subscribe();
 */
export function effects<State, Command, Result>(
  r: ReplicaPart<WithEffects<State, Command>, EffectCommand<Command>, Result | null>,
  handle: (
    committed$: Observable<Committed<Command>>,
    leadership: Leadership,
  ) => Observable<Committed<Command>>,
): Observable<never> {
  return whileLeader(r, (leadership) => {
    let newest = { index: 0, offset: -1 };
    const committed$ = r
      .select(({ due }) => due)
      .pipe(
        concatAll(),
        filter(({ at: { index, offset } }) => {
          if (index !== newest.index) return index > newest.index;
          return offset > newest.offset;
        }),
        tap(({ at }) => (newest = at)),
      );
    return handle(committed$, leadership).pipe(
      mergeMap(({ at: { index, offset } }) =>
        // Retry until the leadership ends: an effect that stays due takes up room in the list.
        defer(() => r.dispatch({ type: 'done', at: { index, offset } })).pipe(
          retry({ delay: () => timer(retryDelayMs, r.scheduler) }),
        ),
      ),
      ignoreElements(),
    );
  });
}
