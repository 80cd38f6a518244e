/** Real loops with the default options in virtual time. A test controls their links and disks. */
import type { OperatorFunction, Subscriber, Subscription } from 'rxjs';
import { Observable, Subject } from 'rxjs';
import type { clock } from '../../../adapters/clock/clock.js';
import type { MemoryDisk, memoryStore } from '../../../adapters/storage/memory-store.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type * as core from '../../../lib/index.js';
import { Frames } from './frames.js';

/** The product under test: this source, or a release. */
export interface Product extends Pick<typeof core, 'loop' | 'raft' | 'Node'> {
  readonly clock: typeof clock;
  readonly memoryStore: typeof memoryStore;
  readonly MemoryDisk: typeof MemoryDisk;
}

/** A command is a number. A negative one stands for a large value. */
export type Command = number;

export interface Speed {
  readonly roundTripMs: number;
  readonly writeMs: number;
  /** Of each link, in each direction. */
  readonly megabitsPerSecond: number;
}

export const fast: Speed = { roundTripMs: 2, writeMs: 2, megabitsPerSecond: Infinity };

export interface ClusterOptions {
  readonly seed: number;
  /** One letter for each node. */
  readonly ids: string;
  /** The first voters. The other nodes wait until a leader adds them. Default: all. */
  readonly voters?: string | undefined;
  /** All disks have the entry of a first leader already. Default false. */
  readonly hasBegun?: boolean;
  readonly priorities?: Readonly<Record<string, core.Priority>> | undefined;
  readonly largeBytes?: number | undefined;
  /** Replaces a random number of a node's clock. */
  readonly jitter?: (id: string, drawn: number) => number;
  readonly onAction: (id: string, action: core.Action<Command>) => void;
}

interface Member {
  readonly node: core.Node<Command>;
  readonly request$: Subject<core.StateMachineInput<Command>>;
  readonly running: Subscription;
}

const smallBytes = 100;

export class Cluster {
  readonly time = new Frames();
  speed = fast;
  /** A link that does not work drops what is sent to it. */
  works: (from: string, to: string) => boolean = () => true;
  private readonly members = new Map<string, Member>();
  private readonly disks = new Map<string, MemoryDisk<Command>>();
  private readonly inboxes = new Map<string, Subscriber<core.NetworkInput<Command>>>();
  private readonly errors: unknown[] = [];

  constructor(
    private readonly product: Product,
    private readonly options: ClusterOptions,
  ) {
    for (const id of options.ids) this.start(id);
  }

  /** The nodes that run. */
  get nodes(): core.Node<Command>[] {
    return Array.from(this.members.values(), ({ node }) => node);
  }

  /** The leader with the highest term. */
  get leader(): core.Node<Command> | undefined {
    const leaders = this.nodes.filter(({ role }) => role === 'leader');
    return leaders.sort((a, b) => b.currentTerm - a.currentTerm)[0];
  }

  /** True if both nodes run, and each gets the messages of the other. */
  areLinked(a: string, b: string): boolean {
    if (!this.members.has(a) || !this.members.has(b)) return false;
    return a === b || (this.works(a, b) && this.works(b, a));
  }

  /** Without a leader, the request is lost. */
  request(input: core.StateMachineInput<Command>): void {
    const { leader } = this;
    if (leader !== undefined) this.members.get(leader.id)?.request$.next(input);
  }

  /** Throws the error of a loop that has failed. */
  runUntil(endMs: number): void {
    this.time.runUntil(endMs);
    if (this.errors.length > 0) throw this.errors[0];
  }

  kill(id: string): void {
    this.members.get(id)?.running.unsubscribe();
    this.members.delete(id);
  }

  /** Starts a node, with its disk if it has run before. */
  start(id: string): void {
    const { product, options, time: scheduler } = this;
    const { seed, ids, voters = ids, priorities, jitter } = options;
    const disk = this.disks.get(id) ?? this.newDisk(voters);
    this.disks.set(id, disk);
    const store = product.memoryStore(disk, { writeMs: () => this.speed.writeMs, scheduler });
    const config: core.RaftConfig<Command> = {
      id,
      ...store.recovered,
      ...(voters.includes(id) ? { initialVoters: Array.from(voters) } : {}),
      priority: priorities?.[id] ?? 1,
      sizeOf: (command) => this.sizeOf(command),
    };
    const node = new product.Node(config);
    const random = Random.of(seed, id.charCodeAt(0), node.generation);
    const draw = (): number => (jitter ? jitter(id, random.next()) : random.next());
    const request$ = new Subject<core.StateMachineInput<Command>>();
    const action$ = product.loop(
      product.raft(config, undefined, () => node),
      {
        clock: product.clock({ scheduler, random: draw }),
        storage: store.storage,
        network: this.network(id),
        stateMachine: () => request$,
      },
    );
    const running = action$.subscribe({
      next: (action) => options.onAction(id, action),
      error: (error: unknown) => this.errors.push(error),
    });
    this.members.set(id, { node, request$, running });
  }

  private newDisk(voters: string): MemoryDisk<Command> {
    const { product, options } = this;
    const disk = new product.MemoryDisk<Command>();
    if (!options.hasBegun) return disk;
    const config = { voters: Array.from(voters), newVoters: [], nonVoters: [] };
    const entries = {
      prevPosition: { term: 0, index: 0 },
      length: 2,
      terms: [{ index: 2, term: 1 }],
      configs: [{ index: 1, config }],
      commands: null,
    };
    const hardState = { currentTerm: 1, votedFor: null };
    disk.write({ type: 'persist', sequence: 1, hardState, entries, snapshot: null });
    return disk;
  }

  private sizeOf(command: Command | undefined): number {
    return (command ?? 0) < 0 ? (this.options.largeBytes ?? smallBytes) : smallBytes;
  }

  /** As on a TCP connection, a message waits until the link has sent the earlier ones. */
  private network(
    from: string,
  ): OperatorFunction<core.NetworkAction<Command>, core.NetworkInput<Command>> {
    const freeAt = new Map<string, number>();
    const send = (to: string, message: core.Message<Command>): void => {
      if (!this.works(from, to)) return;
      const startMs = Math.max(freeAt.get(to) ?? 0, this.time.now());
      const sentMs = startMs + this.transmissionMs(message);
      freeAt.set(to, sentMs);
      this.time.at(sentMs + this.speed.roundTripMs / 2, () =>
        this.inboxes.get(to)?.next({ type: 'received', message }),
      );
    };
    return (action$) =>
      new Observable((inbox) => {
        this.inboxes.set(from, inbox);
        return action$.subscribe((action) => {
          if (action.type === 'sendMessage') send(action.to, action.message);
          if (action.type !== 'broadcastMessage') return;
          for (const to of action.to) send(to, action.message);
        });
      });
  }

  private transmissionMs(message: core.Message<Command>): number {
    const { megabitsPerSecond } = this.speed;
    if (megabitsPerSecond === Infinity) return 0;
    const commands = message.type === 'appendEntriesCall' ? message.entries.commands : null;
    const bytes = (commands ?? []).reduce<number>((sum, each) => sum + this.sizeOf(each), 50);
    return (8 * bytes) / (1000 * megabitsPerSecond);
  }
}
