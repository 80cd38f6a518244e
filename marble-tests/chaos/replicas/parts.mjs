/** The slices of the replicated state: keys and values, and one slice for each recipe. */
import { jobs, locks, rates, settings, slices, withEffects } from 'rxraft/recipes';
import { initialState, reducerWith } from './reducer.mjs';

const counter = {
  initialState: 0,
  reducer: (count) => ({ state: count + 1, result: count + 1 }),
};

/** `alarm` receives violations. `places`: see `reducerWith`. */
export function partsWith(alarm, version = 1, places = new Map()) {
  return {
    keys: { initialState, reducer: reducerWith(alarm, version, places) },
    tasks: withEffects(counter, () => true),
    locks,
    jobs,
    rates,
    settings,
  };
}

/** The options of a replica with this version of the reducer, and all before it. */
export function versionsWith(alarm, newest) {
  const places = new Map();
  const of = (version) => ({
    ...slices(partsWith(alarm, version, places)),
    ...(version > 1 && { previous: of(version - 1) }),
  });
  return { ...of(newest), version: newest };
}
