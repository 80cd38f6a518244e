/**
 * A cluster of real nodes whose disks, network and timers are driven by the test: nothing is
 * written, delivered or timed out by itself.
 *
 * Every step checks that a term has at most one leader (§5.2), that messages leave only after the
 * state that they depend on is durable (Figure 2), that all nodes apply the same entries (§5.4.3),
 * and, by freezing them, that no node changes an input or an action afterwards.
 */
import type { LogEntry, NetworkInput, NodeId, RaftConfig } from '../../lib/index.js';
import { Node, positionedEntries } from '../../lib/index.js';
import { Disk } from './disk.js';
import type { TestNode, TestInput, TestAction } from './alphabet.js';
import { minimumElapsed, only, persisted, proposed, snapshotTaken, timedOut } from './alphabet.js';

type Config = Partial<RaftConfig<string, string>>;

export interface Options {
  readonly voters: number;
  /** Nodes handle all inputs that arrive together in one turn, instead of one turn each. */
  readonly batched: boolean;
}

/** For `describe.each(sizes)('$voters voters, batched: $batched', …)`. */
export const sizes: readonly Options[] = [
  { voters: 3, batched: false },
  { voters: 3, batched: true },
  { voters: 5, batched: false },
  { voters: 5, batched: true },
];

/** A message or a snapshot in the network. */
export interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly input: NetworkInput<string, string>;
}

/** Selects envelopes by all given fields. `type` is that of the message, or 'snapshot'. */
export interface Filter {
  readonly from?: NodeId;
  readonly to?: NodeId;
  readonly type?: string;
}

interface Member {
  node: TestNode;
  readonly disk: Disk<string, string>;
  /** The commands that the state machine has applied in this run, with their indexes. */
  applied: readonly { readonly index: number; readonly command: string }[];
  /** All actions in all runs. */
  readonly actions: TestAction[];
}

const maxSteps = 10_000;

export class ManualCluster {
  readonly ids: readonly NodeId[];
  /** Oldest first. */
  inFlight: Envelope[] = [];
  /** Everything that was ever sent. */
  readonly sent: Envelope[] = [];
  private readonly batched: boolean;
  private readonly members = new Map<NodeId, Member>();
  private readonly leaders = new Map<number, NodeId>();
  private readonly committed = new Map<number, string>();
  private isolated: readonly NodeId[] = [];
  private proposals = 0;

  constructor(
    { voters = 3, batched = false }: Partial<Options> = {},
    private readonly config: Config | ((id: NodeId) => Config) = {},
  ) {
    this.batched = batched;
    this.ids = ['a', 'b', 'c', 'd', 'e', 'f'].slice(0, voters);
    for (const id of this.ids) this.start(id, { initialVoters: this.ids });
  }

  /** Starts a node with an empty disk. Without `initialVoters` it waits until it is added. */
  start(id: NodeId, config: Config = {}): void {
    const common = typeof this.config === 'function' ? this.config(id) : this.config;
    const all = { ...config, ...common, id };
    const { currentTerm = 0, votedFor = null, entries = null, snapshot = null } = all;
    const disk = new Disk<string, string>();
    const { clusterId, isCopy } = all;
    const hardState = {
      currentTerm,
      votedFor,
      ...(clusterId && { clusterId }),
      ...(isCopy && { isCopy }),
    };
    disk.writes.push({ type: 'persist', sequence: 0, hardState, entries, snapshot });
    disk.complete();
    const actions = this.members.get(id)?.actions ?? [];
    this.members.set(id, { node: new Node(all), disk, applied: [], actions });
    this.take(id);
    this.persist(id);
  }

  /** Restarts a node whose disk has lost everything. Committed entries may be lost with it. */
  wipe(id: NodeId): void {
    this.committed.clear();
    this.start(id, { initialVoters: this.ids });
  }

  /** Restarts a node. Of its pending writes only the oldest `kept` have reached the disk. */
  crash(id: NodeId, kept = 0): void {
    const member = this.member(id);
    member.disk.crash(kept);
    const common = typeof this.config === 'function' ? {} : this.config;
    member.node = new Node({ ...common, ...member.disk.recover(), id });
    member.applied = [];
    this.take(id);
  }

  node(id: NodeId): TestNode {
    return this.member(id).node;
  }

  disk(id: NodeId): Disk<string, string> {
    return this.member(id).disk;
  }

  actions<T extends TestAction['type']>(
    id: NodeId,
    type: T,
  ): Extract<TestAction, { readonly type: T }>[] {
    return only(this.member(id).actions, type);
  }

  allActions(id: NodeId): readonly TestAction[] {
    return this.member(id).actions;
  }

  /** The log after the snapshot: no-op entries as `#term`, configurations as `config`. */
  log(id: NodeId): string[] {
    const { log } = this.node(id);
    const entries = log.slice(log.snapshotPosition.index, log.lastPosition.index);
    return [...positionedEntries(entries)].map(({ entry }) => labelOf(entry));
  }

  /** The commands that the state machine of a node has applied. */
  commands(id: NodeId): string[] {
    return this.member(id).applied.map(({ command }) => command);
  }

  handle(id: NodeId, ...inputs: readonly TestInput[]): TestAction[] {
    const { node } = this.member(id);
    for (const input of inputs) freeze(input);
    if (!this.batched && inputs.length > 1)
      return inputs.flatMap((input) => this.handle(id, input));
    for (const input of inputs) node.handle(input);
    return this.take(id);
  }

  /** As `handle`, then runs the cluster until nothing is pending. */
  run(id: NodeId, ...inputs: readonly TestInput[]): TestAction[] {
    const actions = this.handle(id, ...inputs);
    this.settle();
    return actions;
  }

  /** Each command is a proposal of its own. */
  propose(id: NodeId, ...commands: readonly string[]): TestAction[] {
    return this.handle(id, ...commands.map((command) => proposed(++this.proposals, command)));
  }

  heartbeat(id: NodeId): TestAction[] {
    this.node(id).heartbeat();
    return this.take(id);
  }

  snapshot(id: NodeId, index: number): TestAction[] {
    const state = this.member(id).applied.filter((each) => each.index <= index);
    return this.handle(id, snapshotTaken(index, JSON.stringify(state)));
  }

  /** Completes the oldest pending writes, by default all. */
  persist(id: NodeId, count = Infinity): TestAction[] {
    const { disk } = this.member(id);
    const inputs: TestInput[] = [];
    while (inputs.length < count && disk.writes.length > 0) inputs.push(persisted(disk.complete()));
    return this.handle(id, ...(this.batched ? inputs.slice(-1) : inputs));
  }

  /** Removes envelopes from the network, so that they are lost or can be delivered later. */
  intercept(filter: Filter = {}): Envelope[] {
    const taken = this.inFlight.filter((each) => matches(each, filter));
    this.inFlight = this.inFlight.filter((each) => !taken.includes(each));
    return taken;
  }

  /** Delivers these envelopes in this order. */
  deliver(which: Filter | readonly Envelope[] = {}): void {
    const envelopes = Array.isArray(which)
      ? (which as Envelope[])
      : this.intercept(which as Filter);
    for (const to of this.batched ? new Set(envelopes.map((each) => each.to)) : []) {
      this.handle(to, ...envelopes.filter((each) => each.to === to).map((each) => each.input));
    }
    if (!this.batched) for (const { to, input } of envelopes) this.handle(to, input);
    for (const { from, to, input } of envelopes) {
      if (input.type === 'snapshotReceived') this.handle(from, { type: 'snapshotSent', to });
    }
  }

  /** Until `heal`, these nodes reach only each other. */
  isolate(...ids: readonly NodeId[]): void {
    this.isolated = ids;
  }

  heal(): void {
    this.isolated = [];
  }

  /**
   * Completes one write or delivery among these nodes, by default all. Loses all messages between
   * them and others. Returns false if nothing was pending.
   */
  step(...ids: readonly NodeId[]): boolean {
    const here = ids.length === 0 ? [...this.members.keys()] : ids;
    const isCut = ({ from, to }: Envelope): boolean =>
      this.isolated.includes(from) !== this.isolated.includes(to);
    this.inFlight = this.inFlight.filter(
      (each) => here.includes(each.to) && here.includes(each.from) && !isCut(each),
    );
    const writer = here.find((id) => this.disk(id).writes.length > 0);
    const [next] = this.inFlight;
    if (writer !== undefined) this.persist(writer, this.batched ? Infinity : 1);
    else if (next === undefined) return false;
    else if (this.batched) this.deliver({ to: next.to });
    else this.deliver(this.inFlight.splice(0, 1));
    return true;
  }

  /** Steps until nothing is pending. */
  settle(...ids: readonly NodeId[]): void {
    for (let steps = 0; this.step(...ids); steps += 1) {
      if (steps > maxSteps) throw new Error(`still busy after ${maxSteps} steps`);
    }
  }

  /** The node starts an election, after the others' minimum election timeouts have elapsed. */
  campaign(id: NodeId, ...voters: readonly NodeId[]): void {
    const others = voters.length === 0 ? [...this.members.keys()] : voters;
    for (const other of others) if (other !== id) this.handle(other, minimumElapsed);
    this.handle(id, timedOut);
    this.settle(id, ...others);
  }

  /** The node becomes leader with the votes of these nodes, by default all. */
  elect(id: NodeId, ...voters: readonly NodeId[]): void {
    this.campaign(id, ...voters);
    if (this.node(id).role !== 'leader') throw new Error(`${id} is not elected`);
  }

  private take(id: NodeId): TestAction[] {
    const { node, actions } = this.member(id);
    const taken: TestAction[] = [];
    do taken.push(...node.take());
    while (node.isMoreDue);
    actions.push(...taken);
    for (const action of taken) this.perform(id, freeze(action));
    if (node.role === 'leader') {
      const leader = this.leaders.get(node.currentTerm) ?? id;
      check(leader === id, `${leader} and ${id} lead in term ${node.currentTerm}`);
      this.leaders.set(node.currentTerm, id);
    }
    return taken;
  }

  private perform(id: NodeId, action: TestAction): void {
    const member = this.member(id);
    if (action.type === 'persist') member.disk.writes.push(action);
    if (action.type === 'restore') {
      member.applied = JSON.parse(action.snapshot.data) as Member['applied'];
    }
    if (action.type === 'apply') this.apply(id, action);
    if (action.type === 'sendMessage' || action.type === 'broadcastMessage') this.send(id, action);
    if (action.type !== 'installSnapshot') return;
    const { to, term, snapshot } = action;
    this.post({ from: id, to, input: { type: 'snapshotReceived', from: id, term, snapshot } });
  }

  private send(
    from: NodeId,
    { to, message }: Extract<TestAction, { type: 'sendMessage' | 'broadcastMessage' }>,
  ): void {
    const { disk } = this.member(from);
    for (const peer of [to].flat()) {
      const missing = disk.missingFor(message, peer);
      check(missing === null, `${from} sends ${missing} that is not durable`);
      this.post({ from, to: peer, input: { type: 'received', message } });
    }
  }

  private post(envelope: Envelope): void {
    check(envelope.from !== envelope.to, `${envelope.from} sends to itself`);
    this.inFlight.push(envelope);
    this.sent.push(envelope);
  }

  private apply(id: NodeId, { entries }: Extract<TestAction, { type: 'apply' }>): void {
    const member = this.member(id);
    for (const { position, entry } of positionedEntries(entries)) {
      const { index, term } = position;
      const label = `${labelOf(entry)} of term ${term}`;
      const before = this.committed.get(index) ?? label;
      check(label === before, `${id} applies ${label} at ${index}, not ${before}`);
      check(member.disk.has(position), `${id} applies an entry that is not durable`);
      this.committed.set(index, label);
      if (entry.type !== 'command') continue;
      member.applied = [...member.applied, { index, command: entry.command }];
    }
  }

  private member(id: NodeId): Member {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`there is no node ${id}`);
    return member;
  }
}

function matches({ from, to, input }: Envelope, filter: Filter): boolean {
  const type = input.type === 'received' ? input.message.type : 'snapshot';
  const actual = { from, to, type };
  return Object.entries(filter).every(([key, value]) => actual[key as keyof Filter] === value);
}

function labelOf(entry: LogEntry<string>): string {
  if (entry.type === 'term') return `#${entry.term}`;
  return entry.type === 'config' ? 'config' : entry.command;
}

function check(condition: boolean, message: string): void {
  if (!condition) throw new Error(message);
}

function freeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  Object.freeze(value);
  for (const part of Object.values(value) as unknown[]) freeze(part);
  return value;
}
