/** The state of a node as its inputs and actions show it: role, log, and what of it is durable. */
import type {
  ClusterConfig,
  Recovered,
  Role,
  Snapshot,
  StorageAction,
} from '../../../../lib/index.js';
import { joiningVote } from '../../../../lib/internal.js';
import type { ModelEntry } from './model-log.js';
import { modelEntries, ModelLog } from './model-log.js';

interface Write {
  readonly sequence: number;
  readonly hardState: StorageAction['hardState'];
  readonly snapshot: Omit<Snapshot, 'data'> | null;
  readonly after: number;
  readonly list: readonly ModelEntry[] | null;
}

/** Durable state: a crash keeps it. */
export class DiskView {
  currentTerm = 0;
  votedFor: string | null = null;
  isCopy = false;
  log = new ModelLog();

  static of(recovered: Recovered<Uint8Array, Uint8Array>): DiskView {
    const { snapshot, entries } = recovered;
    const view = new DiskView();
    const [after, list] = [snapshot?.position.index ?? 0, entries && modelEntries(entries)];
    view.write({ sequence: 0, hardState: recovered, snapshot, after, list });
    return view;
  }

  /** False while the node has no entry of a leader, or has to catch up before it counts. */
  get hasOwnData(): boolean {
    return this.log.lastPosition.term > 0 && this.votedFor !== joiningVote && !this.isCopy;
  }

  write({ hardState, snapshot, after, list }: Write): void {
    if (hardState !== null) {
      this.currentTerm = hardState.currentTerm;
      this.votedFor = hardState.votedFor;
      this.isCopy = hardState.isCopy ?? false;
    }
    if (snapshot !== null) this.log.installSnapshot(snapshot.position, snapshot.config);
    if (list !== null) this.log.replaceAfter(after, list);
  }

  copy(): DiskView {
    const copy = new DiskView();
    copy.currentTerm = this.currentTerm;
    copy.votedFor = this.votedFor;
    copy.isCopy = this.isCopy;
    copy.log = this.log.copy();
    return copy;
  }

  equals(recovered: Recovered<Uint8Array, Uint8Array>): boolean {
    const { currentTerm, votedFor, snapshot, entries } = recovered;
    if (currentTerm !== this.currentTerm || votedFor !== this.votedFor) return false;
    const log = new ModelLog();
    if (snapshot !== null) log.installSnapshot(snapshot.position, snapshot.config);
    const config = snapshot === null ? null : snapshot.config;
    if (JSON.stringify(config) !== JSON.stringify(this.log.baseConfig)) return false;
    if (entries !== null && entries.prevPosition.index !== log.base.index) return false;
    if (entries !== null) log.replaceAfter(log.base.index, modelEntries(entries));
    return log.equals(this.log);
  }
}

export class NodeView {
  isUp = false;
  generation = 0;
  disk = new DiskView();
  /** The logs on its former disks. A leader may still count what the node has acknowledged. */
  readonly lostLogs: ModelLog[] = [];
  /** A leader has reported it as `emptied` since its disk was replaced. */
  isReported = false;
  /** Includes entries that are not durable yet. */
  log = new ModelLog();
  /** Unacknowledged writes. */
  private writes: Write[] = [];
  private sequence = 0;
  role: Role = 'follower';
  term = 0;
  leaderId: string | null = null;
  /** The latest round in which it asked for pre-votes, and the nodes that gave them. */
  preVoteRound = 0;
  preVotes = new Set<string>();
  /** The latest term in which a leader asked it to take over. */
  timeoutNowTerm = -1;
  /** Since the last start. */
  commitIndex = 0;
  appliedIndex = 0;
  /** As `configChanged` reported it. */
  config: ClusterConfig | null = null;
  /** True if the node has emitted actions since the last `checkSettled`. */
  isChanged = false;

  constructor(readonly id: string) {}

  /** Replaces the disk by one that has only the term. */
  replaceDisk(currentTerm: number): void {
    this.disk = new DiskView();
    this.disk.currentTerm = currentTerm;
    this.writes = [];
  }

  /** Replaces the disk by an empty one, or by a copy of an earlier state. */
  swapDisk(disk: DiskView): void {
    this.lostLogs.push(this.disk.log);
    this.disk = disk;
    this.log = disk.log.copy();
    this.writes = [];
    this.generation = 0;
    this.isReported = false;
  }

  /**
   * The node starts with what its store recovered. Returns false unless that is all acknowledged
   * writes and any number of the oldest others.
   */
  start(recovered: Recovered<Uint8Array, Uint8Array>): boolean {
    const isNewer = recovered.generation > this.generation;
    const disk = this.disk.copy();
    let isFound = disk.equals(recovered);
    for (const write of this.writes) {
      if (isFound) break;
      disk.write(write);
      isFound = disk.equals(recovered);
    }
    this.isUp = true;
    this.generation = recovered.generation;
    this.disk = disk;
    this.log = disk.log.copy();
    this.writes = [];
    this.sequence = 0;
    this.role = 'follower';
    this.term = disk.currentTerm;
    this.leaderId = null;
    this.preVoteRound = 0;
    this.preVotes.clear();
    this.timeoutNowTerm = -1;
    this.commitIndex = disk.log.base.index;
    this.appliedIndex = 0;
    this.config = null;
    this.isChanged = false;
    return isFound && isNewer;
  }

  onPersist(
    { sequence, hardState, entries, snapshot }: StorageAction<Uint8Array, Uint8Array>,
    list = entries === null ? null : modelEntries(entries),
  ): void {
    const after = entries === null ? 0 : entries.prevPosition.index;
    const write = { sequence, hardState, snapshot, after, list };
    this.writes.push(write);
    this.sequence = sequence;
    if (snapshot !== null) this.log.installSnapshot(snapshot.position, snapshot.config);
    if (list !== null) this.log.replaceAfter(after, list);
  }

  isNext(sequence: number): boolean {
    return sequence === this.sequence + 1;
  }

  /** Writes up to `sequence` are durable. Returns false if there is no such write. */
  onPersisted(sequence: number, onWritten: () => void): boolean {
    for (let write = this.writes[0]; write !== undefined; write = this.writes[0]) {
      if (write.sequence > sequence) break;
      this.writes.shift();
      this.disk.write(write);
      onWritten();
    }
    return sequence <= this.sequence;
  }
}
