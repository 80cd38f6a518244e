/** Copies the snapshot and the committed entries of a node into its folder of the archive. */
import { basename, dirname, join } from 'node:path';
import type { LogIndex } from '../../lib/position.js';
import type { CommittedLog } from '../replica/index.js';
import { backupHead, framed } from '../server/backup.js';
import { makeFolder } from '../storage/disk/folder.js';
import { revisionAt } from '../store/index.js';
import type { ArchiveEnd } from './archive-end.js';
import { endOf, findEnd } from './archive-end.js';
import type { BaseFile } from './files.js';
import { addFile, addGroup, baseName, gapsOf, groupName, listNode, removeParts } from './files.js';
import { describeSpan } from './moment.js';
import type { ArchiveSettings } from './options.js';
import { dayMs } from './options.js';
import { packRange } from './range-file.js';
import { prune } from './retention.js';

/** Entries of both sizes bring a new base. That limits a replay, and the share of the bases. */
const baseAfter = { bytes: 256 << 20, snapshots: 4 };

export class ArchiveWriter {
  /** The archive reaches this index. */
  index: LogIndex = 0;
  private namedGaps = 0;
  /** When the node has found its folder empty, by the monotonic clock. */
  private lostAt = -Infinity;
  /** When this run has written each base, by the monotonic clock. */
  private readonly writtenAt = new Map<string, number>();
  private folder: string | null = null;
  /** The last range, if it is known to be of this log. */
  private last: { readonly path: string; readonly checksum: string } | null = null;
  private bytesSinceBase = 0;
  /** The time of day when the node's monotonic clock was 0. */
  private readonly epoch: number;

  constructor(
    private readonly settings: ArchiveSettings,
    private readonly log: CommittedLog,
    private readonly warn: (text: string) => void,
    private readonly signal: AbortSignal,
  ) {
    this.epoch = Date.now() - log.scheduler.now();
  }

  /** The loss of the folder counts as long as its files would have been kept. */
  get gaps(): number {
    return this.namedGaps + Number(this.log.scheduler.now() - this.lostAt < this.settings.keepMs);
  }

  /**
   * Archives the entries up to an index. False: the node has to catch up first. It lists the folder
   * before each file, so it notices if that was emptied, replaced or written by another process.
   */
  async copy(upTo: LogIndex): Promise<boolean> {
    const { log, signal } = this;
    const { history } = log;
    if (history === null) return false;
    do {
      const end = await this.locate(history);
      if (end === null) return this.index >= upTo;
      const { path: folder, bases } = end.listing;
      if (bases.length === 0 || end.index < log.compactedIndex) {
        if (log.snapshot.position.index < log.compactedIndex) return false;
        await this.beginAgain(end);
        return this.copy(upTo);
      }
      this.index = end.index;
      if (end.index >= upTo) break;
      const previous = this.last?.checksum ?? null;
      const range = await packRange(log, [end.index, upTo], { history, previous });
      if (range === null) return false;
      const path = join(end.group?.path ?? join(folder, groupName(end.index + 1)), range.name);
      if (end.group === undefined) await addGroup(dirname(path));
      await addFile(folder, path, range.chunks, signal);
      this.last = { path, checksum: range.checksum };
      this.bytesSinceBase += range.bytes;
      this.index = range.last;
    } while (this.index < upTo);
    return true;
  }

  /** Deletes old files. It runs beside `copy`. */
  async prune(): Promise<void> {
    const { folder, log, settings } = this;
    if (folder === null) return;
    const listing = await listNode(folder);
    const now = log.scheduler.now();
    // A clock that jumps must neither empty the archive nor stop the deletions.
    const timeOfDay = Math.min(Date.now(), this.epoch + now);
    const ageOf = ({ path, time }: BaseFile): number => {
      const at = this.writtenAt.get(path);
      return at === undefined ? timeOfDay - time : now - at;
    };
    const oldest = listing.bases[0]?.path ?? '';
    for (const path of this.writtenAt.keys()) if (path < oldest) this.writtenAt.delete(path);
    await prune(listing, settings.keepMs, ageOf, this.signal);
  }

  /** Adds a base if one is due. It runs beside `copy`. */
  async renewBase(): Promise<void> {
    const { folder, log, settings } = this;
    if (folder === null) return;
    const base = (await listNode(folder)).bases.at(-1);
    if (base === undefined || this.index <= base.index || this.index < log.compactedIndex) return;
    const isOld = Math.abs(Date.now() - base.time) >= Math.min(dayMs, settings.keepMs);
    const maxBytes = Math.max(baseAfter.bytes, baseAfter.snapshots * log.snapshot.bytes);
    if (!isOld && this.bytesSinceBase < maxBytes) return;
    await log.takeSnapshot();
    // Otherwise there may be a gap before it, which `copy` names.
    if (log.snapshot.position.index <= this.index && folder === this.folder) {
      await this.addBase(folder);
    }
  }

  /** Null: the archive is ahead of the node. */
  private async locate(history: string): Promise<ArchiveEnd | null> {
    const { log, last } = this;
    const own = this.folder === null || last === null ? null : await endOf(this.folder);
    if (own !== null && own.range?.path === last?.path) {
      this.namedGaps = gapsOf(own.listing).length;
      return own;
    }
    const { index } = log;
    const { end, verdict, checksum, damage } = await findEnd(this.settings.folder, history, log);
    const { path, bases } = end.listing;
    this.last = null;
    this.namedGaps = gapsOf(end.listing).length;
    if (end.index > index) {
      if (verdict === 'same') this.index = index;
      return null;
    }
    if (path !== this.folder) {
      await removeParts(path);
      if (bases.length === 0 && /\.\d+$/.test(basename(dirname(path)))) {
        this.index = 0;
        const cause = 'one of them comes from a copy of a data folder';
        this.warn(`archives to ${path}, because its log differs from the archive: ${cause}`);
      }
    }
    if (damage !== undefined && this.bytesSinceBase < Infinity) {
      this.warn(`will add a base to its archive, because of ${damage}`);
      this.bytesSinceBase = Infinity;
    }
    this.folder = path;
    if (end.range && checksum !== undefined) this.last = { path: end.range.path, checksum };
    return end;
  }

  /** Writes the base from which the log of the node goes on. */
  private async beginAgain({ listing, index }: ArchiveEnd): Promise<void> {
    this.signal.throwIfAborted();
    await makeFolder(listing.path);
    const gap = { first: index + 1, last: this.log.snapshot.position.index };
    const hasGap = listing.bases.length > 0;
    await this.addBase(listing.path, hasGap ? gap.first : undefined);
    if (hasGap) {
      const advice = 'The archive of another node may have them';
      this.warn(
        `has a gap in its archive: a snapshot has replaced ${describeSpan(gap)}. ${advice}`,
      );
    } else if (this.index > 0) {
      this.lostAt = this.log.scheduler.now();
      const text = `has begun its archive again at revision ${revisionAt(gap.last)}`;
      this.warn(`has found no base in ${listing.path}, and ${text}`);
    }
  }

  private async addBase(folder: string, gapFrom?: LogIndex): Promise<void> {
    const { position, pieces } = this.log.snapshot;
    const head = backupHead(this.log.cluster, position);
    const path = join(folder, baseName(position.index, Date.parse(head.time), gapFrom));
    const begin = this.log.scheduler.now();
    await addFile(folder, path, framed(head, pieces()), this.signal);
    this.writtenAt.set(path, begin);
    this.bytesSinceBase = 0;
  }
}
