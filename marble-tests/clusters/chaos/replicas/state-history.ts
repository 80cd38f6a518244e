/**
 * Checks the states that nodes, clients and observers report: a version has the same digest
 * everywhere, and reads are linearizable.
 */
import { linesOfFile } from '../../../trace/trace-lines.js';
import type { Position, VersionedPosition, StateVersion } from './requests.js';
import { isPastLimits } from './request-id-limits.mjs';

/** What was known before a request. Its answer must not be older. */
export interface LowerBounds {
  /** The newest position in an acknowledged answer. */
  readonly newest: Position;
  /** The newest version that each process has reported. */
  readonly newestByProcess: ReadonlyMap<string, number>;
}

export class StateHistory {
  /**
   * How often a node restored a snapshot with the most request ids, from its disk or the leader.
   */
  readonly fullSnapshots = { disk: 0, leader: 0 };
  private readonly digests = new Map<number, string>();
  private readonly authors = new Map<number, string>();
  private newestByProcess: ReadonlyMap<string, number> = new Map();
  private newest: Position = { version: 0, bytes: 0 };

  constructor(private readonly reportViolation: (text: string) => void) {}

  /** The number of reported versions. */
  get size(): number {
    return this.digests.size;
  }

  get lowerBounds(): LowerBounds {
    return { newest: this.newest, newestByProcess: this.newestByProcess };
  }

  addVersion({ version, digest }: StateVersion, source: string): void {
    const known = this.digests.get(version) ?? digest;
    this.digests.set(version, known);
    if (known === digest) return;
    this.reportViolation(`version ${version} has the digest ${known}, but ${digest} at ${source}`);
  }

  /** A process has reported its state. Its version must not decrease. */
  onStaleRead(seen: StateVersion, process: string, lowerBounds: LowerBounds): void {
    this.addVersion(seen, process);
    const least = lowerBounds.newestByProcess.get(process) ?? 0;
    if (seen.version < least)
      this.reportViolation(`${process} went back from version ${least} to ${seen.version}`);
    const most = Math.max(seen.version, this.newestByProcess.get(process) ?? 0);
    this.newestByProcess = new Map([...this.newestByProcess, [process, most]]);
  }

  /** A linearizable read must include all commands that were acknowledged before it was sent. */
  onRead(seen: VersionedPosition, process: string, { newest, ...lowerBounds }: LowerBounds): void {
    this.onStaleRead(seen, process, { newest, ...lowerBounds });
    this.advance(seen);
    if (seen.version >= newest.version) return;
    this.reportViolation(
      `a read of ${process} returned version ${seen.version}, but ${newest.version} was known before`,
    );
  }

  /** Each command has its own version, newer than all that were known before it was sent. */
  onWrite(seen: VersionedPosition, id: string, { newest }: LowerBounds): void {
    this.addVersion(seen, id);
    this.advance(seen);
    const { version } = seen;
    const author = this.authors.get(version) ?? id;
    this.authors.set(version, author);
    if (author !== id) this.reportViolation(`${author} and ${id} both have version ${version}`);
    if (version > newest.version) return;
    this.reportViolation(
      `${id} has version ${version}, but ${newest.version} was known before it was sent`,
    );
  }

  private advance({ version, bytes }: Position): void {
    if (version > this.newest.version) this.newest = { version, bytes };
  }

  /** Checks a file of states: see `program.mjs`. */
  readFile(path: string): void {
    let last = 0;
    let from: 'disk' | 'leader' = 'disk';
    let isRestored = false;
    for (const line of linesOfFile(path)) {
      const entry = parsed(line);
      if (entry === 'start') {
        last = 0;
        from = 'disk';
      }
      if (entry === 'received') from = 'leader';
      if (entry === 'restored') isRestored = true;
      if (!Array.isArray(entry)) continue;
      const [version, digest, bytes] = entry as [number, string, number];
      if (isRestored && isPastLimits({ version: 0, bytes: 0 }, { version, bytes })) {
        this.fullSnapshots[from] += 1;
      }
      isRestored = false;
      if (version < last) this.reportViolation(`${path} goes from version ${last} to ${version}`);
      last = version;
      this.addVersion({ version, digest }, path);
    }
  }
}

/** Null: the line is incomplete. */
function parsed(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return null;
  }
}
