/**
 * Checks commits: durable on a quorum, present in each later leader, applied equally everywhere.
 */
import type { ClusterConfig, LogEntries, LogPosition, Snapshot } from '../../../../lib/index.js';
import type { ModelEntry } from './model-log.js';
import { modelEntries } from './model-log.js';
import type { NodeView } from './node-view.js';

interface Commit extends LogPosition {
  /** The term of the node that committed it first. */
  readonly committedIn: number;
}

export class CommitChecker {
  /** Committed entries by index. */
  private readonly committed = new Map<number, ModelEntry>();
  /** Each has a higher index than the one before. */
  private readonly commits: Commit[] = [];
  private readonly applied = new Map<number, ModelEntry>();

  constructor(
    private readonly views: ReadonlyMap<string, NodeView>,
    private readonly fail: (rule: string) => void,
  ) {}

  get lastIndex(): number {
    return this.commits.at(-1)?.index ?? 0;
  }

  get last(): LogPosition {
    const { term = 0, index = 0 } = this.commits.at(-1) ?? {};
    return { term, index };
  }

  has({ term, index }: LogPosition): boolean {
    return index === 0 || this.committed.get(index)?.term === term;
  }

  /**
   * Fails if a new leader lacks the newest entry that an earlier term has committed (Leader
   * Completeness, §5.4).
   */
  onElected({ id, term, log }: NodeView): void {
    for (let at = this.commits.length - 1; at >= 0; at -= 1) {
      const commit = this.commits[at];
      if (commit === undefined || commit.committedIn >= term) continue;
      const { index } = commit;
      this.hold(log.has(commit), `(3) leader ${id} of term ${term} lacks committed ${index}`);
      return;
    }
  }

  /** An action implies a commit before the action `committed` reports it. */
  onImplied(view: NodeView, index: number): void {
    if (index > view.commitIndex) this.onCommitted(view, index);
  }

  /** Records a commit index. A leader must report an index of its own term (§5.4.2). */
  onReported(view: NodeView, commitIndex: number): void {
    this.onCommitted(view, commitIndex);
    const { id, role, term, log } = view;
    const isOwn = role !== 'leader' || log.termAt(commitIndex) === term;
    this.hold(isOwn, `(3) leader ${id} commits ${commitIndex}, which is of an older term`);
  }

  private onCommitted(view: NodeView, commitIndex: number): void {
    const { id, log } = view;
    this.hold(commitIndex >= view.commitIndex, `(5) the commit index of ${id} went back`);
    const from = Math.max(view.commitIndex, log.base.index);
    for (let index = from + 1; index <= commitIndex; index += 1) {
      const entry = log.entryAt(index);
      if (entry === null) continue;
      const known = this.committed.get(index);
      const isSame = known === undefined || known.term === entry.term;
      this.hold(isSame, `(3) ${id} commits another entry at ${index}`);
      if (known === undefined) this.committed.set(index, entry);
    }
    view.commitIndex = Math.max(view.commitIndex, commitIndex);
    const term = log.termAt(commitIndex);
    if (term === null) return;
    if (commitIndex > this.lastIndex) {
      this.commits.push({ term, index: commitIndex, committedIn: view.term });
    }
    if (view.role === 'leader') this.checkQuorum(view, { term, index: commitIndex });
  }

  /**
   * Fails unless a quorum has the committed entry on disk (§5.3). Entries before a configuration
   * may also be committed by a quorum of the previous configuration.
   */
  private checkQuorum({ id, log, config: reported }: NodeView, position: LogPosition): void {
    const has = (each: string): boolean => {
      const view = this.views.get(each);
      if (view === undefined) return false;
      return view.disk.log.has(position) || view.lostLogs.some((lost) => lost.has(position));
    };
    const configs = [reported, log.latestConfig, log.configAt(position.index)];
    const isDurable = configs.some((config) => config !== null && isQuorum(config, has));
    this.hold(isDurable, `(7) ${id} commits ${position.index}, which is not durable on a quorum`);
  }

  /**
   * Compares each applied entry with the one that other nodes have applied at its index (State
   * Machine Safety, §5.4.3). The entries must also be in order, and durable.
   */
  onApply(view: NodeView, entries: LogEntries<Uint8Array>): void {
    const { id, disk } = view;
    const inOrder = entries.prevPosition.index === view.appliedIndex;
    this.hold(inOrder, `(5) ${id} applies out of order`);
    let { index } = entries.prevPosition;
    for (const entry of modelEntries(entries)) {
      index += 1;
      const known = this.applied.get(index) ?? entry;
      const isSame = known.term === entry.term && known.content === entry.content;
      this.hold(isSame, `(4) ${id} applies another entry at ${index}`);
      this.applied.set(index, entry);
      const isDurable = disk.log.has({ term: entry.term, index });
      this.hold(isDurable, `(8) ${id} applies entry ${index}, which is not durable`);
    }
    view.appliedIndex = Math.max(view.appliedIndex, index);
  }

  onRestore(view: NodeView, position: LogPosition): void {
    const { id, disk } = view;
    this.hold(
      position.index >= view.appliedIndex,
      `(5) ${id} restores a snapshot older than its state`,
    );
    this.hold(disk.log.has(position), `(8) ${id} restores a snapshot that is not durable`);
    view.appliedIndex = position.index;
  }

  /**
   * Checks that a snapshot covers only committed entries, and stores the configuration that was in
   * use at its position (§7).
   */
  onSnapshot({ id, log }: NodeView, { position, config }: Omit<Snapshot, 'data'>): void {
    this.hold(this.has(position), `(3) ${id} has a snapshot of entries that are not committed`);
    this.hold(position.index >= log.base.index, `(5) the snapshot of ${id} goes back`);
    const isRight = JSON.stringify(config) === JSON.stringify(this.configAt(position.index));
    this.hold(isRight, `(10) the snapshot of ${id} has another configuration than the log`);
  }

  private configAt(last: number): ClusterConfig | null {
    for (let index = last; index > 0; index -= 1) {
      const config = this.committed.get(index)?.config ?? null;
      if (config !== null) return config;
    }
    return null;
  }

  /** The latest committed configuration and its index. */
  get latestConfig(): { readonly index: number; readonly config: ClusterConfig | null } {
    for (let index = this.lastIndex; index > 0; index -= 1) {
      const config = this.committed.get(index)?.config ?? null;
      if (config !== null) return { index, config };
    }
    return { index: 0, config: null };
  }

  private hold(condition: boolean, rule: string): void {
    if (!condition) this.fail(rule);
  }
}

/** Does not use `lib/quorum.ts`: a bug there must not hide itself. */
export function isQuorum(config: ClusterConfig, has: (id: string) => boolean): boolean {
  const isMajority = (ids: readonly string[]): boolean => 2 * ids.filter(has).length > ids.length;
  return (
    isMajority(config.voters) && (config.newVoters.length === 0 || isMajority(config.newVoters))
  );
}
