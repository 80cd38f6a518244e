/** Converts the state to the data of a snapshot and back, unless the user's own functions do. */
import { ConfigError } from '../../lib/config.js';
import type { ImmutableCollection } from '../codec/immutable.js';
import { findImmutable } from '../codec/immutable.js';
import { isRecord } from '../codec/realms.js';
import { isSealed, offerSeal } from '../codec/sealed-state.js';
import { inPieces, isSnapshotFile, storeOfSaveAndLoad } from '../codec/snapshot-store.js';
import { seal, unseal } from '../codec/state-codec.js';
import { copyState } from './copy-state.js';
import { warningOfMutation } from './mutation-warning.js';
import type { StateMachineOptions, StateMachineSettings } from './options.js';

export function snapshotSettings<State, Command, Result, Batch, Data>(
  options: StateMachineOptions<State, Command, Result, Batch, Data>,
): Pick<StateMachineSettings<State, Command, Result, Batch, Data>, 'reducer' | 'save' | 'load'> {
  const { reducer, initialState, save, load } = options;
  const store = storeOfSaveAndLoad<Data>(save, load);
  if (save && load && !store) return { reducer, save, load };
  const immutable = (): ImmutableCollection | null => immutableIn(initialState);
  const checked = warningOfMutation(reducer);
  if (store) return { reducer: checked, ...inPieces<State, Data>(store, immutable) };
  // The casts match the default of the type parameter: Data is the state.
  return {
    reducer: checked,
    save: (state) => dataOf(state, immutable()) as Data,
    load: (data) => stateOf(data, initialState, immutable()) as State,
  };
}

function dataOf(state: unknown, immutable: ImmutableCollection | null): unknown {
  const data = copyState(state);
  if (immutable !== null && typeof data === 'object' && data !== null) {
    offerSeal(data, () => seal(data, immutable));
  }
  return data;
}

function stateOf(data: unknown, initial: unknown, immutable: ImmutableCollection | null): unknown {
  if (isSealed(data)) return unseal(data, immutable);
  if (isSnapshotFile(data)) {
    const hint = 'the snapshot is a file: keep the save and load that wrote it, as of saveAndLoad';
    throw new ConfigError('load', hint);
  }
  const lost = lostClass(initial, data, 4);
  if (lost !== null) {
    console.warn(
      `rxraft: a snapshot has a plain object where initialState has a ${lost}, so this node may ` +
        'get other results. Give stateMachine save and load that convert it to plain data',
    );
  }
  // The core keeps the data, and may send it later.
  return copyState(data);
}

function immutableIn(initialState: unknown): ImmutableCollection | null {
  try {
    return findImmutable(initialState);
  } catch {
    // It is circular, or has a collection without an order. The codec refuses both.
    return null;
  }
}

/** The name of a class near the root that `structuredClone` in an adapter has stripped, or null. */
function lostClass(initial: unknown, data: unknown, depth: number): string | null {
  if (!isObject(initial) || !isObject(data) || !isRecord(data) || depth === 0) return null;
  if (!isRecord(initial)) {
    const keys = Array.isArray(initial) ? [] : Object.keys(initial);
    return keys.length > 0 && keys.every((key) => key in data) ? initial.constructor.name : null;
  }
  for (const key of Object.keys(initial)) {
    const lost = lostClass(initial[key], data[key], depth - 1);
    if (lost !== null) return lost;
  }
  return null;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}
