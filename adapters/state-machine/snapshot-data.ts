/** Converts the state to the data of a snapshot and back, and watches that data for changes. */
import { filter, take } from 'rxjs';
import { ConfigError } from '../../lib/config.js';
import type { ImmutableCollection } from '../codec/immutable.js';
import { findImmutable, immutableIn } from '../codec/immutable.js';
import { copyIfBytes, copyToDecode } from '../codec/isolation.js';
import { classWithMethods } from '../codec/lost-class.js';
import { isPromise, isRecord } from '../codec/realms.js';
import { isSealed, loadableStates } from '../codec/sealed-state.js';
import { inPieces, isSnapshotFile, storeOfSaveAndLoad } from '../codec/snapshot-store.js';
import type { SealOf } from '../codec/state-codec.js';
import { offerSealOf, seal, sealSaved, unseal } from '../codec/state-codec.js';
import { copyState } from './copy-state.js';
import { isObject, MutationWatch, sample, whole } from './mutation-watch.js';
import type { StateMachineOptions, StateMachineSettings } from './options.js';
import type { StateMachine } from './state-machine.js';
import { observedMachineOf } from './with-applied.js';

const changedInPlace =
  'rxraft: the reducer seems to change its state in place. A node that starts from a snapshot, ' +
  'or from the same initialState object, may then get another state. Return a changed copy';

const dataChanged =
  'rxraft: the data of a snapshot has changed, so a node that starts from it may get another ' +
  'state. If the reducer changes its state in place, let save and load make deep copies';

const tooLargeToWatch =
  `rxraft: the state has over ${whole.values} keys and values, so a reducer that changes it in ` +
  'place may go unnoticed, and give a late node another state. If yours always returns a changed ' +
  'copy, there is nothing to do';

/**
 * Makes a state machine with the default `save` and `load`, or with those of `saveAndLoad`. A copy
 * takes time, and a constant in it is no longer the same object. So it copies the state only after
 * it has seen a change in place.
 */
export function withSnapshotData<State, Command, Result, Batch, Data>(
  options: Pick<StateMachineOptions<State, Command, Result, Batch, Data>, 'save' | 'load'>,
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
): StateMachine<State, Command, Result, Batch, Data> {
  const store = storeOfSaveAndLoad<Data>(options.save, options.load);
  const { initialState } = settings;
  let search: { readonly found: ImmutableCollection | null } | undefined;
  const immutable = (): ImmutableCollection | null =>
    (search ??= { found: immutableIn(initialState) }).found;
  if (options.save && !store) return withOwnData(settings, immutable);
  const watch = new MutationWatch();
  /** The newest snapshot has objects of the state itself. */
  let isShared = false;
  let hasWarned = false;
  // Files are for states that are too large to record in one step.
  let extent = store ? sample : whole;
  const warnOnce = (): void => {
    if (watch.hasNoticed && !hasWarned) console.warn(changedInPlace);
    hasWarned = watch.hasNoticed;
  };
  const detached = (state: State): State => {
    watch.onSnapshot(state, extent);
    if (extent === whole && watch.isPartial) {
      console.warn(tooLargeToWatch);
      extent = sample;
    }
    warnOnce();
    isShared = !watch.needsCopy;
    return isShared ? state : copyState(state);
  };
  const pieces = store && inPieces<State, Data>(store, immutable);
  // The casts match the default of the type parameter: Data is the state.
  const save: typeof settings.save = (live) => {
    const state = detached(live);
    return pieces ? pieces.save(state) : (offerSealOf(state, immutable(), seal) as unknown as Data);
  };
  const load: typeof settings.load = (data) => {
    // A folder may still have the state itself, from the time before `saveAndLoad`.
    const isState = store?.createForDigest !== undefined && !isSnapshotFile(data);
    if (pieces && !isState) return pieces.load(data);
    return detached(stateOf(opened(data, immutable), initialState) as State);
  };
  const machine = observedMachineOf({ ...settings, save, load });
  const opensSeals = (): boolean => immutable() !== null;
  machine.state$.subscribe((state) => {
    if (isObject(state)) loadableStates.set(state, opensSeals);
    if (watch.needsCopy) return;
    watch.onState(state);
    warnOnce();
    // The change may have reached that snapshot.
    if (watch.needsCopy && isShared) machine.takeSnapshot();
  });
  return machine;
}

/**
 * With the user's `save` and `load`, the state may change in place, but their data must not. They
 * may be those of a codec that reuses its buffer or decodes in place, so bytes are copied.
 */
function withOwnData<State, Command, Result, Batch, Data>(
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
  immutable: () => ImmutableCollection | null,
): StateMachine<State, Command, Result, Batch, Data> {
  const watch = new MutationWatch();
  const record = (data: unknown): void => watch.onSnapshot(data, sample);
  const onSaved = (saved: Data | undefined): Data | undefined => {
    const data = copyIfBytes(saved);
    record(data);
    offerSealOf(data, immutable(), sealIfNeeded);
    return data;
  };
  const machine = observedMachineOf<State, Command, Result, Batch, Data>({
    ...settings,
    save: (state) => mapResult(settings.save(state), onSaved),
    load: (data) => {
      const saved = opened(data, immutable) as Data;
      return mapResult(settings.load(copyToDecode(saved)), (state) => (record(data), state));
    },
  });
  const hasChanged = (): boolean => {
    watch.compareSome();
    return watch.hasNoticed;
  };
  machine.state$.pipe(filter(hasChanged), take(1)).subscribe(() => console.warn(dataChanged));
  return machine;
}

/** Adds no microtask to a promise or another thenable. Its user must call only `then`, once. */
function mapResult<T>(result: T | Promise<T>, convert: (value: T) => T): T | Promise<T> {
  if (!isPromise(result)) return convert(result);
  const then = (use: (value: T) => void, fail: (error: unknown) => void): unknown =>
    result.then((value) => use(convert(value)), fail);
  return { then } as Promise<T>;
}

/** The data of the user's `save` may have no collection, or values that only its codec takes. */
const sealIfNeeded: SealOf = (data, immutable) => {
  try {
    return findImmutable(data) === null ? undefined : sealSaved(data, immutable);
  } catch {
    return undefined;
  }
};

/** Throws a DecodeError or a ConfigError. */
function opened(data: unknown, immutable: () => ImmutableCollection | null): unknown {
  if (isSealed(data)) return unseal(data, immutable());
  const hasSeal = isObject(data) && isObject(data['$sealedState']);
  if (!hasSeal || Object.keys(data).length > 1 || immutable() === null) return data;
  const hint =
    'another codec has changed the data of valueCodec: give stores and networks the same one';
  throw new ConfigError('snapshots', hint);
}

function stateOf(data: unknown, initial: unknown): unknown {
  if (isSnapshotFile(data) && !('digest' in Object(initial))) {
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
  return data;
}

/** The name of a class near the root that `structuredClone` in an adapter has stripped, or null. */
function lostClass(initial: unknown, data: unknown, depth: number): string | null {
  if (!isObject(initial) || !isObject(data) || !isRecord(data) || depth === 0) return null;
  if (!isRecord(initial)) {
    const keys = Array.isArray(initial) ? [] : Object.keys(initial);
    const isCopy = keys.length > 0 && keys.every((key) => key in data);
    return isCopy ? classWithMethods(initial) : null;
  }
  for (const key of Object.keys(initial)) {
    const lost = lostClass(initial[key], data[key], depth - 1);
    if (lost !== null) return lost;
  }
  return null;
}
