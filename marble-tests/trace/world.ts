/**
 * The history of the whole cluster. It keeps a limited window, so that traces may have any length.
 */
import type { Config, Line, Position } from './line.js';
import { isDelivery } from './line.js';
import type { Entry } from './model-log.js';
import type { ModelNode } from './model-node.js';
import { hold } from './rules.js';

/** Older entries are not checked. */
const windowEntries = 100_000;

/** Leaders and their commits are kept for this many terms. */
const windowTerms = 1000;

export class World {
  readonly nodes = new Map<string, ModelNode>();
  /** The leader of each term. */
  readonly leaders = new Map<number, string>();
  private readonly sent = new SentMessages();
  /** Each entry by index and term, with the term of the entry before it. */
  private readonly entries = new Map<number, Map<number, string>>();
  /** The terms of committed entries by index. */
  private readonly committed = new Map<number, number>();
  /** The last commit of each leader, by its term. */
  private readonly frontiers = new Map<number, Position>();
  /** Entries below this index were dropped. */
  private floor = 0;

  constructor(private readonly window = windowEntries) {}

  onSent(messages: readonly string[]): void {
    for (const message of messages) this.sent.add(message);
  }

  wasSent(line: Line): boolean {
    return isDelivery(line, (message) => this.sent.has(message));
  }

  onElected(term: number, id: string): void {
    this.leaders.set(term, id);
    dropOldest(this.leaders, windowTerms);
  }

  knows({ term, index }: Position): boolean {
    return index < this.floor || (this.entries.get(index)?.has(term) ?? false);
  }

  /** Log Matching: an index and a term identify the entry and the one before it. */
  checkEntry(index: number, before: number, { term, content }: Entry): void {
    if (index < this.floor) return;
    const text = `${before}<${JSON.stringify(content)}`;
    const terms = this.entries.get(index) ?? new Map<number, string>();
    const known = terms.get(term);
    if (known === undefined) this.entries.set(index, terms.set(term, text));
    hold(
      known === undefined || known === text,
      'logMatching',
      `entry ${index} of term ${term} is ${text} here and was ${known ?? ''} elsewhere`,
    );
  }

  get remembered(): number {
    return this.entries.size;
  }

  isCommitted({ term, index }: Position): boolean {
    return index < this.floor || this.committed.get(index) === term;
  }

  /** Checks that all nodes commit an entry of the same term at this index (Figure 3). */
  onCommitted(index: number, term: number): void {
    if (index < this.floor) return;
    const known = this.committed.get(index);
    hold(
      known === undefined || known === term,
      'commitment',
      `entries of terms ${known ?? 0} and ${term} are committed at ${index}`,
    );
    this.committed.set(index, term);
    for (; this.floor <= index - this.window; this.floor += 1) {
      this.committed.delete(this.floor);
      this.entries.delete(this.floor);
    }
  }

  onCommittedBy(leaderTerm: number, position: Position): void {
    const known = this.frontiers.get(leaderTerm);
    if (known === undefined || known.index < position.index) {
      this.frontiers.set(leaderTerm, position);
      dropOldest(this.frontiers, windowTerms);
    }
  }

  checkCompleteness(leader: ModelNode): void {
    for (const [term, position] of this.frontiers) {
      if (term >= leader.term) continue;
      const lacks = `leader ${leader.id} of term ${leader.term} lacks index ${position.index}`;
      hold(
        leader.log.has(position),
        'leaderCompleteness',
        `${lacks}, which was committed in term ${term}`,
      );
    }
  }

  /** Whether a quorum of the configuration has the entry on its disks, or had it on a lost one. */
  isDurable(config: Config, position: Position): boolean {
    return isQuorum(config, (id) => {
      const { disk, lostLog = null } = this.nodes.get(id) ?? {};
      return (disk?.log.has(position) ?? false) || (lostLog?.has(position) ?? false);
    });
  }

  /**
   * Whether the node may commit this index by counting replicas: the entry must be of the last term
   * that the node led, and durable on a quorum of the latest configuration. Before the index of
   * that configuration, a quorum of the previous one is enough.
   */
  mayCount(node: ModelNode, index: number): boolean {
    const { log, ledTerm } = node;
    const term = log.termAt(index);
    if (term === null || term !== ledTerm) return false;
    const position = { term, index };
    // `configuration` may precede the `append` of its entry.
    const isAhead = node.config !== null && node.configIndex > log.last.index;
    const [latest, previous, latestIndex] = isAhead
      ? [node.config ?? log.latestConfig, log.latestConfig, node.configIndex]
      : [log.latestConfig, log.previousConfig, log.latestConfigIndex];
    if (this.isDurable(latest, position)) return true;
    return latestIndex > index && this.isDurable(previous, position);
  }

  /** Whether the node has committed this index, or may do so now. */
  couldHaveCommitted(node: ModelNode, index: number): boolean {
    if (node.commit >= index) return true;
    for (let at = node.log.last.index; at >= index; at -= 1) {
      if (this.mayCount(node, at)) return true;
    }
    return false;
  }
}

function dropOldest(map: Map<number, unknown>, most: number): void {
  for (const key of map.keys()) {
    if (map.size <= most) return;
    map.delete(key);
  }
}

export function isQuorum(config: Config, has: (id: string) => boolean): boolean {
  const isMajority = (ids: readonly string[]): boolean => 2 * ids.filter(has).length > ids.length;
  const { voters, newVoters } = config;
  return isMajority(voters) && (newVoters.length === 0 || isMajority(newVoters));
}

export function isVoter(config: Config, id: string): boolean {
  return config.voters.includes(id) || config.newVoters.includes(id);
}

/** A message is remembered until at least this many others were sent. */
const windowMessages = 1 << 20;

/** Messages that were sent, as hashes. */
export class SentMessages {
  private newer = new Set<number>();
  private older = new Set<number>();

  constructor(private readonly window = windowMessages) {}

  add(message: string): void {
    if (this.newer.size >= this.window) {
      this.older = this.newer;
      this.newer = new Set();
    }
    this.newer.add(hashOf(message));
  }

  has(message: string): boolean {
    const hash = hashOf(message);
    return this.newer.has(hash) || this.older.has(hash);
  }

  get size(): number {
    return this.newer.size + this.older.size;
  }
}

/** A hash of 53 bits (cyrb53). */
function hashOf(text: string): number {
  let high = 0xdeadbeef;
  let low = 0x41c6ce57;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    high = Math.imul(high ^ code, 2654435761);
    low = Math.imul(low ^ code, 1597334677);
  }
  high = Math.imul(high ^ (high >>> 16), 2246822507) ^ Math.imul(low ^ (low >>> 13), 3266489909);
  low = Math.imul(low ^ (low >>> 16), 2246822507) ^ Math.imul(high ^ (high >>> 13), 3266489909);
  return 4294967296 * (2097151 & low) + (high >>> 0);
}
