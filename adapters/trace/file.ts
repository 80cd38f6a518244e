/** Writes a trace to a file of limited size. */
import {
  closeSync,
  fstatSync,
  openSync,
  readSync,
  realpathSync,
  renameSync,
  statSync,
  writeSync,
} from 'node:fs';
import { resolve } from 'node:path';
import { isInstance } from '../../lib/brand.js';

export interface TraceFileOptions {
  /**
   * Lines are appended. The file is created if it does not exist. It may also be a device or a
   * named pipe: opening a pipe blocks until another process reads from it. Another program may
   * rename, delete or truncate the file, as logrotate does: the next line goes to this path.
   */
  readonly path: string;
  /**
   * The maximum size of the trace, which may be exceeded by one line. At half of it the file is
   * renamed to `<path>.1`, replacing an older one, and a new file begins. At least 2; Infinity for
   * no limit. Default 256 MiB. Ignored for pipes and devices.
   */
  readonly limitBytes?: number;
  /**
   * Called once when a line can't be written, for example because the disk is full. The trace ends
   * here, perhaps within a line. The node keeps running.
   */
  readonly onEnded?: (cause: Error) => void;
}

/** The file can't be opened. */
export class TraceFileError extends Error {
  override readonly name = 'TraceFileError';

  constructor(path: string, cause: unknown) {
    const why = cause instanceof Error ? cause.message : String(cause);
    const hint = 'choose a file that this user may write, in an existing folder';
    super(`the trace can't be written to ${path}: ${hint} (${why})`, { cause });
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'TraceFileError';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/** What `traced` writes to: `{ ...config, write: file.write }`. */
export interface TraceFile {
  /** Writes the line and a line break. Never throws. */
  readonly write: (line: string) => void;
  /** Later lines are ignored. May be called more than once. */
  readonly close: () => void;
}

/**
 * Opens the file. Throws a TraceFileError if that fails, and a RangeError for an invalid limit.
 *
 * Each line is written synchronously, so a killed process loses no line. Lines are not synced, so a
 * power failure may lose the last ones. A slow disk delays the node: use another disk than that of
 * the log if this matters.
 *
 * @example
 * ```ts
 * import { finalize } from 'rxjs';
 * import { loop, raft, type Adapters, type Recovered } from 'rxraft';
 * import { traced } from 'rxraft/trace';
 * import { traceFile } from 'rxraft/trace/file';
 *
 * declare const recovered: Recovered<unknown, unknown>;
 * declare const adapters: Adapters;
 *
 * const file = traceFile({ path: 'a.ndjson' });
 * const config = { id: 'a', initialVoters: ['a', 'b', 'c'], ...recovered };
 * const core = traced(raft(config), { ...config, write: file.write });
 * loop(core, adapters).pipe(finalize(file.close)).subscribe();
 * ```
 */
export function traceFile(options: TraceFileOptions): TraceFile {
  const { path, limitBytes = 256 << 20, onEnded = () => undefined } = options;
  if (!(limitBytes >= 2)) throw new RangeError(`limitBytes must be at least 2, got ${limitBytes}`);
  try {
    return new OpenFile(resolve(path), limitBytes / 2, onEnded);
  } catch (error) {
    throw new TraceFileError(path, error);
  }
}

const lineEnd = 0x0a;

class OpenFile implements TraceFile {
  private file: number | null = null;
  private isRegular = false;
  private inode = 0;
  private sizeBytes = 0;

  constructor(
    private readonly path: string,
    private readonly fullBytes: number,
    private readonly onEnded: (cause: Error) => void,
  ) {
    this.open();
    // The previous process was killed within a line: end that line.
    if (this.sizeBytes > 0 && lastByte(path, this.sizeBytes) !== lineEnd) this.append('\n');
  }

  readonly write = (line: string): void => {
    if (this.file === null) return;
    try {
      if (this.isRegular) this.followPath(this.file);
      if (this.isRegular && this.sizeBytes + line.length >= this.fullBytes) this.rotate();
      this.append(`${line}\n`);
    } catch (error) {
      this.close();
      this.onEnded(error as Error);
    }
  };

  readonly close = (): void => {
    const { file } = this;
    this.file = null;
    if (file === null) return;
    try {
      closeSync(file);
    } catch {
      // A full disk may be reported only now. The file is closed in any case.
    }
  };

  private open(): void {
    // Other users must not read it: short commands can be guessed from their digests.
    const file = openSync(this.path, 'a', 0o600);
    this.close();
    this.file = file;
    const found = fstatSync(this.file);
    this.inode = found.ino;
    this.isRegular = found.isFile();
    this.sizeBytes = this.isRegular ? found.size : 0;
  }

  private followPath(file: number): void {
    try {
      const found = statSync(this.path, { throwIfNoEntry: false });
      if (found?.ino === this.inode) this.sizeBytes = found.size;
      else this.open();
    } catch (error) {
      // The new file may not be ready yet. The old one serves until it is deleted.
      if (fstatSync(file).nlink === 0) throw error;
    }
  }

  private rotate(): void {
    if (this.sizeBytes === 0) return;
    this.close();
    const target = realpathSync(this.path);
    renameSync(target, `${target}.1`);
    this.open();
  }

  private append(text: string): void {
    const { file } = this;
    if (file === null) return;
    const bytes = Buffer.from(text);
    // A write may be partial if the disk is full; the next one then throws.
    for (let done = 0; done < bytes.length;) done += writeSync(file, bytes, done);
    this.sizeBytes += bytes.length;
  }
}

function lastByte(path: string, size: number): number | undefined {
  const file = openSync(path, 'r');
  try {
    const byte = Buffer.alloc(1);
    readSync(file, byte, 0, 1, size - 1);
    return byte[0];
  } finally {
    closeSync(file);
  }
}
