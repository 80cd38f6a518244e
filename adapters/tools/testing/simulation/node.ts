/** One node of a simulated cluster, through all its crashes and restarts. */
import type { OperatorFunction, SchedulerLike } from 'rxjs';
import { map, Observable, pipe, Subject, Subscription, takeUntil } from 'rxjs';
import type {
  LogPosition,
  RaftConfig,
  Recovered,
  StateMachineInput,
} from '../../../../lib/index.js';
import { ConfigError, loop } from '../../../../lib/index.js';
import { clock } from '../../../clock/index.js';
import type { StateMachine } from '../../../state-machine/state-machine.js';
import type { Store } from '../../../storage/index.js';
import type { SimulatedDiskOptions } from './disk.js';
import { Random } from './faults.js';
import { eventOfAction, eventOfInput } from './history.js';
import type { SimulatedAction, SimulatedInput } from '../invariants/checker.js';
import type { SimulatedNetwork } from './network.js';
import { NodeTime } from './node-time.js';
import { randomStreams, type World } from './world.js';

/** The operator of a node: `raft`, or one of your own with the same inputs and actions. */
export type Core = (
  config: RaftConfig<Uint8Array, Uint8Array>,
  /** Pass it to `raft`. Undefined: each input is handled at once. */
  turn: SchedulerLike | undefined,
) => OperatorFunction<SimulatedInput, SimulatedAction>;

/** What all nodes of a run have in common. */
export interface Parts<State, Command, Result> {
  readonly core: Core;
  /** Called at each start of a node. */
  readonly openStore: (place: SimulatedDiskOptions) => Store<Uint8Array, Uint8Array>;
  /** Replaces the disk of a node by an empty one. Null: stores of the user can't do that. */
  readonly replaceDisk: ((id: string, lostPosition: LogPosition) => void) | null;
  readonly stateMachine: (
    id: string,
    scheduler: SchedulerLike | undefined,
  ) => StateMachine<State, Command, Result, Uint8Array, Uint8Array>;
  readonly onRestore: (id: string, data: Uint8Array, position: LogPosition) => void;
  readonly initialVoters: readonly string[];
}

interface Running<State, Command, Result> {
  readonly machine: StateMachine<State, Command, Result, Uint8Array, Uint8Array>;
  /** Unsubscribing is a crash. */
  readonly subscription: Subscription;
  readonly stop$: Subject<void>;
  /** Gives the core an input that no adapter would produce at this moment. */
  inject: (input: InjectedInput) => void;
}

type InjectedInput = Extract<
  SimulatedInput,
  { type: 'minimumElapsed' | 'timedOut' | 'snapshotTaken' | 'received' }
>;

export class Member<State, Command, Result> {
  readonly time: NodeTime;
  running: Running<State, Command, Result> | null = null;
  isStopping = false;
  private isNew = true;
  /** It stays down until `replaceDisk`. */
  isDiskLost = false;
  /** It has lost data, so it may end with a ConfigError. */
  mayBeExcluded = false;
  /** False: it starts without `initialVoters`. */
  isFounder: boolean;
  /** Writes that begin before this moment end at it. */
  stalledUntilMs = 0;
  /** The node crashes after this many more actions. */
  private actionsUntilCrash = Infinity;
  /** The node crashes after this part of the duration of its next write. */
  private crashInNextWrite: number | null = null;
  private readonly random: Random;
  private readonly config: Omit<RaftConfig<Uint8Array, Uint8Array>, keyof Recovered>;
  private readonly clock: ReturnType<typeof clock>;
  private readonly place: Omit<SimulatedDiskOptions, 'isNew'>;

  constructor(
    readonly id: string,
    number: number,
    private readonly world: World,
    private readonly network: SimulatedNetwork,
    private readonly parts: Parts<State, Command, Result>,
  ) {
    this.time = new NodeTime(world.time);
    this.random = Random.of(world.seed, randomStreams.node, number);
    const { profile } = world;
    const { limits, announceCommits, heartbeatMs, electionTimeoutMs } = profile;
    this.isFounder = !profile.createsCluster && parts.initialVoters.includes(id);
    const sizeOf = (command: Uint8Array): number => command.length;
    const priority = profile.priorities[number % profile.priorities.length] ?? 1;
    const { rejoins } = profile;
    this.config = { id, limits, announceCommits, sizeOf, priority, ...(rejoins && { rejoins }) };
    const random = (): number => this.random.next();
    this.clock = clock({ heartbeatMs, electionTimeoutMs, random, scheduler: this.time });
    this.place = this.storePlace();
    if (profile.driftingClocks) this.time.setRate(this.random.oneOf(0.5, 0.8, 1, 1.3, 2));
  }

  get canLoseDisk(): boolean {
    return this.parts.replaceDisk !== null;
  }

  loseDisk(): void {
    this.crash();
    this.isDiskLost = true;
  }

  /** Starts on an empty disk. `lostPosition`: see `Recovered`. */
  replaceDisk(lostPosition: LogPosition): void {
    this.isDiskLost = false;
    this.parts.replaceDisk?.(this.id, lostPosition);
    this.world.checker.onReplaced(this.id, lostPosition);
    this.start();
  }

  start(): void {
    if (this.running !== null || this.isDiskLost) return;
    const { id, parts, time, world } = this;
    const scheduler = world.profile.batchesTurns ? time : undefined;
    const store = parts.openStore({ ...this.place, isNew: this.isNew });
    this.isNew = false;
    world.checker.onStart(id, store.recovered);
    const machine = parts.stateMachine(id, scheduler);
    const [subscription, stop$] = [new Subscription(), new Subject<void>()];
    const running: Running<State, Command, Result> = {
      machine,
      subscription,
      stop$,
      inject: () => undefined,
    };
    this.running = running;
    this.isStopping = false;
    const founding = this.isFounder && { initialVoters: parts.initialVoters };
    // `map` and not `tap`, which is slower: every input and action passes here.
    const core = pipe(
      map((input: SimulatedInput) => this.onInput(input)),
      takeUntil(stop$),
      parts.core({ ...this.config, ...founding, ...store.recovered }, scheduler),
      map((action) => this.onAction(action)),
    );
    const done$ = loop<Uint8Array, Uint8Array>(core, {
      clock: this.clock,
      storage: store.storage,
      network: this.network.adapter(id, (work) => time.enter(work)),
      stateMachine: (action$) =>
        new Observable((subscriber) => {
          running.inject = (input) =>
            subscriber.next(input as StateMachineInput<Uint8Array, Uint8Array>);
          return machine.adapter(action$).subscribe(subscriber);
        }),
    });
    subscription.add(
      done$.subscribe({
        next: (action) => this.onActionDone(action),
        error: (error: unknown) => this.onError(error),
        complete: () => this.onEnd(),
      }),
    );
  }

  private storePlace(): Omit<SimulatedDiskOptions, 'isNew'> {
    const { id, random, time, world } = this;
    const { profile, decisions } = world;
    const writeMs = (): number => {
      const ms = durationMs();
      if (this.crashInNextWrite !== null) this.crashLater(ms * this.crashInNextWrite);
      this.crashInNextWrite = null;
      return ms;
    };
    const durationMs = (): number => {
      if (decisions.faultsEnded) return 1;
      const stalledMs = this.stalledUntilMs - world.time.now;
      if (stalledMs > 0) return stalledMs;
      const normalMs = random.next() * profile.writeMs;
      const slowMs = random.next() * profile.slowWriteMs;
      const isSlow = decisions.happens('slow-disk', id, world.time.now, profile.slowWrite, random);
      return isSlow ? slowMs : normalMs;
    };
    const survivors = (count: number): number => random.below(count + 1);
    const torn = (bytes: Uint8Array): Uint8Array | null => {
      const { now } = world.time;
      if (!decisions.happens('torn-write', id, now, profile.tornWrite, random)) return null;
      const from = random.below(bytes.length);
      if (random.chance(0.5)) return bytes.slice(0, from);
      return bytes.map((byte, at) => (at >= from && at < from + 16 ? 0 : byte));
    };
    const duration = profile.hasSynchronousDisk ? null : writeMs;
    return { id, scheduler: time, writeMs: duration, survivors, torn };
  }

  private crashLater(ms: number): void {
    const { running, world } = this;
    world.time.after(ms, () => {
      if (this.running === running && !world.decisions.faultsEnded) this.crash();
    });
  }

  private onInput(input: SimulatedInput): SimulatedInput {
    const { id, world } = this;
    world.checker.onInput(id, input);
    const event = eventOfInput(input);
    if (event !== null) world.history.add(id, event[0], event[1]);
    return input;
  }

  private onAction(action: SimulatedAction): SimulatedAction {
    const { id, world } = this;
    world.checker.onAction(id, action);
    const event = eventOfAction(action);
    if (event !== null) world.history.add(id, event[0], event[1]);
    if (action.type === 'persist') world.history.digest.add(action.sequence);
    if (action.type === 'restore') {
      this.parts.onRestore(id, action.snapshot.data, action.snapshot.position);
    }
    return action;
  }

  private onError(error: unknown): void {
    const { id, world } = this;
    if (!this.mayBeExcluded || !(error instanceof ConfigError)) {
      world.fail(`${id} died: ${String(error)}`);
      return;
    }
    world.history.add(id, 'x', () => `ends: ${error.message}`);
    this.crash();
  }

  private onActionDone({ type }: SimulatedAction): void {
    // A crash after these leaves the same data as a crash before them.
    if (type === 'logReported' || type === 'statusChanged') return;
    this.actionsUntilCrash -= 1;
    if (this.actionsUntilCrash === 0) this.crash();
  }

  /** Passes an input to the core: now, or when the node resumes. */
  inject(input: InjectedInput): void {
    this.time.enter(() => this.running?.inject(input));
  }

  crash(): void {
    const { running } = this;
    if (running === null) return;
    this.onEnd();
    running.subscription.unsubscribe();
  }

  /** Crashes between two actions of a turn. */
  crashAfterActions(actions: number): void {
    if (this.running !== null) this.actionsUntilCrash = actions;
  }

  /** Crashes between the start of the next write and its acknowledgement, at a part from 0 to 1. */
  crashDuringWrite(part: number): void {
    if (this.running !== null) this.crashInNextWrite = part;
  }

  cancelCrash(): void {
    this.actionsUntilCrash = Infinity;
    this.crashInNextWrite = null;
  }

  /** Stops gracefully: pending writes complete first. */
  stop(): void {
    if (this.running === null) return;
    this.isStopping = true;
    this.running.stop$.next();
  }

  private onEnd(): void {
    const { id, time, world } = this;
    this.running = null;
    this.cancelCrash();
    time.end();
    world.checker.onEnd(id);
    world.history.add(id, 'X', () => 'is down');
  }
}
