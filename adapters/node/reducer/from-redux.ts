/** Adapts reducers of the form `(state, action) => state`. */
import { ConfigError } from '../../../lib/index.js';
import type { Reducer } from '../../state-machine/internal.js';

/**
 * Returns the options `reducer` and `initialState` for a slice of Redux Toolkit, or for any
 * `(state, action) => state`. Actions are the commands, and each result is null. `initialState`
 * defaults to the reducer's own, as in Redux. Throws a ConfigError.
 *
 * Middleware and thunks do not run. The reducer runs on every node, so create ids and times in the
 * `prepare` of an action, not in the reducer.
 *
 *     const node = replica({ id, nodes, folder, ...fromRedux(todos) });
 *     await node.dispatch(todos.actions.add('milk'));
 */
export function fromRedux<State, Action>(
  source:
    | ((state: State, action: Action) => State)
    | { readonly reducer: (state: State, action: Action) => State },
  initialState?: State,
): { readonly reducer: Reducer<State, Action, null>; readonly initialState: State } {
  const reduce = typeof source === 'function' ? source : (Object(source) as typeof source).reducer;
  if (typeof reduce !== 'function') {
    throw new ConfigError('reducer', 'fromRedux needs a slice, or (state, action) => state');
  }
  const reducer: Reducer<State, Action, null> = (before, action) => {
    const state = reduce(before, action);
    if (state === undefined) throw new TypeError('the reducer must return the next state');
    return { state, result: null };
  };
  if (initialState !== undefined) return { reducer, initialState };
  return { reducer, initialState: defaultStateOf(reduce) };
}

function defaultStateOf<State>(reduce: (state: never, action: never) => State): State {
  const action = { type: '@@rxraft/INIT' } as never;
  try {
    const state = reduce(undefined as never, action);
    // A Redux reducer ignores unknown actions. Others, such as a sum, have returned nonsense.
    if (state !== undefined && state !== action && reduce(state as never, action) === state)
      return state;
  } catch {
    // The reducer needs a state.
  }
  throw new ConfigError(
    'initialState',
    'the reducer has none: use fromRedux(reducer, initialState)',
  );
}
