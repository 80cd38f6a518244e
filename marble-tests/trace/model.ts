/**
 * A model of Raft, written from the paper. It replays the trace of a cluster and throws at the
 * first event that Raft does not permit. It shares no code with the product, only the format of
 * traces.
 *
 * The trace must contain all nodes from their first start. Lines must be in causal order: as one
 * process wrote them, or as `replayNodes` merges them.
 */
import { onApply, onCommit, onRestore } from './commitments.js';
import {
  onPreVoteCallSent,
  onPreVoteReceived,
  onPreVoteReplySent,
  onRole,
  onTimeoutNowSent,
  onVoteCallSent,
  onVoteReceived,
  onVoteReplySent,
} from './elections.js';
import type { Line, LineOf } from './line.js';
import { comparePlaces, parseLine, sameConfig, sentBy } from './line.js';
import {
  checkContents,
  onAppend,
  onCallReceived,
  onCallSent,
  onNoticeSent,
  onReplySent,
} from './logs.js';
import type { ModelNode } from './model-node.js';
import { hold, Violation } from './rules.js';
import {
  onPersist,
  onPersisted,
  onSnapshot,
  onSnapshotReceived,
  onSnapshotSent,
  onStart,
} from './storage.js';
import { World } from './world.js';

/** Counts of lines and events: an empty trace proves nothing. */
export interface Summary {
  readonly lines: number;
  readonly events: ReadonlyMap<Line['event'], number>;
}

export class Model {
  private readonly world: World;
  private readonly events = new Map<Line['event'], number>();
  private lines = 0;

  /** `windowEntries`: how many of the latest committed entries to remember. */
  constructor(windowEntries?: number) {
    this.world = new World(windowEntries);
  }

  /** Replays the next line. Throws a Violation that names the rule and the line. */
  take(text: string): void {
    this.replayed(text, () => parsed(text));
  }

  /** The same for a parsed line. */
  takeLine(line: Line, text: string): void {
    this.replayed(text, () => line);
  }

  /** Whether what the line receives was sent recently. */
  wasSent(line: Line): boolean {
    return this.world.wasSent(line);
  }

  /** How many log indexes it remembers. It must not grow with the trace. */
  get remembered(): number {
    return this.world.remembered;
  }

  get summary(): Summary {
    return { lines: this.lines, events: this.events };
  }

  private replayed(text: string, read: () => Line): void {
    this.lines += 1;
    try {
      const line = read();
      this.events.set(line.event, (this.events.get(line.event) ?? 0) + 1);
      this.replay(line);
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      const { rule, detail } = error;
      const where = `line ${this.lines}, ${text.slice(0, 400)}`;
      throw new Violation(rule, `${detail} (${where})`, { cause: error });
    }
  }

  private replay(line: Line): void {
    const { world } = this;
    if (line.event === 'start') {
      checkState(onStart(world, line), line);
      return;
    }
    const node = world.nodes.get(line.node);
    const isNext = node?.run === line.run && node.line + 1 === line.line;
    hold(isNext, 'sequence', `line ${line.line} of run ${line.run} of ${line.node}`);
    apply(world, node, line);
    checkState(node, line);
  }
}

/** Replays a whole trace. */
export function replay(lines: Iterable<string>): Summary {
  const model = new Model();
  for (const line of lines) model.take(line);
  return model.summary;
}

function parsed(text: string): Line {
  try {
    return parseLine(text);
  } catch (error) {
    throw new Violation('format', (error as Error).message, { cause: error });
  }
}

function apply(world: World, node: ModelNode, line: Exclude<Line, LineOf<'start'>>): void {
  switch (line.event) {
    case 'becomeFollower':
    case 'becomeCandidate':
    case 'becomeLeader':
      checkConfig(node);
      onRole(world, node, line);
      return;
    case 'send':
      onSend(world, node, line);
      return;
    case 'receive':
      onReceive(world, node, line);
      return;
    case 'sendSnapshot':
      onSnapshotSent(node, line);
      world.onSent(sentBy(line));
      return;
    case 'receiveSnapshot':
      hold(world.wasSent(line), 'delivery', `a snapshot for ${node.id}`);
      onSnapshotReceived(node, line);
      return;
    case 'append':
      onAppend(world, node, line);
      return;
    case 'snapshot':
      onSnapshot(world, node, line);
      return;
    case 'persist':
      onPersist(world, node, line);
      checkConfig(node);
      return;
    case 'persisted':
      onPersisted(node, line);
      return;
    case 'commit':
      onCommit(world, node, line);
      return;
    case 'apply':
      checkConfig(node);
      checkContents(world, line.entries);
      onApply(node, line);
      return;
    case 'restore':
      onRestore(node, line);
      return;
    case 'configuration':
      node.config = line.config;
      node.configIndex = line.index;
      return;
  }
}

function onSend(world: World, node: ModelNode, line: LineOf<'send'>): void {
  const { id, term, disk } = node;
  const { message, to } = line;
  const isOwn = message.from === id && !to.includes(id) && to.length > 0;
  hold(isOwn, 'sender', `${id} sends as ${message.from} to ${to.join()}`);
  hold(message.term >= term, 'term', `${id} sends term ${message.term} in term ${term}`);
  const isDurable = message.term === term && disk.term === term;
  hold(isDurable, 'durability', `${id} sends term ${message.term}, its disk has ${disk.term}`);
  switch (message.type) {
    case 'preVoteCall':
      onPreVoteCallSent(node, message);
      break;
    case 'preVoteReply':
      onPreVoteReplySent(node, to, message);
      break;
    case 'requestVoteCall':
      onVoteCallSent(node, message);
      break;
    case 'requestVoteReply':
      onVoteReplySent(node, to, message);
      break;
    case 'appendEntriesCall':
      onCallSent(world, node, message);
      break;
    case 'appendEntriesReply':
      onReplySent(world, node, to, message);
      break;
    case 'removalNotice':
      onNoticeSent(world, node, to, message);
      break;
    case 'exclusionNotice':
      break;
    case 'timeoutNow':
      onTimeoutNowSent(node);
      break;
  }
  world.onSent(sentBy(line));
}

function onReceive(world: World, node: ModelNode, line: LineOf<'receive'>): void {
  const { message } = line;
  const wasSent = world.wasSent(line);
  hold(wasSent, 'delivery', `${node.id} receives a message that ${message.from} did not send`);
  if (message.type === 'appendEntriesCall') onCallReceived(node, message);
  if (message.type === 'timeoutNow') {
    // A delayed one of an older term must not lower it.
    node.timeoutNowTerm = Math.max(node.timeoutNowTerm, message.term);
  }
  if (message.type === 'preVoteCall' || message.type === 'preVoteReply') {
    onPreVoteReceived(node, message);
  }
  if (message.type === 'requestVoteCall' || message.type === 'requestVoteReply') {
    onVoteReceived(node, message);
  }
}

/** A node must use the latest configuration in its log or snapshot. */
function checkConfig({ id, config, configIndex, log, disk }: ModelNode): void {
  if (config === null) return;
  const { latestConfig, latestConfigIndex } = log;
  // The index of a compacted configuration may be that of the snapshot.
  const isThere = configIndex === latestConfigIndex || configIndex <= disk.log.base.position.index;
  const uses = `${id} uses ${JSON.stringify(config)} of index ${configIndex}`;
  const what = `${uses}, not ${JSON.stringify(latestConfig)} of ${latestConfigIndex}`;
  hold(isThere && sameConfig(config, latestConfig), 'configuration', what);
}

function checkState(node: ModelNode, line: Line): void {
  const { id, role, term, vote, commit, log } = node;
  node.line = line.line;
  const reported = { role: line.role, term: line.term, vote: line.vote, commit: line.commit };
  const known = { role, term, vote, commit };
  const what = `${id} reports ${JSON.stringify(reported)}, expected ${JSON.stringify(known)}`;
  hold(JSON.stringify(reported) === JSON.stringify(known), 'state', what);
  const [reportedLast, knownLast] = [line.last, log.last].map((place) => JSON.stringify(place));
  const last = `${id} reports last entry ${reportedLast}, expected ${knownLast}`;
  hold(comparePlaces(line.last, log.last) === 0, 'state', last);
  const config = node.config ?? log.latestConfig;
  hold(sameConfig(line.config, config), 'state', `the configuration of ${id}`);
}
