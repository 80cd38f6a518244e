/** A model of a disk. A crash keeps acknowledged writes, and any number of the oldest others. */
import type {
  HardState,
  LogEntry,
  LogPosition,
  Message,
  Recovered,
  Snapshot,
  StorageAction,
} from '../../lib/index.js';
import { entriesOf, origin, positionedEntries } from '../../lib/index.js';

export class Disk<C, S> {
  generation = 0;
  currentTerm = 0;
  votedFor: string | null = null;
  marks: Pick<HardState, 'clusterId' | 'isCopy'> = {};
  snapshot: Snapshot<S> | null = null;
  /** The entries after the snapshot. */
  private log: { readonly position: LogPosition; readonly entry: LogEntry<C> }[] = [];
  /** Pending writes, oldest first. */
  writes: StorageAction<C, S>[] = [];

  get base(): LogPosition {
    return this.snapshot?.position ?? origin;
  }

  get lastIndex(): number {
    return this.base.index + this.log.length;
  }

  /** Whether the entry is in the log or covered by the snapshot. */
  has(position: LogPosition): boolean {
    if (position.index <= this.base.index) return true;
    return this.log[position.index - this.base.index - 1]?.position.term === position.term;
  }

  /** What must become durable before this message may leave (Figure 2), or null. */
  missingFor(message: Message<C>, to: string): string | null {
    const { type } = message;
    if (message.term !== this.currentTerm) return 'a term';
    if (type === 'requestVoteCall' && this.votedFor !== message.from) return 'a candidacy';
    if (type === 'requestVoteReply' && message.voteGranted && this.votedFor !== to) return 'a vote';
    const acknowledges = type === 'appendEntriesReply' && !message.refused;
    return acknowledges && !this.has(message.lastPosition) ? 'an acknowledgement' : null;
  }

  /** Completes the oldest pending write, and returns its number. */
  complete(): number {
    const write = this.writes.shift();
    if (write === undefined) throw new Error('no write is pending');
    if (write.hardState !== null) {
      const { currentTerm, votedFor, ...marks } = write.hardState;
      Object.assign(this, { currentTerm, votedFor, marks });
    }
    if (write.snapshot !== null) this.beginWith(write.snapshot);
    if (write.entries !== null) this.replace(write.entries);
    return write.sequence;
  }

  private beginWith(snapshot: Snapshot<S>): void {
    const { index } = snapshot.position;
    if (index < this.base.index) throw new Error('a snapshot older than the one on disk');
    // A snapshot replaces the whole log if its position is not in it (§7).
    const isPrefix = this.has(snapshot.position);
    this.log = isPrefix ? this.log.filter((each) => each.position.index > index) : [];
    this.snapshot = snapshot;
  }

  private replace(entries: NonNullable<StorageAction<C>['entries']>): void {
    const { prevPosition } = entries;
    if (prevPosition.index > this.lastIndex) throw new Error('a gap on disk');
    if (!this.has(prevPosition)) throw new Error('entries after a position that is not on disk');
    if (prevPosition.index < this.base.index) throw new Error('entries that the snapshot covers');
    this.log.length = prevPosition.index - this.base.index;
    this.log.push(...positionedEntries(entries));
  }

  /** Completes the `kept` oldest pending writes, and drops the others. */
  crash(kept: number): void {
    for (let count = Math.min(kept, this.writes.length); count > 0; count -= 1) this.complete();
    this.writes = [];
  }

  /** What a node finds when it starts. */
  recover(): Recovered<C, S> {
    this.generation += 1;
    const { generation, currentTerm, votedFor, snapshot } = this;
    const entries = entriesOf(
      this.base,
      this.log.map((each) => each.entry),
    );
    return { generation, currentTerm, votedFor, ...this.marks, snapshot, entries };
  }
}
