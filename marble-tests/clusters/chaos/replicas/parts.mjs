/** The slices of the replicated state: keys and values, and one slice for each recipe. */
import { jobs, locks, rates, settings, slices, withEffects } from 'rxraft/recipes';
import { initialState, reducerWith } from './reducer.mjs';

const counter = {
  initialState: 0,
  reducer: (count) => ({ state: count + 1, result: count + 1 }),
};

/** `onRun`: see `reducerWith`. */
export function partsWith(version = 1, onRun) {
  return {
    keys: { initialState, reducer: reducerWith(version, onRun) },
    tasks: withEffects(counter, () => true),
    locks,
    jobs,
    rates,
    settings,
  };
}

/** The options of a replica with this version of the reducer, and all before it. */
export function versionsWith(newest, onRun) {
  const of = (version) => ({
    ...slices(partsWith(version, onRun)),
    ...(version > 1 && { previous: of(version - 1) }),
  });
  return { ...of(newest), version: newest };
}
