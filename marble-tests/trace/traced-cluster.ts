/**
 * A cluster that writes a trace: the real `raft`, `loop` and adapters, on stores and a network in
 * memory, in virtual time. The same seed gives the same trace.
 */
import type { OperatorFunction, SchedulerLike } from 'rxjs';
import { filter, finalize, map, pipe, Subscription, VirtualTimeScheduler } from 'rxjs';
import { clock } from '../../adapters/clock/clock.js';
import { stateMachine, type StateMachine } from '../../adapters/state-machine/state-machine.js';
import type { MemoryNetworkOptions } from '../../adapters/network/memory-network.js';
import {
  duplication,
  latency,
  loss,
  memoryNetwork,
} from '../../adapters/network/memory-network.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import { Recorder } from '../../adapters/trace/recorder.js';
import { traced } from '../../adapters/trace/trace.js';
import type {
  Action,
  ClusterConfig,
  Limits,
  LogPosition,
  Recovered,
  StorageAction,
  StorageInput,
} from '../../lib/index.js';
import { loop, raft, toJointConsensus } from '../../lib/index.js';
import { Random } from '../../adapters/testing/simulation/faults.js';

type State = readonly string[];
type Block = readonly string[];
type List = StateMachine<State, string, number>;

export interface ClusterOptions {
  readonly seed?: number;
  /** The initial voters. Default a, b, c. */
  readonly voters?: readonly string[];
  readonly limits?: Partial<Limits>;
  /** Whether nodes batch the inputs of a turn. */
  readonly turns?: boolean;
  readonly snapshotEvery?: number;
  /** Disks that acknowledge writes without keeping them. */
  readonly losesWrites?: boolean;
  /** Default true. */
  readonly traced?: boolean;
  /** Whether lines have the virtual time. Default false. */
  readonly withTimes?: boolean;
  /** Probabilities. */
  readonly loss?: number;
  readonly duplication?: number;
  /** Maximum durations of a message and a write. */
  readonly latencyMs?: number;
  readonly writeMs?: number;
}

interface Running {
  readonly list: List;
  readonly subscription: Subscription;
  role: string;
  config: ClusterConfig | null;
}

export class TracedCluster {
  /** The trace of all nodes, in the order of their events. */
  readonly lines: string[] = [];
  readonly random: Random;
  /** What the recorder of each node has written, with `withTimes`. */
  readonly recordings = new Map<string, string[]>();
  /** Errors that ended nodes. */
  readonly errors: unknown[] = [];
  /** The actions of all nodes, in order. */
  readonly actions: (readonly [string, Action<Block, State>])[] = [];
  private readonly time = new VirtualTimeScheduler();
  readonly disks = new Map<string, MemoryDisk<Block, State>>();
  private readonly running = new Map<string, Running>();
  private readonly network;
  private away: readonly string[] = [];
  private command = 0;

  constructor(private readonly options: ClusterOptions = {}) {
    this.random = new Random(options.seed ?? 1);
    this.network = memoryNetwork<Block, State>({ link: this.link });
    for (const id of this.voters) this.start(id);
  }

  get voters(): readonly string[] {
    return this.options.voters ?? ['a', 'b', 'c'];
  }

  private readonly link: NonNullable<MemoryNetworkOptions<Block, State>['link']> = () => {
    const { options, time: scheduler } = this;
    const random = (): number => this.random.next();
    return pipe(
      loss(options.loss ?? 0, random),
      duplication(options.duplication ?? 0, random),
      latency({ minimumMs: 1, jitterMs: options.latencyMs ?? 0, random, scheduler }),
      filter(({ from, to }) => this.away.includes(from) === this.away.includes(to)),
    );
  };

  /** Starts a new node, or restarts one with its disk. */
  start(id: string, recovered: Partial<Recovered<Block, State>> = {}): void {
    if (this.running.has(id)) return;
    const { time: scheduler } = this;
    const { turns = false, traced: isTraced = true, writeMs: longestMs = 1 } = this.options;
    const random = (): number => this.random.next();
    const disk = this.disks.get(id) ?? new MemoryDisk<Block, State>();
    this.disks.set(id, disk);
    const writeMs = (): number => 1 + Math.floor(random() * longestMs);
    const survivors = (count: number): number => this.random.below(count + 1);
    const store = memoryStore(disk, { writeMs, scheduler, survivors });
    const list: List = stateMachine({
      reducer: (state: State, command: string) => ({
        state: [...state, command],
        result: state.length,
      }),
      initialState: [],
      snapshotEvery: { entries: this.options.snapshotEvery ?? Infinity, bytes: Infinity },
    });
    const config = {
      ...store.recovered,
      ...recovered,
      id,
      limits: { promotionLag: 5, trailingEntries: 1, ...this.options.limits },
      ...(this.voters.includes(id) ? { initialVoters: this.voters } : {}),
    };
    const turn: SchedulerLike | undefined = turns ? scheduler : undefined;
    const write = (line: string): number => this.lines.push(line);
    const now = this.options.withTimes === true ? () => scheduler.now() : undefined;
    const options = isTraced ? { ...config, write, ...(now && { now }) } : null;
    const recording = this.recordings.get(id) ?? [];
    this.recordings.set(id, recording);
    const recorder = now && new Recorder({ now, write: (line) => void recording.push(line) });
    const core = traced(raft<Block, State>(config, turn, recorder?.create), options);
    const adapters = {
      clock: clock({ random, scheduler }),
      storage: this.options.losesWrites === true ? forgetfulStorage : store.storage,
      network: this.network.node(id),
      stateMachine: list.adapter,
    };
    const subscription = new Subscription();
    // Subscribing emits the first actions synchronously, and `onAction` needs the entry.
    this.running.set(id, { list, subscription, role: 'follower', config: null });
    subscription.add(
      loop(core, adapters)
        .pipe(finalize(() => this.running.delete(id)))
        .subscribe({
          next: (action) => this.onAction(id, action),
          error: (error: unknown) => this.errors.push(error),
        }),
    );
  }

  private onAction(id: string, action: Action<Block, State>): void {
    this.actions.push([id, action]);
    const running = this.running.get(id);
    if (running === undefined) return;
    if (action.type === 'roleChanged') running.role = action.role;
    if (action.type === 'configChanged') running.config = action.config;
  }

  /** Restarts a node with an empty disk. It votes when it has this entry again. */
  loseDisk(id: string, lostPosition: LogPosition): void {
    this.crash(id);
    const generation = (this.disks.get(id)?.recovered.generation ?? 0) + 1;
    this.disks.delete(id);
    this.start(id, { generation, currentTerm: lostPosition.term, lostPosition });
  }

  crash(id: string): void {
    this.running.get(id)?.subscription.unsubscribe();
    this.running.delete(id);
  }

  isUp(id: string): boolean {
    return this.running.has(id);
  }

  /** Separates these nodes from all others. Without arguments: ends the partition. */
  isolate(...ids: readonly string[]): void {
    this.away = ids;
  }

  get now(): number {
    return this.time.now();
  }

  /** Advances virtual time. */
  run(ms: number): void {
    this.time.maxFrames = this.time.frame + ms;
    this.time.flush();
    this.time.frame = this.time.maxFrames;
  }

  get leaders(): string[] {
    return [...this.running].filter(([, { role }]) => role === 'leader').map(([id]) => id);
  }

  /** Runs until there is exactly one leader. */
  leader(): string {
    for (let count = 0; count < 200; count += 1) {
      const [leader] = this.leaders;
      if (leader !== undefined && this.leaders.length === 1) return leader;
      this.run(50);
    }
    throw new Error('no leader in 10 seconds');
  }

  propose(id: string): void {
    const command = `command ${(this.command += 1)}`;
    this.running.get(id)?.list.dispatch(command).catch(ignore);
  }

  /** Asks a node to create the cluster. */
  create(id: string, voters: readonly string[]): void {
    this.running.get(id)?.list.createCluster(voters).catch(ignore);
  }

  /** Changes the voters. Starts added nodes first. */
  change(id: string, adding: readonly string[], removing: readonly string[]): void {
    for (const each of adding) this.start(each);
    const { list, config } = this.running.get(id) ?? {};
    if (list === undefined || !config) return;
    list.changeConfig(toJointConsensus(config, adding, removing)).catch(ignore);
  }

  listen(id: string, nonVoters: readonly string[]): void {
    for (const each of nonVoters) this.start(each);
    const { list, config } = this.running.get(id) ?? {};
    if (list === undefined || !config) return;
    list.changeConfig({ ...config, nonVoters }).catch(ignore);
  }

  transfer(id: string): void {
    this.running.get(id)?.list.transferLeadership(null).catch(ignore);
  }

  applied(id: string): State {
    return this.running.get(id)?.list.state ?? [];
  }

  stop(): void {
    for (const id of [...this.running.keys()]) this.crash(id);
  }
}

const forgetfulStorage: OperatorFunction<StorageAction<Block, State>, StorageInput> = map(
  ({ sequence }) => ({ type: 'persisted', sequence }),
);

function ignore(): void {
  // The trace shows the outcome of requests.
}
