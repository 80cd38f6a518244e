/** The interface of a room, and its options. */
import type { Observable, SchedulerLike } from 'rxjs';
import type { Role } from '../../lib/action.js';
import type { Adapters } from '../../lib/loop.js';
import type { NodeId } from '../../lib/position.js';
import type { PeerChannel } from '../network/channel/options.js';
import type { ReducerOptions, Replica } from '../reducer/options.js';
import type { SnapshotPolicy } from '../state-machine/options.js';
import type { Store } from '../storage/store.js';

/** A store for bytes, such as `memoryStore()`. */
export type RoomStore = Store<Uint8Array, Uint8Array>;

export interface RoomOptions<State, Command, Result, About = undefined> extends Omit<
  ReducerOptions<State, Command, Result>,
  'id' | 'priority'
> {
  /** The same for all members: 1 to 256 characters. Rooms of other names may share the channel. */
  readonly name: string;
  /** A channel to all members: `webSocketChannel`, `broadcastChannel` or `subjectChannel`. */
  readonly channels: Observable<PeerChannel>;
  /** Founds the room if the store is empty. Set it for one member only. Default false. */
  readonly create?: boolean | undefined;
  /** What the others see of this member in `members$`: plain data of at most 1 KiB. */
  readonly about?: About;
  /** The name of this member's IndexedDB database. Default: `room ` and the name of the room. */
  readonly database?: string | undefined;
  /**
   * Replaces IndexedDB. The room closes the store at its end. A store serves one subscription, so
   * `retry` needs a function that opens the same data again: `() => memoryStore(disk)`.
   */
  readonly store?: RoomStore | Promise<RoomStore> | (() => RoomStore | Promise<RoomStore>);
  /** How long a request or `leave` waits for a leader, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number;
  /** When to take a snapshot. Default: after 1,000 entries, or 256 KiB of commands. */
  readonly snapshotEvery?: SnapshotPolicy;
  /** Default: a heartbeat each 200 ms, and an election after 1.5 to 2.5 seconds of silence. */
  readonly clock?: Adapters['clock'];
  /** Default: the event loop, or virtual time in a marble diagram. */
  readonly scheduler?: SchedulerLike;
}

export interface Member<About = undefined> {
  readonly id: NodeId;
  readonly about: About;
  /** A command needs a majority of the voters. The other members can dispatch and read, too. */
  readonly isVoter: boolean;
  /** False after about three seconds without a frame of this member. */
  readonly isOnline: boolean;
}

export interface RoomStatus<About = undefined> {
  /**
   * `joining`: this member waits for a leader to add it. `ready`: the room takes commands.
   * `waiting`: the room has no leader, because it elects one or lacks a majority.
   */
  readonly phase: 'joining' | 'ready' | 'waiting';
  readonly role: Role;
  readonly leaderId: NodeId | null;
  /** The offline voters, if they leave no majority. Empty for the first three seconds. */
  readonly waitingFor: readonly Member<About>[];
  /** The majority is missing, and no online member has newer data than this one. */
  readonly canContinueAlone: boolean;
  /** Another room of this name is online, after a second `create` or a `continueAlone`. */
  readonly hasRival: boolean;
}

/** One member's view of a room. Its streams complete with the subscription to the room. */
export interface Room<State, Command, Result, About = undefined> extends Pick<
  Replica<State, Command, Result>,
  'dispatch' | 'dispatch$' | 'read'
> {
  /** The id of this member. It lasts as long as the store. */
  readonly id: NodeId;
  /** The state now, and each later one. It begins with the stored state, or after the join. */
  readonly state$: Observable<State>;
  /** The members now, in the order in which they joined, and after each change. */
  readonly members$: Observable<readonly Member<About>[]>;
  /** The status now, and after each change. */
  readonly status$: Observable<RoomStatus<About>>;
  /**
   * Waits for this member's commands, hands its vote and leadership to the others, and completes
   * the room's Observable. The store keeps its data. Without a majority, it rejects with NotApplied
   * after `timeoutMs`, and the member stays.
   *
   *     await game.leave();
   */
  readonly leave: () => Promise<void>;
  /**
   * Begins a new history from this member's store, with this member as the only one. It lacks the
   * commands that only absent members have. The others need an empty store to join it. Rejects with
   * NotApplied unless the status has `canContinueAlone`.
   *
   *     if (confirm('Go on without the others?')) await game.continueAlone();
   */
  readonly continueAlone: () => Promise<void>;
}
