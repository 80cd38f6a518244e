/** Clients of a simulated cluster: they send requests to a leader, and retry at another node. */
import type { ClusterConfig } from '../../../../lib/index.js';
import { NotLeader, RequestError } from '../../../state-machine/state-machine.js';
import type { SimulatedStateMachine } from './application.js';
import { Random } from './faults.js';
import type {
  Operation,
  OperationHistory,
  TaggedCommand,
  TrackedState,
} from '../invariants/operations.js';
import type { Member } from './node.js';
import { randomStreams, type World } from './world.js';

export type SimulatedMember<State, Command> = Member<
  TrackedState<State>,
  TaggedCommand<Command>,
  unknown
>;

/** Called with null when the operation succeeded. */
type OnEnd = (error: unknown) => void;

export class Clients<State, Command> {
  /** True while a node lacks its data. Another change could make that node indispensable. */
  areChangesBlocked = false;
  private commands = 0;
  private readonly changes: { readonly operation: Operation; readonly config: ClusterConfig }[] =
    [];

  constructor(
    private readonly world: World,
    private readonly members: ReadonlyMap<string, SimulatedMember<State, Command>>,
    private readonly operations: OperationHistory,
    private readonly command: (random: Random, number: number) => Command,
  ) {}

  start(): void {
    for (let client = 0; client < this.world.profile.clients; client += 1) {
      this.scheduleRequest(client, 1);
    }
  }

  private scheduleRequest(client: number, number: number): void {
    const { time, seed, profile, decisions } = this.world;
    const random = Random.of(seed, randomStreams.client, client, number);
    time.after(random.next() * 2 * profile.clientGapMs, () => {
      if (decisions.faultsEnded) return;
      if (decisions.permits('call', `client ${client}`, number)) this.request(random);
      this.scheduleRequest(client, number + 1);
    });
  }

  private request(random: Random): void {
    const isRead = random.chance(this.world.profile.reads);
    const node = this.target(isRead, random);
    if (node === null) return;
    this.attempt(node, isRead ? null : this.nextCommand(random), random, 4);
  }

  /**
   * With two leaders, mostly reads from the older and writes to the newer, to expose stale reads.
   */
  private target(isRead: boolean, random: Random): string | null {
    if (random.chance(0.1)) return random.pick([...this.members.keys()]) ?? null;
    const leaders = this.world.checker.leaders.map(({ id }) => id);
    if (random.chance(0.3)) return random.pick(leaders) ?? null;
    return (isRead ? leaders[0] : leaders.at(-1)) ?? null;
  }

  /** If there are two leaders: writes to the newer one, then reads from the older one. */
  useBothLeaders(random: Random): void {
    const [oldest, ...newer] = this.world.checker.leaders;
    const newest = newer.at(-1);
    if (oldest === undefined || newest === undefined || this.world.decisions.faultsEnded) return;
    this.attempt(newest.id, this.nextCommand(random), random, 1);
    this.attempt(oldest.id, null, random, 1);
  }

  /** Sends many requests to one node at once. */
  burst(node: string, size: number, random: Random): void {
    for (let count = 0; count < size; count += 1) {
      this.attempt(node, random.chance(0.2) ? null : this.nextCommand(random), random, 3);
    }
  }

  private nextCommand(random: Random): Command {
    return this.command(random, (this.commands += 1));
  }

  /**
   * Writes a command, or reads if it is null. A retry is a new operation, because the first attempt
   * may have been applied.
   */
  private attempt(node: string, command: Command | null, random: Random, attempts: number): void {
    const { time, decisions, profile } = this.world;
    const retry = (error: unknown): void => {
      if (error === null || attempts <= 1 || decisions.faultsEnded) return;
      time.after(random.next() * 2 * profile.heartbeatMs, () => {
        const next = decisions.faultsEnded ? null : this.target(command === null, random);
        if (next !== null) this.attempt(next, command, random, attempts - 1);
      });
    };
    const member = this.members.get(node);
    // A paused node takes the request when it resumes.
    member?.time.enter(() => {
      const machine = member.running?.machine;
      if (machine === undefined) retry(new NotLeader(null));
      else if (command === null) this.read(node, machine, retry);
      else this.write(node, machine, command, retry);
    });
  }

  write(
    node: string,
    machine: SimulatedStateMachine<State, Command>,
    command: Command,
    onEnd: OnEnd,
  ): void {
    const operation = this.operations.begin('write', node);
    this.note(operation, 'p', 'receives write');
    machine.dispatch({ id: operation.id, command }).then(
      (result) => {
        this.operations.onWritten(operation, result);
        this.note(operation, 'd', 'completes write');
        onEnd(null);
      },
      (error: unknown) => this.onError(operation, error, onEnd),
    );
  }

  private read(node: string, machine: SimulatedStateMachine<State, Command>, onEnd: OnEnd): void {
    const operation = this.operations.begin('read', node);
    this.note(operation, 'r', 'receives read');
    machine.read().then(
      (state) => {
        this.operations.onRead(operation, state);
        this.note(operation, 'd', 'completes read');
        onEnd(null);
      },
      (error: unknown) => this.onError(operation, error, onEnd),
    );
  }

  /** Asks a node to change the configuration, while faults last. */
  changeConfig(node: string, config: ClusterConfig): void {
    this.members.get(node)?.time.enter(() => {
      if (this.world.decisions.faultsEnded || this.areChangesBlocked) return;
      this.requestConfig('change', node, config);
    });
  }

  /** Asks a leader for a step in the repair of a node, unless the leader is paused. */
  repairConfig(node: string, config: ClusterConfig): void {
    if (this.members.get(node)?.time.isPaused === false) this.requestConfig('change', node, config);
  }

  /** Asks a node to create the cluster. */
  createCluster(node: string, voters: readonly string[]): void {
    const config = { voters, newVoters: [], nonVoters: [] };
    this.members.get(node)?.time.enter(() => this.requestConfig('create', node, config));
  }

  /** Asks a leader to hand over to another node. */
  transferLeadership(node: string, target: string | null): void {
    const member = this.members.get(node);
    member?.time.enter(() => {
      if (member.running === null || this.world.decisions.faultsEnded) return;
      const operation = this.operations.begin('transfer', node);
      this.note(operation, 'T', `receives a transfer to ${target ?? 'any voter'},`);
      member.running.machine.transferLeadership(target).then(
        (leaderId) => {
          this.operations.end(operation, 'done');
          this.note(operation, 'd', `follows ${leaderId} and completes transfer`);
        },
        (error: unknown) => this.onError(operation, error, () => undefined),
      );
    });
  }

  /** Requested configurations without an answer: each may take effect at any moment. */
  get pendingConfigs(): ClusterConfig[] {
    return this.changes
      .filter(({ operation }) => operation.outcome === null)
      .map(({ config }) => config);
  }

  private requestConfig(kind: 'change' | 'create', node: string, config: ClusterConfig): void {
    const machine = this.members.get(node)?.running?.machine;
    if (machine === undefined) return;
    const operation = this.operations.begin(kind, node);
    this.changes.push({ operation, config });
    this.note(operation, 'm', 'receives change');
    const committed =
      kind === 'create' ? machine.createCluster(config.voters) : machine.changeConfig(config);
    committed.then(
      (position) => {
        const isCommitted = this.world.checker.commits.has(position);
        this.operations.onChanged(operation, position, isCommitted);
        this.note(operation, 'd', 'completes change');
      },
      (error: unknown) => this.onError(operation, error, () => undefined),
    );
  }

  private onError(operation: Operation, error: unknown, onEnd: OnEnd): void {
    if (error instanceof RequestError) {
      this.operations.end(operation, error.outcome);
      const mark = error.outcome === 'unknown' ? 'u' : 'x';
      this.note(operation, mark, `answers "${error.message}" to`);
      onEnd(error);
    } else {
      this.world.fail(`(E4) operation ${operation.id} ends with ${String(error)}`);
    }
  }

  private note({ id, node }: Operation, mark: string, text: string): void {
    this.world.history.digest.add(id);
    this.world.history.add(node, mark, () => `${text} ${id}`);
  }
}
