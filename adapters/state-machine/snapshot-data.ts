/** Converts the state to the data of a snapshot and back. Later commands can't change that data. */
import { endWith, firstValueFrom, ignoreElements, map, takeUntil } from 'rxjs';
import { ConfigError } from '../../lib/config.js';
import { inTurns } from '../clock/in-turns.js';
import { currentScheduler } from '../clock/turn-scheduler.js';
import { estimateSize } from '../codec/estimate-size.js';
import type { ForStateMachine } from '../codec/for-state-machine.js';
import { freeze, freezeState, isChangeInPlace } from '../codec/freeze.js';
import { freezeLarge } from '../codec/freeze-large.js';
import type { ImmutableCollection } from '../codec/immutable.js';
import { findImmutable, immutableIn } from '../codec/immutable.js';
import { copyToDecode } from '../codec/isolation.js';
import { unsealLarge } from '../codec/large-state.js';
import { classWithMethods } from '../codec/lost-class.js';
import { isObject, isPromise, isRecord } from '../codec/realms.js';
import { isSealed, largeStates, loadableStates, savedData } from '../codec/sealed-state.js';
import { inPieces, isSnapshotFile, storeOfSaveAndLoad } from '../codec/snapshot-store.js';
import type { SealOf } from '../codec/state-codec.js';
import { offerSealOf, seal, sealSaved, unseal } from '../codec/state-codec.js';
import { errorMessage, ReducerVersionError } from '../errors.js';
import { detach } from './detach.js';
import { maxDecodedLogBytes } from './memory/heap.js';
import type { StateMachineOptions, StateMachineSettings } from './options.js';
import { byteLength } from './options.js';
import type { StateMachine } from './state-machine.js';
import { observedMachineOf } from './with-applied.js';

/**
 * With the default `save` and `load`, or with those of `saveAndLoad`, the state is frozen, so a
 * snapshot needs no copy. Throws a ConfigError.
 */
export function withSnapshotData<State, Command, Result, Batch, Data>(
  options: Pick<
    StateMachineOptions<State, Command, Result, Batch, Data>,
    'save' | 'load' | 'sizeOfSnapshot' | 'snapshotEvery'
  >,
  given: StateMachineSettings<State, Command, Result, Batch, Data>,
): StateMachine<State, Command, Result, Batch, Data> {
  const store = storeOfSaveAndLoad<Data>(options.save, options.load);
  // A folder may still have the state itself, from the time before `saveAndLoad`.
  const isInPieces = (data: Data): boolean =>
    store !== undefined && (store.createForDigest === undefined || isSnapshotFile(data));
  const sizeOf = (data: Data): number =>
    store && isInPieces(data) ? store.describe(data).bytes : sizeOfData(data);
  let offered: ForStateMachine | undefined;
  const prepared = <T>(data: T): T | Promise<T> =>
    offered?.prepareSnapshot?.(data)?.then(() => data) ?? data;
  const bytes =
    options.snapshotEvery?.bytes ?? Math.min(given.snapshotEvery.bytes, maxDecodedLogBytes());
  const settings: typeof given = {
    ...given,
    snapshotEvery: { ...given.snapshotEvery, bytes },
    sizeOfSnapshot: options.sizeOfSnapshot ?? sizeOf,
    onStore: (offer) => {
      offered = offer;
      given.onStore?.(offer);
    },
  };
  const { initialState } = settings;
  let search: { readonly found: ImmutableCollection | null } | undefined;
  const immutable = (): ImmutableCollection | null =>
    (search ??= { found: immutableIn(initialState) }).found;
  if (options.save && !store) return withOwnData(settings, immutable, prepared);
  try {
    freezeState(initialState);
  } catch (error) {
    throw new ConfigError('initialState', errorMessage(error));
  }
  const scheduler = currentScheduler();
  const pieces = store && inPieces<State, Data>(store, immutable, true);
  // The casts match the default of the type parameter: Data is the state.
  const save: typeof settings.save = (state) =>
    pieces
      ? pieces.save(state)
      : prepared(offerSealOf(state, immutable(), seal) as unknown as Data);
  const load: typeof settings.load = (data) => {
    if (pieces && isInPieces(data)) return pieces.load(data);
    const checked = (state: unknown): State => stateOf(state, initialState) as State;
    if (!largeStates.has(data as object)) return freeze(checked(opened(data, immutable)));
    const steps = isSealed(data)
      ? unsealLarge(data, { immutable: immutable() })
      : freezeLarge(opened(data, immutable));
    const end$ = machine.appliedIndex$.pipe(ignoreElements(), endWith(null));
    return firstValueFrom(inTurns(steps, scheduler).pipe(map(checked), takeUntil(end$)));
  };
  const machine = observedMachineOf({ ...settings, save, load, isFrozen: true });
  const opensSeals = (): boolean => immutable() !== null;
  machine.state$.subscribe((state) => {
    if (isObject(state)) loadableStates.set(state, opensSeals);
  });
  return machine;
}

/**
 * With the user's `save` and `load`, the state may change in place, and may share objects with
 * their data. So the snapshot has a copy of the data. What can't be copied is frozen.
 */
function withOwnData<State, Command, Result, Batch, Data>(
  settings: StateMachineSettings<State, Command, Result, Batch, Data>,
  immutable: () => ImmutableCollection | null,
  prepared: <T>(data: T) => T | Promise<T>,
): StateMachine<State, Command, Result, Batch, Data> {
  let hasFrozen = false;
  const keep = (part: object): void => {
    hasFrozen = true;
    freeze(part);
  };
  const onSaved = (saved: Data | undefined): Data | undefined | Promise<Data | undefined> =>
    prepared(offerSealOf(asSaved(detach(saved, keep)), immutable(), sealIfNeeded));
  return observedMachineOf<State, Command, Result, Batch, Data>({
    ...settings,
    reducer: (state, command, at) => {
      try {
        return settings.reducer(state, command, at);
      } catch (error) {
        // The command succeeds on a node without this snapshot, so it must not be skipped.
        throw hasFrozen && isChangeInPlace(error) ? changedSnapshot(error) : error;
      }
    },
    save: (state) => mapResult(settings.save(state), onSaved),
    load: (data) =>
      settings.load(copyToDecode(detach(opened(asSaved(data), immutable) as Data, keep))),
  });
}

function asSaved<Data>(data: Data): Data {
  if (isObject(data)) savedData.add(data);
  return data;
}

function sizeOfData(data: unknown): number {
  if (isSnapshotFile(data)) return data.bytes;
  try {
    return byteLength(data) || estimateSize(data);
  } catch {
    // A getter has thrown. The store's codec reports that.
    return 0;
  }
}

function changedSnapshot(error: unknown): ReducerVersionError {
  return new ReducerVersionError(
    1,
    `the reducer changes an object in place that a snapshot has too (${errorMessage(error)}). ` +
      'Let save convert instances of classes and immutable collections to plain data, and let ' +
      'load make new ones',
  );
}

/** Adds no microtask to a promise or another thenable. Its user must call only `then`, once. */
function mapResult<T>(
  result: T | Promise<T>,
  convert: (value: T) => T | Promise<T>,
): T | Promise<T> {
  if (!isPromise(result)) return convert(result);
  const then = (use: (value: T) => void, fail: (error: unknown) => void): unknown =>
    result.then((value) => {
      const converted = convert(value);
      return isPromise(converted) ? converted.then(use, fail) : use(converted);
    }, fail);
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
  if (lost === null) return data;
  const hint =
    `a snapshot has a plain object where initialState has a ${lost}. Give stateMachine save and ` +
    'load that convert it to plain data, and back';
  throw new ConfigError('load', hint);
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
