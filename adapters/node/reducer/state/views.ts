/**
 * Hides the bookkeeping of recipes from programs. Reducers, snapshots and checksums get the whole
 * state, which must be the same on nodes of all releases.
 */
import { shared } from '../../../shared.js';
import { fieldsOf } from './misread.js';

/** Returns the state itself if there is nothing to hide. */
export type View = (state: unknown) => unknown;

/** By reducer, and by initial state: that also finds a recipe within a program's own reducer. */
export const views = /* @__PURE__ */ shared('views', new WeakMap<object, View | undefined>());

const wholeStates = /* @__PURE__ */ shared('wholeStates', new WeakMap<object, object>());

/** How many levels of an initial state are searched for that of a recipe. */
const maxDepth = 4;

export function viewOf(slice: {
  readonly reducer: object;
  readonly initialState: unknown;
}): View | undefined {
  return views.get(slice.reducer) ?? viewIn(slice.initialState, maxDepth);
}

function viewIn(initial: unknown, depth: number): View | undefined {
  if (!isRecord(initial)) return undefined;
  if (views.has(initial) || depth === 0) return views.get(initial);
  return viewOfFields(initial, (field) => viewIn(field, depth - 1));
}

/** For a record that has a field for each of the parts. */
export function viewOfFields<Part>(
  parts: Readonly<Record<string, Part>>,
  viewOfPart: (part: Part) => View | undefined,
): View | undefined {
  const fields = Object.entries(parts).flatMap(([name, part]) => {
    const view = viewOfPart(part);
    return view === undefined ? [] : [{ name, view }];
  });
  if (fields.length === 0) return undefined;
  return cached((state) =>
    fields.reduce((shown, { name, view }) => {
      const field = view(state[name]);
      return field === state[name] ? shown : { ...shown, [name]: field };
    }, state),
  );
}

type Fields = Readonly<Record<string, unknown>>;

/** For a record, some of whose entries are hidden. */
export function viewWithout(isHidden: (name: string, value: Fields) => boolean): View {
  return cached((state) => {
    const all = Object.keys(state);
    const shown = all.filter((name) => !isHidden(name, fieldsOf(state[name])));
    if (shown.length === all.length) return state;
    return Object.fromEntries(shown.map((name) => [name, state[name]]));
  });
}

/** The state from which this one was made. */
export function wholeState<State extends object>(shown: State): State {
  return (wholeStates.get(shown) ?? shown) as State;
}

/** An unchanged state keeps its identity, so `select` does not emit it again. */
function cached(show: (state: Fields) => Fields): View {
  const known = new WeakMap<object, Fields>();
  return (state) => {
    if (!isRecord(state)) return state;
    const shown = known.get(state) ?? show(state);
    known.set(state, shown);
    if (shown !== state) wholeStates.set(Object.freeze(shown), state);
    return shown;
  };
}

function isRecord(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !(Symbol.iterator in value);
}
