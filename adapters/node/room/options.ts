/** The interface of a room, and its options. */
import type { Observable, SchedulerLike } from 'rxjs';
import type { Action, Adapters, NodeId, Role } from '../../../lib/index.js';
import type { PeerChannel } from '../../network/internal.js';
import type { ReducerOptions, Replica } from '../reducer/options.js';
import type { SnapshotPolicy } from '../../state-machine/internal.js';
import type { Store } from '../../storage/index.js';

/** A store for bytes, such as `memoryStore()`. */
export type RoomStore = Store<Uint8Array, Uint8Array>;

export interface RoomOptions<State, Command, Result, About = undefined> extends Omit<
  ReducerOptions<State, Command, Result>,
  'id' | 'priority' | 'electionTimeoutMs'
> {
  /** The same for all members: 1 to 256 characters. Rooms of other names may share the channel. */
  readonly name: string;
  /** A channel to all members: `webSocketChannel`, `broadcastChannel` or `subjectChannel`. */
  readonly channels: Observable<PeerChannel>;
  /**
   * Founds the room if the store is empty, and no member is online. The page looks for members for
   * up to two seconds after it has reached the relay, and joins if it finds one. Default false.
   */
  readonly create?: boolean | undefined;
  /**
   * False: this member joins as a learner, and never gets a vote, so its absence never stops the
   * room. The founder has the first vote in any case, and keeps it after a reload. Default true.
   */
  readonly mayVote?: boolean | undefined;
  /** What the others see of this member in `members$`: plain data of at most 1 KiB. */
  readonly about?: About;
  /**
   * The name of this member's IndexedDB database. Default: `room ` and the name of the room. A room
   * never deletes its database. To remove the data after `leave()`, call
   * `indexedDB.deleteDatabase('room game-7')`.
   */
  readonly database?: string | undefined;
  /**
   * Replaces IndexedDB. The room closes the store at its end. A store serves one subscription, so
   * `retry` needs a function that opens the same data again: `() => memoryStore(disk)`.
   */
  readonly store?: RoomStore | Promise<RoomStore> | (() => RoomStore | Promise<RoomStore>);
  /**
   * How long `dispatch`, `read`, `leave` and `rejoin` wait for a leader, in milliseconds. Default
   * 10,000.
   */
  readonly timeoutMs?: number;
  /** When to take a snapshot. Default: after 1,000 entries, or 256 KiB of commands. */
  readonly snapshotEvery?: SnapshotPolicy;
  /**
   * Default: a heartbeat each 200 ms, or each 800 ms while the room is idle, and an election after
   * 1.5 to 2.5 seconds of silence. That time is random. For a test whose failover has the same
   * frames in each run, give each member a clock with another constant, such as `clock({ random: ()
   * => 0.2 })` of `rxraft/clock`.
   */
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
  /**
   * The phase is `ready`, this member's store works, and it votes, unless it has `mayVote: false`
   * or five others vote.
   */
  readonly isReady: boolean;
  readonly role: Role;
  readonly leaderId: NodeId | null;
  /** The offline voters, if they leave no majority. Empty for the first three seconds. */
  readonly waitingFor: readonly Member<About>[];
  /**
   * The majority is missing, this member has reached the relay for three seconds, and no online
   * member that may vote has newer data. Always false for a guest with `mayVote: false`.
   */
  readonly canContinueAlone: boolean;
  /** Another room of this name is online, after a second `create` or a `continueAlone`. */
  readonly hasRival: boolean;
  /**
   * This member reaches the relay. Always true on a channel without one. A silent connection counts
   * as lost after 3 seconds, or about 15 if the server only forwards frames. With `subjectChannel`
   * or a wrapped `webSocketChannel`, it may be true before the relay has answered.
   */
  readonly isConnected: boolean;
  /**
   * An online page has a higher `version` of the reducer, so this page is out of date. Once that
   * version is active, an older page errors when it joins.
   */
  readonly shouldReload: boolean;
}

/** A command that a member has applied, or a jump over commands that it did not get one by one. */
export type Applied<State, Command, Result> =
  | {
      readonly command: Command;
      readonly result: Result;
      /** The state after this command. */
      readonly state: State;
      readonly isSnapshot?: undefined;
    }
  | {
      readonly isSnapshot: true;
      /** It replaces the state before. */
      readonly state: State;
      readonly command?: undefined;
      readonly result?: undefined;
    };

/** One member's view of a room. Its streams complete with the subscription to the room. */
export interface Room<State, Command, Result, About = undefined> extends Pick<
  Replica<State, Command, Result>,
  'dispatch' | 'dispatch$' | 'read'
> {
  /** The id of this member. It lasts as long as the store, or until the member rejoins. */
  readonly id: NodeId;
  /**
   * The current state, and then the state after each batch of commands. If several commands arrive
   * together, it skips the states between them: `applied$` has each one. A returning member begins
   * with its stored state, and a newcomer gets its first state when it has joined.
   */
  readonly state$: Observable<State>;
  /**
   * Each command that this member applies from now on, in order. A command that throws has no
   * effect, and is left out. If the member gets a snapshot instead of commands, as after a long
   * absence or `rejoin`, one value with `isSnapshot` stands for them. A command that was applied in
   * the last milliseconds before a reload may be emitted again after the reload. Take
   * one value of `state$` first: otherwise a newcomer may also get the room's earlier commands, and
   * a reloaded page misses its stored state.
   *
   *     game.applied$.subscribe((each) => (each.isSnapshot ? draw(each.state) : animate(each)));
   */
  readonly applied$: Observable<Applied<State, Command, Result>>;
  /**
   * The actions of this member's operator. As with `shareNode`, a late subscriber first gets the
   * current role, members and commit index. An entry holds a batch of encoded commands, so use
   * `applied$` for those.
   *
   *     game.action$.pipe(selectRole()).subscribe(console.log);
   */
  readonly action$: Observable<Action>;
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
   * commands that only absent members have. The others join it with `rejoin`. Rejects with
   * NotApplied unless the status has `canContinueAlone`.
   *
   *     if (confirm('Go on without the others?')) await game.continueAlone();
   */
  readonly continueAlone: () => Promise<void>;
  /**
   * Gives up this member's history, and joins the rival room as a newcomer with a new `id`. The
   * streams go on with that room, and the promise resolves when the phase is `ready`. The store is
   * emptied only after the rival's leader has added the newcomer. If that does not happen within
   * `timeoutMs`, it rejects with NotApplied, and the member stays. If the join then takes longer
   * than that, it rejects with OutcomeUnknown, and the join goes on. Commands that still wait when
   * the store is emptied are rejected.
   *
   *     if (status.hasRival && confirm('Give up your game, and join theirs?')) await game.rejoin();
   */
  readonly rejoin: () => Promise<void>;
}
