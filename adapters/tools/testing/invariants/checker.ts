/**
 * Checks the invariants of Raft on the inputs and actions of all nodes. It remembers every
 * election, entry, vote and commit of the run. Violations begin with a number:
 *
 * - (1) Election Safety, (2) Log Matching, (3) Leader Completeness, (4) State Machine Safety
 *   (Figure 3 of the paper)
 * - (5) commit and applied indexes never go back, (6) terms never go back, one vote per term
 * - (7) committed entries are durable on a quorum, (8) messages wait for what they depend on
 * - (9) a leader only appends to its log, (10) the configuration is the latest in the log
 * - (11) elections begin with a pre-vote
 * - (G11) no vote for a log without the entries of a lost disk, and none of a second process
 * - (S) the store keeps what it acknowledged, (H) correct nodes never send invalid messages,
 *   (R) messages keep to the limits
 */
import { lastIndex, origin } from '../../../../lib/index.js';
import type {
  Action,
  ClusterConfig,
  Input,
  Limits,
  LogPosition,
  Recovered,
  StorageAction,
} from '../../../../lib/index.js';
import { CommitChecker } from './commits.js';
import { MessageChecker } from './messages.js';
import type { ModelEntry } from './model-log.js';
import { modelEntries } from './model-log.js';
import type { DiskView } from './node-view.js';
import { NodeView } from './node-view.js';

export type SimulatedAction = Action<Uint8Array, Uint8Array>;
export type SimulatedInput = Input<Uint8Array, Uint8Array>;

export class InvariantChecker {
  readonly views = new Map<string, NodeView>();
  readonly commits: CommitChecker;
  elections = 0;
  /**
   * A message had a term far ahead: nodes may drop messages as invalid until they have caught up.
   */
  hasFarTerms = false;
  /** Each configuration that a node has used, with its index. */
  private readonly configs: { readonly index: number; readonly config: ClusterConfig }[] = [];
  private readonly messages: MessageChecker;
  private changed: NodeView[] = [];
  /** The leader of each term. */
  private readonly elected = new Map<number, string>();
  /** Each entry ever appended, by index and term, with the term of the entry before it. */
  private readonly entries = new Map<number, { before: number; content: string | number }>();

  constructor(
    ids: readonly string[],
    limits: Partial<Limits>,
    private readonly fail: (rule: string) => void,
  ) {
    for (const id of ids) this.views.set(id, new NodeView(id));
    this.commits = new CommitChecker(this.views, fail);
    this.messages = new MessageChecker(limits, this.commits, fail);
  }

  view(id: string): NodeView {
    const view = this.views.get(id);
    if (view === undefined) throw new Error(`unknown node ${id}`);
    return view;
  }

  /** Running nodes in the role of a leader, the lowest term first. */
  get leaders(): NodeView[] {
    const leaders: NodeView[] = [];
    for (const view of this.views.values()) {
      if (view.isUp && view.role === 'leader') leaders.push(view);
    }
    return leaders.length < 2 ? leaders : leaders.sort((a, b) => a.term - b.term);
  }

  /**
   * Entries that are appended from now on are newer, whatever node appends them. The term of the
   * `lost` node does not count: if no other node has it, no leader may ever reach it.
   */
  newestPosition(lost: string): LogPosition {
    const others = [...this.views.values()].filter(({ id }) => id !== lost);
    const term = Math.max(...others.map((view) => view.term));
    const leader = this.leaders.at(-1);
    if (leader?.term === term) return leader.log.lastPosition;
    // A leader that has crashed will not append any. One of this term may still be elected.
    return { term, index: this.elected.has(term) ? Infinity : 0 };
  }

  /** The latest committed configuration, and those that may still be committed. */
  get possibleConfigs(): ClusterConfig[] {
    const { lastIndex, latestConfig } = this.commits;
    const newer = this.configs.filter(({ index }) => index > lastIndex);
    return [latestConfig, ...newer].flatMap(({ config }) => config ?? []);
  }

  onStart(id: string, recovered: Recovered<Uint8Array, Uint8Array>): void {
    const found = this.view(id).start(recovered);
    this.hold(found, `(S) the store of ${id} lost an acknowledged write`);
  }

  /** The node has lost its disk, and starts on an empty one. `lostPosition`: see `Recovered`. */
  onReplaced(id: string, lostPosition: LogPosition): void {
    this.view(id).replaceDisk(lostPosition.term);
    this.messages.onReplaced(id, lostPosition);
  }

  /** The node has ended, and will start on this disk. */
  onSwapped(id: string, disk: DiskView): void {
    this.view(id).swapDisk(disk);
    this.messages.onReplaced(id, origin);
  }

  onEnd(id: string): void {
    const view = this.view(id);
    view.isUp = false;
    view.isChanged = false;
  }

  onInput(id: string, input: SimulatedInput): void {
    const view = this.view(id);
    if (input.type === 'persisted') {
      const known = view.onPersisted(input.sequence, () => this.messages.onWritten(view));
      this.hold(known, `(S) the store of ${id} acknowledges an unknown write`);
    } else if (input.type === 'received') {
      this.messages.onReceived(view, input.message);
    }
  }

  onAction(id: string, action: SimulatedAction): void {
    const view = this.view(id);
    if (!view.isChanged) this.changed.push(view);
    view.isChanged = true;
    switch (action.type) {
      case 'roleChanged':
        this.onRole(view, action);
        return;
      case 'configChanged':
        view.config = action.config;
        if (action.index > this.commits.lastIndex) this.configs.push(action);
        return;
      case 'persist':
        this.onPersist(view, action);
        return;
      case 'sendMessage':
        this.messages.onSent(view, [action.to], action.message);
        return;
      case 'broadcastMessage':
        this.messages.onSent(view, action.to, action.message);
        return;
      case 'installSnapshot':
        this.messages.onInstall(view, action.to, action.snapshot.position);
        return;
      case 'apply':
        // A crash may come before the action `committed`.
        this.commits.onImplied(view, lastIndex(action.entries));
        this.commits.onApply(view, action.entries);
        return;
      case 'restore':
        this.commits.onRestore(view, action.snapshot.position);
        return;
      case 'committed':
        this.commits.onReported(view, action.commitIndex);
        return;
      case 'dropped':
        this.onDropped(id, action);
        return;
      default:
        return;
    }
  }

  /** Checks what holds only between turns, for each node that has emitted actions. */
  checkSettled(): void {
    if (this.changed.length === 0) return;
    for (const view of this.changed) if (view.isChanged) this.checkView(view);
    this.changed = [];
  }

  private checkView(view: NodeView): void {
    view.isChanged = false;
    const { id, log, commitIndex, appliedIndex, config } = view;
    this.hold(commitIndex <= log.lastIndex, `(5) ${id} commits beyond the end of its log`);
    this.hold(appliedIndex <= commitIndex, `(5) ${id} applied an entry that is not committed`);
    const latest = log.latestConfig ?? noConfig;
    const isLatest = config === latest || JSON.stringify(config) === JSON.stringify(latest);
    this.hold(isLatest, `(10) the configuration of ${id} is not the latest in its log`);
    // The same object makes the next comparison cheap.
    if (isLatest) view.config = latest;
  }

  /** Records a node's role, and fails if another node has won the same term (§5.2). */
  private onRole(view: NodeView, action: Extract<SimulatedAction, { type: 'roleChanged' }>): void {
    const { id } = view;
    const { role, currentTerm, leaderId } = action;
    this.hold(currentTerm >= view.term, `(6) the term of ${id} went back`);
    view.role = role;
    view.term = currentTerm;
    view.leaderId = leaderId;
    if (role === 'candidate') this.messages.onCandidate(view);
    if (role !== 'leader') return;
    const elected = this.elected.get(currentTerm);
    const isOnly = elected === undefined || elected === id;
    this.hold(isOnly, `(1) ${elected ?? ''} and ${id} are leaders of term ${currentTerm}`);
    if (elected === undefined) this.elections += 1;
    this.elected.set(currentTerm, id);
    this.commits.onElected(view);
  }

  private onPersist(view: NodeView, action: StorageAction<Uint8Array, Uint8Array>): void {
    const { id, log } = view;
    const { entries, snapshot, sequence } = action;
    this.hold(view.isNext(sequence), `(S) the writes of ${id} are not numbered in order`);
    if (snapshot !== null) this.commits.onSnapshot(view, snapshot);
    const before = log.lastPosition;
    const isNewBase = snapshot !== null && !log.has(snapshot.position);
    const list = entries === null ? null : modelEntries(entries);
    if (entries !== null && list !== null) {
      const { prevPosition } = entries;
      const isKnown = isNewBase || log.has(prevPosition);
      this.hold(isKnown, `(2) ${id} appends after a gap`);
      const isAppended = prevPosition.index === before.index;
      this.hold(view.role !== 'leader' || isAppended, `(9) leader ${id} overwrites its log`);
      const keeps = isAppended || isNewBase || prevPosition.index >= view.commitIndex;
      this.hold(keeps, `(3) ${id} truncates committed entries`);
      this.checkMatching(id, prevPosition, list);
    }
    view.onPersist(action, list);
  }

  /**
   * Checks Log Matching (§5.3): an entry must have the same content, and the same term before it,
   * in every log that has its position. By induction, these logs are then equal up to the entry.
   */
  private checkMatching(id: string, after: LogPosition, list: readonly ModelEntry[]): void {
    let { index, term: before } = after;
    for (const { term, content } of list) {
      index += 1;
      // An exact integer up to index 65,535 and term 2^37: far terms reach 2^33 to 2^36.
      const key = term * 2 ** 16 + index;
      const known = this.entries.get(key);
      if (known === undefined) this.entries.set(key, { before, content });
      else {
        const matches = known.before === before && known.content === content;
        this.hold(matches, `(2) the log of ${id} differs at index ${index} of term ${term}`);
      }
      before = term;
    }
  }

  private onDropped(id: string, action: Extract<SimulatedAction, { type: 'dropped' }>): void {
    const { from, reason } = action;
    if (reason === 'emptied' && from !== null) this.view(from).isReported = true;
    const isExpected =
      reason !== 'contradiction' &&
      reason !== 'fromSelf' &&
      reason !== 'otherCluster' &&
      (reason !== 'invalid' || this.hasFarTerms);
    this.hold(isExpected, `(H) ${id} drops a message of ${from ?? 'itself'}: ${reason}`);
  }

  private hold(condition: boolean, rule: string): void {
    if (!condition) this.fail(rule);
  }
}

const noConfig = { voters: [], newVoters: [], nonVoters: [] };
