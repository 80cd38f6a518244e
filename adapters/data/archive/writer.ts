/** Copies the snapshot and the committed entries of a node into its folder of the archive. */
import { basename, dirname, join } from 'node:path';
import type { LogIndex } from '../../../lib/index.js';
import type { CommittedLog } from '../../node/replica/internal.js';
import { backupHead, framed } from '../../node/server/internal.js';
import { makeFolder } from '../../storage/disk/internal.js';
import { revisionAt } from '../store/internal.js';
import type { ArchiveEnd } from './archive-end.js';
import { endOf, findEnd, subfolderOf } from './archive-end.js';
import type { BaseFile, Listing } from './files.js';
import { addFile, addGroup, baseName, gapsOf, groupName, listNode, removeParts } from './files.js';
import { hasArchivedTo, lossNotice, markBegunAgain, noteArchived } from './loss.js';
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
  /** The notice of an archive that replaces a lost one. */
  loss: string | undefined;
  private namedGaps = 0;
  private oldestBase: BaseFile | undefined;
  /** The data folder has the note that this archive exists. */
  private isNoted = false;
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
    const { loss, oldestBase } = this;
    const isShort = oldestBase === undefined || this.baseAges()(oldestBase) < this.settings.keepMs;
    return this.namedGaps + Number(loss !== undefined && isShort);
  }

  /**
   * Archives the entries up to an index. False: the node has to catch up first. It lists the folder
   * before each file, so it notices if that was emptied, replaced or written by another process.
   */
  async copy(upTo: LogIndex): Promise<boolean> {
    const { log, signal } = this;
    const { history } = log;
    if (history === null) return false;
    const subfolder = subfolderOf(this.settings.folder, history, log);
    do {
      const end = await this.locate(history);
      if (end === null) return this.index >= upTo;
      const { path: folder, bases } = end.listing;
      if (bases.length > 0) await this.checkLoss(end.listing);
      if (bases.length === 0 || end.index < log.compactedIndex) {
        if (log.snapshot.position.index < log.compactedIndex) return false;
        await this.beginAgain(end, subfolder);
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
    // The note comes last, so that a fault of the data folder keeps no entry from the archive.
    if (!this.isNoted && !signal.aborted) {
      await noteArchived(this.settings.dataFolder, subfolder);
      this.isNoted = true;
    }
    return true;
  }

  /** Deletes old files. It runs beside `copy`. */
  async prune(): Promise<void> {
    const { folder, settings } = this;
    if (folder === null) return;
    const listing = await listNode(folder);
    const oldest = listing.bases[0]?.path ?? '';
    for (const path of this.writtenAt.keys()) if (path < oldest) this.writtenAt.delete(path);
    await prune(listing, settings.keepMs, this.baseAges(), this.signal);
  }

  /**
   * Adds a base once a day, or once per `keepDays` if that is shorter, but only after a write. It
   * runs beside `copy`.
   */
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

  /** Returns the age of each base at this moment. */
  private baseAges(): (base: BaseFile) => number {
    const now = this.log.scheduler.now();
    // A clock that jumps must neither empty the archive nor stop the deletions.
    const timeOfDay = Math.min(Date.now(), this.epoch + now);
    return ({ path, time }) => {
      const at = this.writtenAt.get(path);
      return at === undefined ? timeOfDay - time : now - at;
    };
  }

  /** Warns once in each run while the alarm lasts, and once when it has ended. */
  private async checkLoss({ path, bases }: Listing): Promise<void> {
    const loss = await lossNotice(path);
    this.oldestBase = bases[0];
    if (loss === this.loss) return;
    this.loss = loss;
    this.warn(loss ?? `no longer reports a lost archive in ${path}`);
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

  /** Writes the base from which the log of the node goes on. `subfolder`: its usual place. */
  private async beginAgain({ listing, index }: ArchiveEnd, subfolder: string): Promise<void> {
    const hasGap = listing.bases.length > 0;
    const isLost = !hasGap && (await this.hasHadArchive(listing.path, subfolder));
    this.signal.throwIfAborted();
    await makeFolder(listing.path);
    // The mark comes first: after a crash, a base without it would look like the old archive.
    if (isLost) await markBegunAgain(listing.path);
    const gap = { first: index + 1, last: this.log.snapshot.position.index };
    await this.addBase(listing.path, hasGap ? gap.first : undefined);
    if (hasGap) {
      const advice = 'The archive of another node may have them';
      this.warn(
        `has a gap in its archive: a snapshot has replaced ${describeSpan(gap)}. ${advice}`,
      );
    } else if (isLost) {
      const text = `has begun its archive again at revision ${revisionAt(gap.last)}`;
      this.warn(`has found no base in ${listing.path}, and ${text}`);
    }
  }

  private async hasHadArchive(path: string, subfolder: string): Promise<boolean> {
    if (this.index > 0) return true;
    // A node that begins `HISTORY.2` has found an archive, which differs from its log.
    return path === subfolder && hasArchivedTo(this.settings.dataFolder, subfolder);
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
