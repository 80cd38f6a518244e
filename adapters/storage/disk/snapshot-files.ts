/**
 * Snapshots as files. A file has the pieces one after another, then a table with the length and the
 * checksum of each, then the checksum of the table.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { crc32 } from '../../codec/checksum.js';
import { damaged, replaceNode } from '../records.js';
import type { SnapshotStore, SnapshotWriter } from '../../codec/snapshot-store.js';
import { StoreError } from '../store.js';
import { fileMode, removeInSteps, storeErrorOf, syncFolder, writeWhole } from './folder.js';
import type { SnapshotFile } from './log-blocks.js';
import { isInUse, removeFile, renameFile } from './system.js';

const rowBytes = 8;

/** A write to the log may wait for a sync, so a throttled snapshot syncs in smaller steps. */
const bytesPerSync = { throttled: 256 << 10, fullSpeed: 1 << 20 };

/**
 * A pause is this many times as long as the step before it. Pauses keep the latency of writes low.
 */
const pauseFactor = 3;

/**
 * A snapshot pauses only if it has recently grown this many times as fast as the log. The log and
 * the old values of the state are kept until the snapshot is complete.
 */
const minSpeedup = 16;

/** Caps the deficit, so that throttling restarts soon after a burst of writes. */
const maxDeficitBytes = 8 << 20;

const maxPauseMs = 100;

/** A snapshot is throttled only if the log has grown within this time. */
const idleLogMs = 200;

/**
 * During a snapshot, the log may grow by `bytes` plus a `fraction` of the snapshot's size. If it
 * grows faster, writes to the log wait.
 */
const logGrowth = { bytes: 64 << 20, fraction: 1 / 6 };

interface Finished {
  readonly digest: string;
  /** True if the log has referred to a snapshot that was finished after this one. */
  readonly isSkipped: boolean;
}

export class SnapshotFiles implements SnapshotStore<SnapshotFile> {
  /** The bytes that were written to the log in this run. */
  logBytes = 0;
  /**
   * Complete snapshots that the log does not refer to yet. Two snapshots of the same state share a
   * file.
   */
  private finished: Finished[] = [];
  private inUse: string | null = null;
  /** One object for each running `read`: two reads can have the same digest. */
  private readonly readers = new Set<{ readonly digest: string }>();
  /** The digests of the candidates for deletion. Each waits until no `read` needs it. */
  private readonly unused = new Set<string>();
  private changing: Promise<unknown> = Promise.resolve();
  /** Null: the store is closed. */
  private writers: Set<FileWriter> | null = new Set();

  constructor(private readonly folder: string) {}

  create(): SnapshotWriter<SnapshotFile> {
    return this.createWriter(false);
  }

  /** `holdsUpLog`: the log waits for this file, so it is synced only at its end. */
  protected createWriter(holdsUpLog: boolean): SnapshotWriter<SnapshotFile> {
    const publish = (path: string, snapshot: SnapshotFile): Promise<void> =>
      this.change(async () => {
        await renameFile(path, snapshotPath(this.folder, snapshot)).catch((error: unknown) => {
          // The open file has the same digest, so it can stay.
          const isBeingRead = [...this.readers].some(({ digest }) => digest === snapshot.digest);
          if (!isInUse(error) || !isBeingRead) throw error;
          return removeFile(path);
        });
        await syncFolder(this.folder);
        this.finished.push({ digest: snapshot.digest, isSkipped: false });
      });
    const writer = new FileWriter(
      this.folder,
      publish,
      () => this.writers?.delete(writer),
      () => this.logBytes,
      holdsUpLog,
    );
    if (this.writers === null) void writer.abort();
    else this.writers.add(writer);
    return writer;
  }

  /** Whether the log grows too fast for the snapshot that is being written. */
  get isBehindLog(): boolean {
    for (const writer of this.writers ?? []) if (writer.isBehindLog) return true;
    return false;
  }

  /** Gives up the snapshots that are being written. Resolves when nothing is left of them. */
  async close(): Promise<void> {
    const writers = this.writers ?? [];
    this.writers = null;
    for (const writer of writers) await writer.abort();
    await this.changing;
  }

  async *read(snapshot: SnapshotFile, from = 0): AsyncGenerator<Uint8Array, void> {
    const path = snapshotPath(this.folder, snapshot);
    const reader = { digest: snapshot.digest };
    this.readers.add(reader);
    let file: FileHandle | undefined;
    try {
      file = await openSnapshot(path);
      const table = await readTable(file, path, snapshot);
      let position = 0;
      for (let piece = 0; piece < snapshot.pieces; piece += 1) {
        const length = table.readUInt32BE(piece * rowBytes);
        if (piece >= from) {
          const bytes = await readBytes(file, path, position, length);
          if (crc32(bytes) !== table.readUInt32BE(piece * rowBytes + 4)) {
            throw damaged(`${path}, piece ${piece}`);
          }
          yield bytes;
        }
        position += length;
      }
    } catch (cause) {
      const error = storeErrorOf(path, cause);
      const { code } = (error.cause ?? {}) as NodeJS.ErrnoException;
      const isReplaced = error.reason === 'missing' && !this.has(snapshot);
      if (!isReplaced && code !== 'EMFILE' && code !== 'ENFILE') throw error;
      const text = isReplaced ? 'a newer snapshot has replaced it' : 'too many files are open';
      throw Object.assign(new StoreError(error.reason, path, text), { cause, isTransient: true });
    } finally {
      this.readers.delete(reader);
      await file?.close();
      // If this fails, the next `use` or the next start deletes the file.
      if (this.unused.has(reader.digest) && this.writers !== null) {
        this.change(() => this.deleteUnused()).catch(() => undefined);
      }
    }
  }

  describe({ digest, bytes }: SnapshotFile): { readonly digest: string; readonly bytes: number } {
    return { digest, bytes };
  }

  has({ digest }: Pick<SnapshotFile, 'digest'>): boolean {
    return digest === this.inUse || this.finished.some((each) => each.digest === digest);
  }

  /**
   * Sets the snapshot that the log refers to when the store is opened. Throws a StoreError if its
   * file is missing or its table is damaged.
   */
  async begin(snapshot: SnapshotFile | null): Promise<void> {
    if (snapshot === null) return;
    const path = snapshotPath(this.folder, snapshot);
    const file = await openSnapshot(path);
    await readTable(file, path, snapshot).finally(() => file.close());
    this.inUse = snapshot.digest;
  }

  /**
   * The log refers to this snapshot from now on. Deletes the previous one, and those that were
   * skipped twice. A snapshot that was skipped once stays, because the log can refer to the
   * leader's snapshot and this node's in another order than they were finished. A file that is
   * being read stays until it is closed.
   */
  use({ digest }: SnapshotFile): Promise<void> {
    return this.change(async () => {
      const { finished, inUse } = this;
      const at = finished.findIndex((each) => each.digest === digest);
      const skipped = finished.slice(0, Math.max(at, 0));
      const kept = skipped.filter(({ isSkipped }) => !isSkipped);
      this.finished = finished.slice(at + 1);
      this.finished.unshift(...kept.map((each) => ({ ...each, isSkipped: true })));
      this.inUse = digest;
      if (inUse !== null) this.unused.add(inUse);
      for (const each of skipped) this.unused.add(each.digest);
      await this.deleteUnused();
    });
  }

  private async deleteUnused(): Promise<void> {
    for (const digest of this.unused) {
      const isBeingRead = () => [...this.readers].some((reader) => reader.digest === digest);
      if (isBeingRead()) continue;
      // Keep the file if it was skipped only once, or if a newer snapshot has the same digest.
      if (!this.has({ digest }))
        await removeInSteps(snapshotPath(this.folder, { digest }), isBeingRead);
      this.unused.delete(digest);
    }
  }

  /** Deletes the files of all other snapshots, complete or not. */
  async clean(): Promise<void> {
    const names = (await readdir(this.folder)).filter((name) => /^snapshot-/.test(name));
    const kept = this.inUse === null ? null : nameOf(this.inUse);
    for (const name of names) {
      if (name.replace(/\.raw$/, '') !== kept) await removeFile(join(this.folder, name));
    }
  }

  /** One change of names at a time: two snapshots of the same state have the same name. */
  private change(body: () => Promise<void>): Promise<void> {
    const changed = this.changing.then(body);
    this.changing = changed.catch(() => undefined);
    return changed;
  }
}

class FileWriter implements SnapshotWriter<SnapshotFile> {
  private readonly path: string;
  private readonly hash = createHash('sha256');
  /** The length and the checksum of each piece. A buffer for each would take 200 bytes. */
  private readonly cells: number[] = [];
  private file: FileHandle | null = null;
  private bytes = 0;
  private synced = 0;
  private isThrottled = false;
  private readonly logStart: number;
  private logAtLastStep: number;
  private logGrewAt = -Infinity;
  /** The bytes to write before the next pause. Grows by `minSpeedup` for each logged byte. */
  private deficitBytes = 0;
  private resumedAt = performance.now();
  private isAborted = false;
  private writing: Promise<unknown> = Promise.resolve();

  constructor(
    folder: string,
    private readonly publish: (path: string, snapshot: SnapshotFile) => Promise<void>,
    private readonly onEnd: () => void,
    private readonly logBytes: () => number,
    private readonly holdsUpLog: boolean,
  ) {
    this.logStart = this.logAtLastStep = logBytes();
    this.path = join(folder, `${nameOf(randomBytes(8).toString('hex'))}.part`);
  }

  get isBehindLog(): boolean {
    // A transfer that was interrupted keeps its writer, to be resumed.
    const isActive = performance.now() - this.resumedAt < 10 * maxPauseMs;
    const logged = this.logBytes() - this.logStart;
    return isActive && logged > logGrowth.bytes + logGrowth.fraction * this.bytes;
  }

  async write(piece: Uint8Array): Promise<void> {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(piece.length);
    this.hash.update(length).update(piece);
    this.cells.push(piece.length, crc32(piece));
    await this.attempt(async (file) => {
      await writeWhole(file, piece, this.bytes);
      this.bytes += piece.length;
      if (this.holdsUpLog) return;
      const stepBytes = this.bytes - this.synced;
      if (stepBytes < (this.isThrottled ? bytesPerSync.throttled : bytesPerSync.fullSpeed)) return;
      this.synced = this.bytes;
      await file.datasync();
      await this.pause(stepBytes);
    });
  }

  async finish(): Promise<SnapshotFile> {
    const { bytes, cells } = this;
    const table = Buffer.alloc(4 * cells.length + 4);
    cells.forEach((cell, at) => table.writeUInt32BE(cell, 4 * at));
    table.writeUInt32BE(crc32(table.subarray(0, -4)), table.length - 4);
    const snapshot = { digest: this.hash.digest('hex'), pieces: cells.length / 2, bytes };
    await this.attempt(async (file) => {
      await writeWhole(file, table, bytes);
      await file.sync();
      await file.close();
      await this.publish(this.path, snapshot);
    });
    this.onEnd();
    return snapshot;
  }

  async abort(): Promise<void> {
    this.isAborted = true;
    await this.writing;
    await this.file?.close();
    await removeInSteps(this.path);
    this.onEnd();
  }

  /**
   * Sleeps after a step, to leave disk and CPU time to the log. Does not sleep while there is a
   * deficit, or if the log is idle.
   */
  private async pause(stepBytes: number): Promise<void> {
    const logBytes = this.logBytes();
    const deficit = this.deficitBytes + minSpeedup * (logBytes - this.logAtLastStep) - stepBytes;
    this.deficitBytes = Math.min(Math.max(0, deficit), maxDeficitBytes);
    const now = performance.now();
    if (logBytes > this.logAtLastStep) this.logGrewAt = now;
    this.logAtLastStep = logBytes;
    this.isThrottled = now - this.logGrewAt < idleLogMs && this.deficitBytes === 0;
    const stepMs = now - this.resumedAt;
    if (this.isThrottled) await setTimeout(Math.min(pauseFactor * stepMs, maxPauseMs));
    this.resumedAt = performance.now();
  }

  private async attempt(body: (file: FileHandle) => Promise<void>): Promise<void> {
    if (this.isAborted) throw new StoreError('failed', this.path, 'the store is closed');
    const written = this.open().then(body);
    this.writing = written.catch(() => undefined);
    try {
      await written;
    } catch (error) {
      throw storeErrorOf(this.path, error);
    }
  }

  private async open(): Promise<FileHandle> {
    this.file ??= await open(this.path, 'wx', fileMode);
    return this.file;
  }
}

function nameOf(digest: string): string {
  return `snapshot-${digest}`;
}

export function snapshotPath(folder: string, { digest }: Pick<SnapshotFile, 'digest'>): string {
  return join(folder, nameOf(digest));
}

async function openSnapshot(path: string): Promise<FileHandle> {
  try {
    return await open(path);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ENOENT') throw storeErrorOf(path, cause);
    throw new StoreError('missing', path, `the snapshot is missing: ${replaceNode}`, { cause });
  }
}

async function readTable(file: FileHandle, path: string, snapshot: SnapshotFile): Promise<Buffer> {
  const table = await readBytes(file, path, snapshot.bytes, snapshot.pieces * rowBytes + 4);
  const isWhole = crc32(table.subarray(0, -4)) === table.readUInt32BE(table.length - 4);
  if (!isWhole) throw damaged(`${path}, the table of pieces`);
  return table;
}

async function readBytes(
  file: FileHandle,
  path: string,
  position: number,
  length: number,
): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow(length);
  const { bytesRead } = await file.read(bytes, 0, length, position);
  if (bytesRead === length) return bytes;
  throw damaged(`${path}, offset ${position + bytesRead}`);
}
