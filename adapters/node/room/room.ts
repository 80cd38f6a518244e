/** A replicated reducer for a group whose members come and go, with no server but a relay. */
import { isObservable, Observable } from 'rxjs';
import { ConfigError } from '../../../lib/index.js';
import { defaultScheduler, isInDiagram, stackSafe } from '../../clock/internal.js';
import { byteCodec } from '../../codec/index.js';
import { maxNameLength } from '../../network/internal.js';
import type { Returning } from '../../state-machine/internal.js';
import { openIndexedDb } from '../../storage/internal.js';
import { StoreError } from '../../storage/index.js';
import { encodeAbout } from './about.js';
import { roomOn } from './handle.js';
import { defaultTimeoutMs } from './limits.js';
import type { Room, RoomOptions, RoomStore } from './options.js';
import { Runs } from './runs.js';

export type { Action } from '../../../lib/index.js';
export { ConfigError } from '../../../lib/index.js';
export {
  CommandFailed,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  RequestError,
} from '../../errors.js';
export type { DispatchOptions } from '../reducer/options.js';
export type { ReadOptions } from '../replica/options.js';
export { StoreError } from '../../storage/index.js';
export type { Applied, Member, Room, RoomOptions, RoomStatus, RoomStore } from './options.js';

/**
 * Each subscription is one member: it opens the store, emits a `Room`, and joins. It completes
 * after `leave`, and errors with what ends the member. Unsubscribing releases the store and the
 * channel, and is a crash for the others. Throws a ConfigError for an invalid name, channel,
 * `mayVote` or `about`.
 *
 * It errors with a StoreError if another tab has the database, a ConfigError if the room has
 * another `initialState`, and Overloaded if the room is full. It also errors if a majority has
 * another state. The streams of the `Room` then complete, so one `retry` is enough.
 *
 *     leave()          -----------l---
 *     room             -r------------|      r: the store is open
 *     r.state$         ----s--s'-----|      s: the member has joined
 *
 * @example
 * ```ts
 * import { switchMap } from 'rxjs';
 * import { webSocketChannel } from 'rxraft/network/channel';
 * import { room } from 'rxraft/room';
 *
 * declare const isHost: boolean;
 *
 * const room$ = room({
 *   name: 'game-7',
 *   channels: webSocketChannel('ws://127.0.0.1:8081/game-7'),
 *   reducer: (sum: number, by: number) => ({ state: sum + by, result: sum + by }),
 *   initialState: 0,
 *   create: isHost,
 * });
 * room$.pipe(switchMap(({ state$ }) => state$)).subscribe(console.log);
 * ```
 */
export function room<
  State,
  Command,
  Result,
  About = undefined,
  Returned extends { readonly result: unknown } = { readonly result: Result },
>(
  options: RoomOptions<State, Command, Result | Returned['result'], About> &
    Returning<State, Command, Returned>,
): Observable<Room<State, Command, Result | Returned['result'], About>> {
  const { name, channels, timeoutMs = defaultTimeoutMs } = options;
  if (typeof name !== 'string' || name === '' || name.length > maxNameLength) {
    throw new ConfigError('name', `use a text of 1 to ${maxNameLength} characters`);
  }
  if (!isObservable(channels)) {
    throw new ConfigError('channels', 'pass webSocketChannel(url) of rxraft/network/channel');
  }
  if (typeof (options.mayVote ?? true) !== 'boolean') {
    throw new ConfigError('mayVote', 'use true or false');
  }
  const given = { ...options, timeoutMs, about: encodeAbout(options.about) };
  return new Observable<Room<State, Command, Result | Returned['result'], About>>((subscriber) => {
    const settings = { ...given, scheduler: given.scheduler ?? defaultScheduler() };
    const runs = new Runs(settings, subscriber);
    const run = (store: RoomStore): void => {
      if (runs.start(store)) subscriber.next(roomOn(runs));
    };
    const opening = openStore(settings);
    if ('storage' in opening) run(opening);
    else opening.then(run, (error: unknown) => subscriber.error(error));
  }).pipe(stackSafe());
}

type StoreOptions = Pick<RoomOptions<never, never, never>, 'name' | 'database' | 'store'>;

function openStore(options: StoreOptions): RoomStore | Promise<RoomStore> {
  const { name, database = `room ${name}`, store } = options;
  const given = typeof store === 'function' ? store() : store;
  const refuse = (cause: string): never => {
    throw new ConfigError('store', `${cause}: pass a store, as in store: () => memoryStore()`);
  };
  if (given !== undefined && !('then' in Object(given))) {
    return 'storage' in Object(given) ? given : refuse('this is not a store');
  }
  if (isInDiagram()) refuse('IndexedDB and promises do not run in a marble diagram');
  if (given !== undefined) return given;
  if (typeof indexedDB === 'undefined') refuse('there is no IndexedDB here');
  const codecs = { commands: byteCodec, snapshots: byteCodec };
  const opening = openIndexedDb(() => ({ ...codecs, database, cluster: name, node: 'member' }));
  return opening.catch((cause: unknown) => {
    if (!(cause instanceof StoreError) || cause.reason !== 'locked') throw cause;
    const text =
      'another tab or subscription is this member: close it, share one subscription, or ' +
      'give each tab its own database';
    throw new StoreError('locked', cause.location, text, { cause });
  });
}
