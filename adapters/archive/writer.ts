/** Copies the snapshot and the committed entries of a node into its folder of the archive. */
import { basename, dirname, join } from 'node:path';
import type { LogIndex } from '../../lib/position.js';
import type { CommittedLog } from '../replica/index.js';
import { backupHead, framed } from '../server/backup.js';
import type { ArchiveEnd } from './archive-end.js';
import { endOf, findEnd } from './archive-end.js';
import { addFile, baseName, gapsOf, groupName, listNode, removeParts } from './files.js';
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
  gaps = 0;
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
    const now = Date.now();
    // A clock that jumps ahead must not empty the archive.
    const start = Math.min(now, this.epoch + log.scheduler.now()) - settings.keepMs;
    await prune(listing, { start, end: now }, this.signal);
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
      this.gaps = gapsOf(own.listing).length;
      return own;
    }
    const { index } = log;
    const { end, verdict, checksum, damage } = await findEnd(this.settings.folder, history, log);
    const { path, bases } = end.listing;
    this.last = null;
    this.gaps = gapsOf(end.listing).length;
    if (end.index > index) {
      if (verdict === 'same') this.index = index;
      return null;
    }
    if (path !== this.folder) {
      await removeParts(path);
      if (bases.length === 0 && /\.\d+$/.test(basename(dirname(path)))) {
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
    const gap = { first: index + 1, last: this.log.snapshot.position.index };
    const hasGap = listing.bases.length > 0;
    await this.addBase(listing.path, hasGap ? gap.first : undefined);
    if (hasGap) {
      const advice = 'The archive of another node may have them';
      this.warn(
        `has a gap in its archive: a snapshot has replaced ${describeSpan(gap)}. ${advice}`,
      );
    } else if (this.index > 0) {
      this.warn(`has found no base in ${listing.path}, and has begun its archive again`);
    }
  }

  private async addBase(folder: string, gapFrom?: LogIndex): Promise<void> {
    const { position, pieces } = this.log.snapshot;
    const head = backupHead(this.log.cluster, position);
    const path = join(folder, baseName(position.index, Date.parse(head.time), gapFrom));
    await addFile(folder, path, framed(head, pieces()), this.signal);
    this.bytesSinceBase = 0;
  }
}
