/**
 * The commands that were applied last, for clients that follow the state. A command that changed
 * nothing is null in its batch.
 */
import type { LogIndex, LogPosition, Term } from '../../../lib/index.js';
import { packListApart } from '../rpc/flat-list.js';
import { pack, unpackList } from '../../codec/internal.js';

export interface CommandBatch {
  readonly term: Term;
  readonly index: LogIndex;
  /** In log order; null: the command changed nothing. */
  readonly commands: readonly (Uint8Array | null)[];
}

/** What is kept at most. A client that is further behind gets a snapshot. */
export const maxBatches = 8192;
export const maxBytes = 8 << 20;

/** Deleted ranges can change more keys than fit into one answer. */
const maxBatchBytes = (16 << 20) - 2048;

/** The memory of a byte array, without its bytes. */
const bytesPerCommand = 128;

export function memoryOf(command: Uint8Array | null): number {
  return bytesPerCommand + (command?.length ?? 0);
}

type Commands = (Uint8Array | null)[];

/** Copies each command only for a reader. Until then, the commands of an entry take one copy. */
class Kept {
  /** What it counts towards `maxBytes`. */
  bytes = 0;
  /** Views of the log entry, which they keep in memory. */
  added: Commands = [];
  private packed: Uint8Array | null = null;
  private copies: Commands = [];

  constructor(
    readonly term: Term,
    readonly index: LogIndex,
  ) {}

  /** No command will be added. */
  close(): void {
    if (this.added.length > 1) this.packed = packListApart(this.added);
    else this.read();
    this.added = [];
  }

  read(): CommandBatch {
    const { term, index, packed, copies } = this;
    for (const command of packed === null ? this.added : (unpackList(packed) as Commands)) {
      copies.push(command && new Uint8Array(command));
    }
    this.packed = null;
    this.added = [];
    return { term, index, commands: copies };
  }
}

export class RecentCommands {
  /** All commands after this index are kept. */
  startIndex: LogIndex = 0;
  private batches: Kept[] = [];
  private first = 0;
  private bytes = 0;
  private isEnded = false;
  private readonly waiting = new Set<() => void>();

  /** The bytes of the command must not change until the next entry is added. */
  add({ term, index }: LogPosition, command: Uint8Array | null): void {
    let batch = this.batches.at(-1);
    if (batch?.index !== index) {
      batch?.close();
      batch = new Kept(term, index);
      this.batches.push(batch);
    }
    const bytes = memoryOf(command);
    batch.bytes += bytes;
    this.bytes += bytes;
    batch.added.push(command);
    if (batch.bytes > maxBatchBytes) this.reset(index);
    else this.shorten();
  }

  /** A snapshot has replaced the log up to `index`. */
  reset(index: LogIndex): void {
    this.batches = [];
    this.first = this.bytes = 0;
    this.startIndex = index;
  }

  /** The newest batches up to this size, as `start index, term, index, command, term, …`. */
  save(byteLimit: number): Uint8Array {
    const { batches } = this;
    let start = batches.length;
    for (let bytes = 0; start > this.first; start -= 1) {
      bytes += batches[start - 1]?.bytes ?? 0;
      if (bytes > byteLimit) break;
    }
    const fields: unknown[] = [Math.max(this.startIndex, batches[start - 1]?.index ?? 0)];
    for (const { term, index, commands } of batches.slice(start).map((each) => each.read())) {
      for (const command of commands) fields.push(term, index, command);
    }
    return pack(fields);
  }

  restore(saved: Uint8Array): void {
    const fields = unpackList(saved);
    this.reset(fields[0] as LogIndex);
    for (let at = 1; at < fields.length; at += 3) {
      const [term, index, command] = fields.slice(at, at + 3) as [
        Term,
        LogIndex,
        Uint8Array | null,
      ];
      this.add({ term, index }, command && new Uint8Array(command));
    }
  }

  /** The batches after an index, of about this size, and at least one. */
  after(after: LogIndex, byteLimit: number): readonly CommandBatch[] {
    let low = this.first;
    let high = this.batches.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.batches[middle]?.index ?? Infinity) <= after) low = middle + 1;
      else high = middle;
    }
    let end = low;
    for (let bytes = 0; end < this.batches.length && bytes < byteLimit; end += 1) {
      bytes += this.batches[end]?.bytes ?? 0;
    }
    return this.batches.slice(low, end).map((each) => each.read());
  }

  /** More commands are applied. */
  notify(): void {
    if (this.waiting.size === 0) return;
    const waiting = [...this.waiting];
    this.waiting.clear();
    for (const wake of waiting) wake();
  }

  /** The node has stopped. */
  end(): void {
    this.isEnded = true;
    this.notify();
  }

  /**
   * Resolves when more is applied, when the time is over, or when the node or the signal has ended.
   * Thousands of clients may wait, so this is a promise without a stream.
   */
  next(signal: AbortSignal, withinMs: number): Promise<'applied' | 'idle' | 'ended'> {
    return new Promise((resolve) => {
      if (signal.aborted || this.isEnded) return resolve('ended');
      const settle = (outcome: 'applied' | 'idle' | 'ended'): void => {
        clearTimeout(timer);
        this.waiting.delete(wake);
        signal.removeEventListener('abort', abort);
        resolve(outcome);
      };
      const wake = (): void => settle(this.isEnded ? 'ended' : 'applied');
      const abort = (): void => settle('ended');
      const timer = setTimeout(() => settle('idle'), withinMs);
      this.waiting.add(wake);
      signal.addEventListener('abort', abort);
    });
  }

  private shorten(): void {
    while (this.batches.length - this.first > maxBatches || this.bytes > maxBytes) {
      const oldest = this.batches[this.first];
      // Commands may still be added to the newest batch.
      if (oldest === undefined || oldest === this.batches.at(-1)) break;
      this.batches[this.first] = new Kept(oldest.term, oldest.index);
      this.first += 1;
      this.bytes -= oldest.bytes;
      this.startIndex = oldest.index;
    }
    // Removing one batch at a time would copy the array each time.
    if (this.first < maxBatches) return;
    this.batches = this.batches.slice(this.first);
    this.first = 0;
  }
}
