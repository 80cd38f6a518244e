/**
 * The commands that were applied last, for clients that follow the state. A command that changed
 * nothing is null in its batch.
 */
import type { LogIndex, LogPosition, Term } from '../../lib/position.js';
import { ByteRing } from './byte-ring.js';

export interface CommandBatch {
  readonly term: Term;
  readonly index: LogIndex;
  /** In log order; null: the command changed nothing. */
  readonly commands: readonly (Uint8Array | null)[];
}

/** What is kept at most. A client that is further behind gets a snapshot. */
export const maxBatches = 8192;
export const maxBytes = 8 << 20;

/** The memory of a byte array, without its bytes. */
const bytesPerCommand = 128;

export function memoryOf(command: Uint8Array | null): number {
  return bytesPerCommand + (command?.length ?? 0);
}

type Commands = readonly (Uint8Array | null)[];

interface Kept extends Omit<CommandBatch, 'commands'> {
  /** Its range in the ring. Each command is preceded by its length. */
  readonly start: number;
  end: number;
  /** What it counts towards `maxBytes`. */
  bytes: number;
  /** Its commands, cached for all clients until they are garbage collected. */
  cached: WeakRef<Commands> | null;
}

/** A scratch buffer for the length of a command, which is -1 for null. */
const length = new Int32Array(1);
const lengthBytes = new Uint8Array(length.buffer);

export class RecentCommands {
  /** All commands after this index are kept. */
  startIndex: LogIndex = 0;
  private batches: Kept[] = [];
  private readonly ring = new ByteRing();
  private first = 0;
  private bytes = 0;
  private isEnded = false;
  private readonly waiting = new Set<() => void>();

  /** Copies the command. */
  add({ term, index }: LogPosition, command: Uint8Array | null): void {
    const { ring } = this;
    let batch = this.batches.at(-1);
    if (batch?.index !== index) {
      batch = { term, index, start: ring.end, end: ring.end, bytes: 0, cached: null };
      this.batches.push(batch);
    }
    const bytes = memoryOf(command);
    batch.bytes += bytes;
    this.bytes += bytes;
    this.shorten();
    length[0] = command?.length ?? -1;
    ring.write(lengthBytes);
    if (command !== null) ring.write(command);
    batch.end = ring.end;
    batch.cached = null;
  }

  /** A snapshot has replaced the log up to `index`. */
  reset(index: LogIndex): void {
    this.batches = [];
    this.ring.dropBefore(this.ring.end);
    this.first = this.bytes = 0;
    this.startIndex = index;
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
    return this.batches
      .slice(low, end)
      .map((each) => ({ term: each.term, index: each.index, commands: this.commandsOf(each) }));
  }

  private commandsOf(batch: Kept): Commands {
    const shared = batch.cached?.deref();
    if (shared !== undefined) return shared;
    const commands = commandsIn(this.ring.read(batch.start, batch.end));
    batch.cached = new WeakRef(commands);
    return commands;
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
      this.ring.dropBefore(oldest.end);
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

function commandsIn(bytes: Uint8Array): Commands {
  const commands: (Uint8Array | null)[] = [];
  for (let at = 0; at < bytes.length;) {
    lengthBytes.set(bytes.subarray(at, (at += lengthBytes.length)));
    const [size = -1] = length;
    commands.push(size === -1 ? null : bytes.subarray(at, (at += size)));
  }
  return commands;
}
