/** One real `Node`, with a disk, a state machine and a client. Nothing happens by itself. */
import { PlainNode } from '../../../adapters/tools/lab/run/rules.js';
import type {
  Action,
  ClusterConfig,
  Input,
  LogEntries,
  NodeId,
  RaftConfig,
  Recovered,
} from '../../../lib/index.js';
import { ConfigError, Node, positionedEntries } from '../../../lib/index.js';
import { Disk } from '../../lib/disk.js';
import type { Envelope, Event } from './events.js';
import type { Fact } from './properties.js';
import { Tally } from './quorums.js';
import { brokenTransition, firstRemovedIndex } from './transitions.js';
import type { View } from './view.js';
import { viewOf } from './view.js';

type Config = Partial<RaftConfig<string, string>>;

export type Output = Envelope | Fact;

export interface Setup {
  /** The initial voters. Other nodes wait until they are added. */
  readonly voters: readonly NodeId[];
  readonly config?: Config;
  /** What `c` proposes. */
  readonly change?: ClusterConfig | ((current: ClusterConfig) => ClusterConfig) | undefined;
  /** Without the rules for lost data, as a `raft` without `recovered`. */
  readonly isPlain?: boolean;
  /** A voter whose messages also go to a second process. Its name is the capital letter. */
  readonly doubled?: NodeId;
  /** The target of `h`. By default, the leader chooses one. */
  readonly successor?: NodeId;
  readonly member?: typeof Member;
}

export class Member {
  protected node: Node<string, string>;
  protected disk = new Disk<string, string>();
  /** The state machine lists all entries that it has applied. */
  private state = '';
  private commands = 0;
  private tally = new Tally();
  private isJoining = false;
  private outputs: Output[] = [];
  readonly id: NodeId;
  private isFounder: boolean;
  private isDown = false;
  /** It has lost data, so it may end with a ConfigError. */
  private isReplaced = false;
  private backup: Recovered<string, string> | null = null;

  constructor(
    readonly name: string,
    protected readonly setup: Setup,
  ) {
    this.id = name.toLowerCase();
    this.isFounder = setup.voters.includes(this.id);
    this.node = this.start({ generation: 0 });
    this.takeActions();
  }

  /** The events that need no message, and that no bound counts. */
  get freeEvents(): Event[] {
    if (this.isDown) return [];
    return this.disk.writes.length > 0 ? ['m', 'w'] : ['m'];
  }

  /** Returns the messages that the node sends, and the facts that it states. */
  perform(event: Event): Output[] {
    this.outputs = [];
    try {
      this.handle(event);
    } catch (error) {
      // A doubled founder is the one without data if only the other process has voted.
      const lacksData =
        this.isReplaced ||
        (this.id === this.setup.doubled && this.node.log.lastPosition.term === 0);
      if (lacksData && error instanceof ConfigError) {
        this.end();
        this.outputs = [{ type: 'excluded', id: this.name }];
      } else this.fail(`(E) ${this.id} throws: ${(error as Error).message}`);
    }
    return this.outputs;
  }

  protected handle(event: Event): void {
    if (event === 'x') this.restart();
    else if (event === 'e' || event === 'n') this.wipe(event === 'e');
    else if (event === 'o') this.replace(diskOf(this.backup ?? this.saved));
    else if (this.isDown) return;
    else if (event === 'k') this.backup = this.saved;
    else if (event === 'z') this.end();
    else if (event === 'j') this.isJoining = true;
    else {
      const input = this.inputOf(event);
      if (input !== null) this.handleInput(input);
    }
  }

  /** What a restart would find. */
  private get saved(): Recovered<string, string> {
    const recovered = this.disk.recover();
    this.disk.generation -= 1;
    return recovered;
  }

  private wipe(mayFound: boolean): void {
    this.isFounder &&= mayFound;
    this.replace(new Disk());
  }

  private replace(disk: Disk<string, string>): void {
    this.disk = disk;
    this.backup = null;
    this.isReplaced = true;
    this.outputs.push({ type: 'replaced', id: this.name });
    this.restart();
  }

  /** The restart makes all ended processes with the same disk equal. */
  private end(): void {
    this.restart();
    this.disk.crash(0);
    this.outputs = [];
    this.isDown = true;
  }

  private inputOf(event: Event): Input<string, string> | null {
    const { node, disk, setup } = this;
    if (typeof event === 'object') {
      if (event.type === 'read') return { type: 'readRequested', reads: event.after };
      return event.input.type === 'start' ? null : event.input;
    }
    switch (event) {
      case 'w':
        return disk.writes.length > 0 ? { type: 'persisted', sequence: disk.complete() } : null;
      case 'm':
        return { type: 'minimumElapsed' };
      case 't':
        return { type: 'timedOut' };
      case 'p':
        return node.role === 'leader' ? this.nextCommand() : null;
      case 'c': {
        const { change } = setup;
        const config = typeof change === 'function' ? change(node.config) : change;
        return config ? { type: 'configProposed', proposal: 0, config } : null;
      }
      case 'u':
        return { type: 'configProposed', proposal: 0, config: unsafeChangeOf(node.config) };
      case 'h':
        return { type: 'transferLeadership', proposal: 0, target: setup.successor ?? null };
      case 's':
        return { type: 'snapshotTaken', index: node.appliedIndex, data: this.state };
      default:
        return null;
    }
  }

  protected nextCommand(): Input<string, string> {
    this.commands += 1;
    return { type: 'proposed', proposal: this.commands, commands: [`${this.id}${this.commands}`] };
  }

  protected handleInput(input: Input<string, string>): void {
    const { node, tally } = this;
    const before = viewOf(node);
    if (input.type === 'received') tally.onReceived(input.message, before);
    if (input.type === 'readRequested') tally.onReadRequested(before);
    node.handle(input);
    const after = viewOf(node);
    // Only a network can tell two processes apart that both have the data of their id.
    const isSecond = this.name !== this.id && this.isReplaced;
    if (isSecond && (node['state'].own.copy?.isConfirmed || node.role === 'leader'))
      return this.end();
    this.check('T', brokenTransition(before, input, after));
    this.onStep(before, after);
    if (this.isJoining) this.isJoining = false;
    else this.takeActions();
    if (node.role === 'follower') this.tally = new Tally();
  }

  private onStep(before: View, after: View): void {
    const { id, disk, outputs } = this;
    const { role, term, base, terms, commitIndex } = after;
    if (term !== before.term) this.tally = new Tally();
    const hasLed = before.role === 'leader' && term === before.term;
    if (firstRemovedIndex(before, after) !== null) {
      if (hasLed) this.fail(`(9) Leader Append-Only: ${id} removes entries from its log`);
      outputs.push({ type: 'truncated', id });
    }
    if (hasLed && role === 'leader') this.check('Q', this.tally.onAppended(before, after));
    if (!hasLed && role === 'leader') {
      outputs.push({ type: 'elected', id: this.name, term, base: base.index, terms });
      this.check(
        'Q',
        this.tally.onElected(after, disk.currentTerm === term && disk.votedFor === id),
      );
    }
    if (commitIndex <= before.commitIndex) return;
    const position = this.node.log.positionAt(commitIndex);
    if (position === null) return this.fail(`(5) ${id} commits beyond the end of its log`);
    outputs.push({ type: 'committed', position, term });
    if (role === 'leader')
      this.check('Q', this.tally.onCommitted(before, after, disk.has(position)));
  }

  private start(recovered: Config): Node<string, string> {
    const { id, setup } = this;
    const first = this.isFounder && { initialVoters: setup.voters };
    return new (setup.isPlain ? PlainNode : Node)({ ...setup.config, ...first, ...recovered, id });
  }

  protected restart(config: Config = {}): void {
    this.disk.crash(0);
    this.node = this.start({ ...this.disk.recover(), ...config });
    this.state = '';
    this.tally = new Tally();
    this.isJoining = this.isDown = false;
    this.takeActions();
  }

  private takeActions(): void {
    do for (const action of this.node.take()) this.onAction(action);
    while (this.node.isMoreDue);
    this.checkDisk();
  }

  /** After a turn, the node has issued each write, and it knows which entries are durable. */
  private checkDisk(): void {
    const { id, node, disk } = this;
    const durable = node.log.positionAt(node.durableIndex);
    if (durable !== null && !disk.has(durable)) {
      this.fail(`(8) ${id} counts an entry as durable that is not`);
    }
    if (disk.writes.length > 0) return;
    const { lastPosition: last } = node.log;
    const hasVote = disk.currentTerm === node.currentTerm && disk.votedFor === node.votedFor;
    if (!hasVote || disk.lastIndex !== last.index || !disk.has(last)) {
      this.fail(`(8) ${id} has no pending write, but its disk differs from its memory`);
    }
  }

  private onAction(action: Action<string, string>): void {
    const { id, disk, outputs } = this;
    switch (action.type) {
      case 'persist':
        disk.writes.push(action);
        if (action.entries !== null) outputs.push(...this.factsOf(action.entries));
        return;
      case 'sendMessage':
      case 'broadcastMessage':
        this.tally.onSent(action.message);
        for (const to of [action.to].flat()) {
          const missing = disk.missingFor(action.message, to);
          if (missing !== null) this.fail(`(8) ${id} sends ${missing} that is not durable`);
          this.send(to, { type: 'received', message: action.message });
        }
        return;
      case 'installSnapshot': {
        const { to, term, snapshot } = action;
        this.send(to, { type: 'snapshotReceived', from: id, term, snapshot });
        this.send(id, { type: 'snapshotSent', to });
        return;
      }
      case 'accepted': {
        // The client takes its command for done when an entry with this position is applied.
        const { firstPosition: position, proposal } = action;
        const entry = `${id}${proposal}`;
        if (proposal > 0) outputs.push({ type: 'logged', position, after: position.term, entry });
        return;
      }
      case 'restore':
        this.state = action.snapshot.data;
        outputs.push({ type: 'restored', id });
        outputs.push({ type: 'applied', index: action.snapshot.position.index, state: this.state });
        return;
      case 'apply':
        for (const fact of this.factsOf(action.entries)) {
          const { term, index } = fact.position;
          if (!disk.has(fact.position)) this.fail(`(8) ${id} applies an entry that is not durable`);
          this.state += `${term}.${index} ${fact.entry}; `;
          outputs.push(fact, { type: 'applied', index, state: this.state });
        }
        for (const { index } of action.entries.configs) {
          outputs.push({ type: 'reconfigured', index });
        }
        return;
      case 'readReady':
        outputs.push({ type: 'answered', id });
        this.check('Q', this.tally.onReadsAnswered(action.reads.length, viewOf(this.node)));
        if (action.reads.some((after) => after > Math.min(action.index, this.node.appliedIndex))) {
          this.fail(`(linearizable) ${id} answers a read with a stale state`);
        }
        return;
      case 'dropped':
        if (['contradiction', 'invalid', 'fromSelf'].includes(action.reason)) {
          this.fail(`(H) ${id} drops a message of ${action.from}: ${action.reason}`);
        }
        return;
      default:
    }
  }

  private factsOf(entries: LogEntries<string>): Extract<Fact, { type: 'logged' }>[] {
    const { log } = this.node;
    return [...positionedEntries(entries)].map(({ position, entry }) => ({
      type: 'logged',
      position,
      after: (log.positionAt(position.index - 1) ?? entries.prevPosition).term,
      entry: entry.type === 'command' ? entry.command : JSON.stringify(entry),
    }));
  }

  protected send(to: NodeId, input: Envelope['input']): void {
    this.outputs.push({ type: 'envelope', to, input });
    if (to === this.setup.doubled) this.send(to.toUpperCase(), input);
  }

  private check(group: 'Q' | 'T', broken: string | null): void {
    if (broken !== null) this.fail(`(${group}) ${this.id} ${broken}`);
  }

  private fail(rule: string): void {
    this.outputs.push({ type: 'broken', rule });
  }
}

/** A disk with this content, which is marked as a copy. */
function diskOf(content: Recovered<string, string>): Disk<string, string> {
  const { generation, snapshot, entries, ...hardState } = content;
  const disk = new Disk<string, string>();
  disk.generation = generation - 1;
  const write = { sequence: 0, hardState: { ...hardState, isCopy: true }, snapshot, entries };
  disk.writes.push({ type: 'persist', ...write });
  disk.complete();
  return disk;
}

/** Leaves one voter, although the others are a quorum: the first of three, or else a new node. */
function unsafeChangeOf({ voters, nonVoters }: ClusterConfig): ClusterConfig {
  const kept = voters.length >= 3 ? voters.slice(0, 1) : ['z'];
  const others = [...voters, ...nonVoters].filter((id) => !kept.includes(id));
  return { voters: kept, newVoters: [], nonVoters: others };
}
