/** Several reducers in one replica, each with its own part of the state. */
import type { Replica } from '../reducer/options.js';
import { selectFrom } from '../reducer/select.js';
import { shared } from '../../shared.js';
import type { CommandPosition, Reducer } from '../../state-machine/internal.js';
import { requireOutcome } from '../../state-machine/internal.js';
import { declareMisreads, fieldsOf, misreadBy } from '../reducer/state/misread.js';
import { viewOf, viewOfFields, views } from '../reducer/state/views.js';

/** A reducer with its initial state: options of `replica`. */
export interface Slice<State, Command, Result> {
  readonly reducer: Reducer<State, Command, Result>;
  readonly initialState: State;
}

/** A command for the reducer with this name. */
export interface SliceCommand<Name extends string = string> {
  readonly slice: Name;
  readonly command: unknown;
}

/** A slice of any types. */
export interface AnySlice {
  readonly reducer: (
    state: never,
    command: never,
    at: CommandPosition,
  ) => { readonly state: unknown; readonly result: unknown };
  readonly initialState: unknown;
}

type Slices = Readonly<Record<string, AnySlice>>;
type StateOf<S> = S extends { readonly initialState: infer State } ? State : never;
type ArgumentsOf<S> = S extends { readonly reducer: (...of: infer P) => unknown } ? P : never;
type CommandOf<S> =
  ArgumentsOf<S> extends readonly [unknown, infer Command, ...unknown[]] ? Command : never;
type ResultOf<S> = S extends { readonly reducer: (...of: never[]) => { readonly result: infer R } }
  ? R
  : never;

export type SlicesState<S> = { readonly [Name in keyof S]: StateOf<S[Name]> };

/**
 * Combines several slices into one, as the options of one replica. `slice` takes one out again.
 *
 *     orders           -o----o--
 *     locks            ---l-----
 *     the log          -o-l--o--      one log, so all commands have one order
 *
 *     const parts = { orders: { reducer, initialState: [] }, locks };
 *     const r = replica({ id, nodes, folder, ...slices(parts) });
 *     await slice(r, parts, 'orders').dispatch({ add: 'tea' });
 *
 * A command for an unknown slice fails with `CommandFailed`. To add or remove slices, raise the
 * version: `{ ...slices(parts), version: 2, previous: slices(partsBefore) }`. `migrate` gives new
 * slices their initial state, and drops those that are gone.
 */
export function slices<S extends Slices>(
  parts: S,
): Slice<SlicesState<S>, SliceCommand<keyof S & string>, unknown> & {
  readonly migrate: (state: Readonly<Record<string, unknown>>) => SlicesState<S>;
} {
  const names = Object.keys(parts);
  const migrate = (state: Readonly<Record<string, unknown>>): SlicesState<S> =>
    Object.fromEntries(names.map((name) => [name, stateOf(state, parts, name)])) as SlicesState<S>;
  const combined: ReturnType<typeof slices<S>> = {
    initialState: migrate({}),
    migrate,
    reducer(state, { slice: name, command }, at) {
      if (!Object.hasOwn(parts, name)) throw new RangeError(`there is no slice ${name}`);
      const reducer = parts[name]?.reducer as unknown as Reducer<unknown, unknown, unknown>;
      const before = stateOf(state, parts, name);
      const outcome = reducer(before, command, at);
      requireOutcome(outcome, before);
      return { state: { ...state, [name]: outcome.state }, result: outcome.result };
    },
  };
  const reducers = new Map(Object.entries(parts).map(([name, { reducer }]) => [name, reducer]));
  declareMisreads(combined.reducer, {
    state: (state) =>
      names
        .map((name) => misreadBy(reducers.get(name), 'state', fieldsOf(state)[name]))
        .find(Boolean) ?? null,
    command: (whole) => {
      const { slice: name, command } = fieldsOf(whole);
      return misreadBy(reducers.get(name as string), 'command', command);
    },
  });
  views.set(combined.reducer, viewOfFields(parts, viewOf));
  return combined;
}

/** A slice that the state does not have yet has its initial state. */
function stateOf(state: Readonly<Record<string, unknown>>, parts: Slices, name: string): unknown {
  return Object.hasOwn(state, name) ? state[name] : parts[name]?.initialState;
}

/** By the `state$` of a slice. */
const paths = /* @__PURE__ */ shared('slicePaths', new WeakMap<object, readonly string[]>());
const roots = new WeakMap<object, object>();

/** The same object for a replica and all its slices. */
export function rootOf({ state$ }: { readonly state$: object }): object {
  return roots.get(state$) ?? state$;
}

/** The names that lead from a replica to one of its slices. Empty for the replica itself. */
export function pathOf({ state$ }: { readonly state$: object }): readonly string[] {
  return paths.get(state$) ?? [];
}

/** One slice of a replica, with the interface of a replica. `parts` is what `slices` got. */
export function slice<S extends Slices, Name extends keyof S & string>(
  whole: ReplicaPart<SlicesState<S>, SliceCommand<keyof S & string>, unknown>,
  parts: S,
  name: Name,
): ReplicaPart<StateOf<S[Name]>, CommandOf<S[Name]>, ResultOf<S[Name]>> {
  type State = StateOf<S[Name]>;
  const { id, scheduler, status$, dispatch, read } = whole;
  const partOf = (state: SlicesState<S>): State => stateOf(state, parts, name) as State;
  const state$ = whole.select(partOf);
  roots.set(state$, rootOf(whole));
  paths.set(state$, [...pathOf(whole), name]);
  return {
    id,
    scheduler,
    status$,
    state$,
    get state() {
      return partOf(whole.state);
    },
    select: selectFrom(state$, () => partOf(whole.state)),
    dispatch: (command, how) =>
      dispatch({ slice: name, command }, how) as Promise<ResultOf<S[Name]>>,
    read: (selector, how) => read((state) => selector(partOf(state)), how),
  };
}

/** Throws a RangeError for an object, and for `__proto__`, which snapshots can't have as a key. */
export function requireStorableName(name: unknown): void {
  // As a key, an array can become `__proto__`, and a Date depends on the time zone of the node.
  if (typeof name === 'object') throw new RangeError('a name must be a string or a number');
  if (name === '__proto__') throw new RangeError('the name __proto__ can not be saved');
}

/** Throws a RangeError unless all these fields of a command are numbers other than NaN. */
export function requireNumbers(fields: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(fields)) {
    if (typeof value !== 'number' || Number.isNaN(value))
      throw new RangeError(`${name} must be a number`);
  }
}

/** What a recipe needs: a replica, or one slice of it. */
export type ReplicaPart<State, Command, Result> = Pick<
  Replica<State, Command, Result>,
  'id' | 'scheduler' | 'state' | 'state$' | 'status$' | 'select' | 'dispatch' | 'read'
>;
