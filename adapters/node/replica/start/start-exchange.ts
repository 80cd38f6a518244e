/**
 * A node that starts tells the others its address, and what its disk has. Each answers with the
 * same about itself, and says whether it knows a newer state of that disk.
 */
import type { ClusterConfig, LogIndex, LogPosition, NodeId, Term } from '../../../../lib/index.js';
import { ConfigError } from '../../../../lib/index.js';
import type { NodeAnswer, NodeRequest, NodeStart, NodeStatus, Standing } from '../protocol.js';
import type { Failure } from '../../rpc/protocol.js';
import type { OlderMembers } from '../older-members.js';
import { KnownDisks } from './known-disks.js';
import type { Answers, Peer } from './rules.js';
import { votersOf } from './rules.js';

export interface StartExchangeOptions {
  readonly id: NodeId;
  /** Where others reach this node. */
  readonly address: string;
  /** The address of each other node that this one knows, with its id if that is known. */
  readonly others: () => ReadonlyMap<string, NodeId | null>;
  readonly addressOf: (id: NodeId) => string | undefined;
  /** Called with the id and the address of a node that starts, or that waits for its log. */
  readonly onFound?: (node: Pick<NodeStart, 'id' | 'address'>) => void;
  /** The term of this node since it takes part; 0 before. */
  readonly currentTerm: () => Term;
  /** The newest configuration. Empty until the node takes part. */
  readonly config: () => ClusterConfig;
  /** Null until the node takes part. */
  readonly running: () => {
    readonly last: LogPosition;
    readonly isDurable: boolean;
    readonly leads: boolean;
    readonly ledTerm: Term;
  } | null;
  readonly history: () => string | null;
  /** The newest one in the log of this node. */
  readonly incarnationOf: (id: NodeId) => LogIndex;
  /** Only a node with a port has it. */
  readonly olderMembers?: Pick<OlderMembers, 'onStatus' | 'check'>;
  /** Asks the node at an address. Never rejects. */
  readonly ask: (
    address: string,
    request: NodeRequest,
    timeoutMs: number,
  ) => Promise<NodeAnswer | Failure | Error>;
}

/** With an intact disk, don't wait long for others that hang. */
export const answerTimeoutMs = { ownDisk: 500, lostDisk: 2000 };

export class StartExchange {
  readonly disks = new KnownDisks();
  private readonly run = crypto.getRandomValues(new Uint32Array(1))[0] ?? 0;
  /** What the disk had when it was opened. Null before. */
  stored:
    | (Pick<NodeStart, 'generation' | 'term' | 'lastIndex'> & Pick<Standing, 'last' | 'voters'>)
    | null = null;
  /** The nodes that have reported term 0 since this one got its present disk. */
  private readonly nodesAtTermZero = new Set<NodeId>();
  /** In this round of questions, another node was still reading its disk. */
  private isPeerLoading = false;
  /** In this round of questions, these nodes had another history. */
  private foreign: NodeId[] = [];

  constructor(private readonly options: StartExchangeOptions) {}

  /** Answers another node that starts. */
  answer(start: NodeStart): NodeAnswer | Failure {
    const { id, addressOf, onFound } = this.options;
    const { self } = this;
    const knownAddress = addressOf(start.id) ?? null;
    if (start.term > 0) onFound?.(start);
    if (self === null) {
      return { type: 'refused', reason: 'noLeader', text: `${id} still reads its disk` };
    }
    const isOutdated = this.disks.isOutdated(start);
    const missing = this.disks.missingCommit(start);
    const mayBeCopy = this.disks.mayBeCopy(start);
    this.remember(start, knownAddress === start.address);
    const standing = this.standingFor(start.id);
    return { type: 'started', ...self, isOutdated, mayBeCopy, knownAddress, missing, standing };
  }

  private standingFor(asking: NodeId): Standing {
    const { history, incarnationOf, config } = this.options;
    const known = { history: history(), knownIncarnation: incarnationOf(asking) };
    const running = this.options.running();
    if (running === null) {
      const { last = null, voters = [] } = this.stored ?? {};
      return { ...known, last, voters, ledTerm: 0, phase: 'starting' };
    }
    const { last, isDurable, ledTerm, leads } = running;
    const phase = leads ? 'leading' : 'running';
    return { ...known, last: isDurable ? last : null, voters: votersOf(config()), ledTerm, phase };
  }

  /** The known nodes that serve another history, and that know this node. */
  async findRivals(): Promise<NodeId[]> {
    const rivals = [...this.options.others()].map(async ([address, id]) => {
      const status = await this.statusAt(address, answerTimeoutMs.lostDisk);
      if (status?.id !== id || status.leader === null || !this.isForeign(status)) return [];
      if (this.self === null) return [];
      // With these numbers, the other node learns nothing about the disk that it knows by this id.
      const request = { type: 'start', ...this.self, generation: 0, term: 0 } as const;
      const answer = await this.options.ask(address, request, answerTimeoutMs.lostDisk);
      return 'knownAddress' in answer && answer.knownAddress !== null ? [id] : [];
    });
    return (await Promise.all(rivals)).flat();
  }

  private async statusAt(address: string, timeoutMs: number): Promise<NodeStatus | null> {
    const answer = await this.options.ask(address, { type: 'status' }, timeoutMs);
    return 'type' in answer && answer.type === 'status' ? answer.status : null;
  }

  private isForeign({ history }: { readonly history?: string | null | undefined } = {}): boolean {
    return typeof history === 'string' && history !== (this.options.history() ?? history);
  }

  /**
   * Tells another node where this one is. A node without a log knows only the addresses in its
   * options, which may be old.
   */
  async announce(address: string): Promise<void> {
    const { self } = this;
    if (self === null || self.term === 0) return;
    await this.options.ask(address, { type: 'start', ...self }, answerTimeoutMs.lostDisk);
  }

  /** This node. Null until its disk has been read. */
  private get self(): NodeStart | null {
    const { run, stored, options } = this;
    if (stored === null) return null;
    const { id, address } = options;
    const term = Math.max(stored.term, options.currentTerm());
    const lastIndex = Math.max(stored.lastIndex, options.running()?.last.index ?? 0);
    return { id, run, address, generation: stored.generation, term, lastIndex };
  }

  /** `isExpected`: the node has the known address of its id, so the id is not a mistake. */
  private remember(start: NodeStart, isExpected: boolean): void {
    this.disks.onStart(start);
    const isKnown = this.options.addressOf(start.id) !== undefined;
    if (start.term > 0 && isKnown) this.disks.saveStart(start);
    if (start.term === 0 && isExpected) this.nodesAtTermZero.add(start.id);
  }

  /** Tells all other nodes that this one starts. Throws a ConfigError. */
  async askOthers(timeoutMs: number): Promise<Answers> {
    const { id, address: own, others } = this.options;
    const addresses = others();
    this.isPeerLoading = false;
    this.foreign = [];
    const peers = await this.askEach(addresses, timeoutMs);
    // The others may reach a node with this id elsewhere.
    const elsewhere = new Map<string, NodeId>();
    for (const { knownAddress } of peers) {
      if (knownAddress === null || knownAddress === own || addresses.has(knownAddress)) continue;
      elsewhere.set(knownAddress, id);
    }
    const all = [...peers, ...(await this.askEach(elsewhere, timeoutMs))];
    const twin = all.find((peer) => peer.id === id && peer.run !== this.run);
    if (twin === undefined) {
      const { foreign, isPeerLoading, nodesAtTermZero: atTermZero } = this;
      return { peers: peers.filter((peer) => peer.id !== id), foreign, isPeerLoading, atTermZero };
    }
    const text = `two nodes have the id ${id}: one runs at ${twin.address}, and this one at ${own}`;
    throw new ConfigError('id', `${text}. Stop one of them, or give it another id`);
  }

  /** The answers. Their `address` is where this node has reached them. */
  private async askEach(
    addresses: ReadonlyMap<string, NodeId | null>,
    timeoutMs: number,
  ): Promise<readonly Peer[]> {
    const { self } = this;
    if (self === null) return [];
    const { history, olderMembers } = this.options;
    const skip = (id: NodeId): [] => {
      this.foreign.push(id);
      return [];
    };
    const answers = [...addresses].map(async ([address, id]) => {
      // Ask for the history first: nodes of two histories must not compare their disks.
      if (history() !== null || olderMembers) {
        const status = await this.statusAt(address, timeoutMs);
        if (status === null) return [];
        if (this.isForeign(status)) return skip(status.id);
        olderMembers?.onStatus(status);
      }
      const answer = await this.options.ask(address, { type: 'start', ...self }, timeoutMs);
      if (!('type' in answer)) return [];
      if (answer.type === 'refused' && answer.reason === 'noLeader') this.isPeerLoading = true;
      if (answer.type !== 'started') return [];
      if (this.isForeign(answer.standing)) return skip(answer.id);
      if (answer.id !== self.id) this.remember(answer, answer.id === id);
      return [{ ...answer, address }];
    });
    return (await Promise.all(answers)).flat();
  }
}
