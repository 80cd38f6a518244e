/**
 * Says when a node writes its archive, and how far that is behind. The log of the node is the only
 * buffer, so no write waits for the archive, and a slow folder costs no memory.
 *
 *     applied     -12-3--45-6--7--8--        S: a snapshot shortens the log
 *     log         --------------S----
 *     archive     -----a-----b--c--d-        a: 1 to 3; b: 4 to 6; c: 7; d: 8
 *
 * This duty copies the node's snapshot and its applied entries into files (files.ts). A reader
 * opens them as a `Source` (source.ts), and applies them with the code of a node (replay.ts). The
 * times come from the transactions, which have the leader's time. An entry with plain puts ends
 * with an empty transaction for that purpose: the machine's `trailer`.
 */
import type { Observable } from 'rxjs';
import { exhaustMap, firstValueFrom, ignoreElements, interval, merge, race, skip } from 'rxjs';
import { errorMessage } from '../../errors.js';
import type { ArchiveStatus, CommittedLog, LogArchiver } from '../../node/replica/internal.js';
import { onEach } from '../../node/replica/internal.js';
import { revisionAt } from '../store/internal.js';
import type { ArchiveSettings } from './options.js';
import { ArchiveWriter } from './writer.js';

const copyEveryMs = 1000;
/** A node notices an emptied folder, or the end of its alarm, within about this time. */
const maintainEveryMs = 10_000;
/** After a failure. A base that does not fit would otherwise fill the disk again and again. */
const maintainAgainMs = 600_000;
/**
 * How long a snapshot or a stop waits for the archive. A pause of the process counts as one tick,
 * because no copy can go on meanwhile.
 */
const maxWait = { ticks: 30, tickMs: 100 };
/** Nothing waits for a copy that has run for this many ticks of `copyEveryMs`. */
const hangingTicks = 10;
/** From this lag on, the node warns. */
const lateMs = 10_000;

export class Archiver implements LogArchiver {
  private running: { readonly log: CommittedLog; readonly writer: ArchiveWriter } | null = null;
  private readonly ended = new AbortController();
  private lastCopy: Promise<void> = Promise.resolve();
  private nextCopy: Promise<void> | null = null;
  /** The age of the running copy. Null: none runs. */
  private copyTicks: number | null = null;
  /** When the oldest entry was applied that is not archived, and that no running copy includes. */
  private behindSince: number | null = null;
  private waitingSince: number | null = null;
  private readonly faults: { copy?: string | undefined; maintenance?: string | undefined } = {};
  private readonly retryAt = { copy: 0, maintenance: 0 };
  private hasWarned = false;

  /** Each text for `warn` follows the id of the node. */
  constructor(
    private readonly settings: ArchiveSettings,
    private readonly warn: (text: string) => void,
  ) {}

  get notice(): string | undefined {
    return this.trouble ?? this.running?.writer.loss;
  }

  private get trouble(): string | undefined {
    const { folder } = this.settings;
    const fault = this.faults.copy ?? this.faults.maintenance;
    if (fault !== undefined) return `can't write its archive in ${folder} (${fault})`;
    if (this.behindMs < lateMs) return undefined;
    const isUnnamed = this.running?.log.history === null;
    const advice = isUnnamed ? 'upgrade all members' : `check ${folder}`;
    const seconds = Math.round(this.behindMs / 1000);
    return `has writes of ${seconds} s ago that its archive lacks: ${advice}`;
  }

  status(): ArchiveStatus {
    const { index = 0, gaps = 0 } = this.running?.writer ?? {};
    return { revision: index && revisionAt(index), behindMs: Math.round(this.behindMs), gaps };
  }

  duty(log: CommittedLog): Observable<never> {
    const { scheduler } = log;
    const writer = new ArchiveWriter(this.settings, log, this.warn, this.ended.signal);
    this.running = { log, writer };
    const maintenanceMs = Math.max(copyEveryMs, Math.min(maintainEveryMs, this.settings.keepMs));
    return merge(
      onEach(log.applied$, () => {
        this.waitingSince ??= scheduler.now();
        this.behindSince ??= this.waitingSince;
      }),
      onEach(interval(copyEveryMs, scheduler), () => {
        if (this.copyTicks !== null) this.copyTicks += 1;
        this.report();
        if (this.behindSince !== null) void this.copy();
      }),
      interval(maintenanceMs, scheduler).pipe(
        exhaustMap(() => this.maintain(writer)),
        ignoreElements(),
      ),
    );
  }

  async catchUp(): Promise<void> {
    if (this.running === null || this.behindSince === null) return;
    // A copy that has failed is worth another try, but one that hangs is not.
    if ((this.copyTicks ?? 0) >= hangingTicks) return;
    const tick$ = interval(maxWait.tickMs, this.running.log.scheduler);
    await firstValueFrom(race(this.copy(), tick$.pipe(skip(maxWait.ticks - 1))));
  }

  async close(): Promise<void> {
    await this.catchUp();
    this.ended.abort();
    if (this.behindSince !== null && this.running?.log.history !== null) {
      const cause = this.faults.copy === undefined ? '' : ` (${this.faults.copy})`;
      this.warn(`stops with writes that its archive lacks${cause}: the next start adds them`);
    }
  }

  private get now(): number {
    return this.running?.log.scheduler.now() ?? 0;
  }

  private get behindMs(): number {
    return this.behindSince === null ? 0 : this.now - this.behindSince;
  }

  /** Resolves after a copy that begins later than this call. One runs at a time. */
  private copy(): Promise<void> {
    this.nextCopy ??= this.lastCopy = this.lastCopy.then(() => this.copyNow());
    return this.nextCopy;
  }

  private async copyNow(): Promise<void> {
    this.nextCopy = null;
    const begin = this.now;
    if (this.running === null || this.ended.signal.aborted || begin < this.retryAt.copy) return;
    const { log, writer } = this.running;
    this.waitingSince = null;
    this.copyTicks = 0;
    try {
      if (await writer.copy(log.index)) this.behindSince = this.waitingSince;
      this.faults.copy = undefined;
    } catch (error) {
      this.faults.copy = errorMessage(error);
      // Attempts to write a base into a full folder take at most a fifth of the time.
      this.retryAt.copy = this.now + Math.min(4 * (this.now - begin), 60_000);
    }
    this.copyTicks = null;
  }

  private async maintain(writer: ArchiveWriter): Promise<void> {
    // An idle node notices a lost folder, too.
    if (this.behindSince === null) await this.copy();
    try {
      await writer.prune();
      if (this.now >= this.retryAt.maintenance && this.faults.copy === undefined) {
        this.retryAt.maintenance = this.now + maintainAgainMs;
        await writer.renewBase();
        this.retryAt.maintenance = 0;
      }
      if (this.retryAt.maintenance === 0) this.faults.maintenance = undefined;
    } catch (error) {
      this.faults.maintenance = errorMessage(error);
    }
  }

  /** Warns once when a trouble begins, and once when it has ended. */
  private report(): void {
    const { trouble, hasWarned } = this;
    this.hasWarned = trouble !== undefined;
    if (this.hasWarned !== hasWarned) this.warn(trouble ?? 'writes its archive again');
  }
}
