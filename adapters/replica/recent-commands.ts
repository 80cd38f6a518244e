/**
 * The commands that were applied last, for clients that follow the state. A command that changed
 * nothing is null in its batch.
 */
import type { LogIndex, Term } from '../../lib/position.js';
import type { CommandPosition } from '../state-machine/state-machine.js';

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

/** Most clients read only the newest batches. Older ones are kept as `Ranges`. */
const newestBatches = 8;

type Commands = (Uint8Array | null)[];

/**
 * Commands that share a buffer, as the offset and the length of each; -1 stands for null. An object
 * for each command would live long enough to fill the old generation of the heap.
 */
interface Ranges {
  readonly buffer: ArrayBufferLike;
  readonly ranges: readonly number[];
}

interface Kept extends Omit<CommandBatch, 'commands'> {
  commands: Commands | Ranges;
  bytes: number;
}

const freed: Kept = { term: 0, index: 0, commands: [], bytes: 0 };

export class RecentCommands {
  /** All commands after this index are kept. */
  startIndex: LogIndex = 0;
  private batches: Kept[] = [];
  private newestCommands: Commands = [];
  private first = 0;
  private bytes = 0;
  private isEnded = false;
  private readonly waiting = new Set<() => void>();

  add({ term, index, offset }: CommandPosition, command: Uint8Array | null): void {
    let batch = this.batches.at(-1);
    if (batch?.index !== index) {
      const older = this.batches.at(-newestBatches);
      if (older !== undefined) older.commands = asRanges(older.commands);
      this.newestCommands = [];
      batch = { term, index, commands: this.newestCommands, bytes: 16 };
      this.batches.push(batch);
      this.bytes += batch.bytes;
    }
    this.newestCommands[offset] = command;
    const bytes = bytesPerCommand + (command?.length ?? 0);
    batch.bytes += bytes;
    this.bytes += bytes;
    this.shorten();
  }

  /** A snapshot has replaced the log up to `index`. */
  reset(index: LogIndex): void {
    this.batches = [];
    this.newestCommands = [];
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
      .map((each) => ({ ...each, commands: expanded(each.commands) }));
  }

  /** More commands are applied. */
  notify(): void {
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
      // Frees the commands: the array itself is shortened later.
      this.batches[this.first] = freed;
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

function asRanges(commands: Commands | Ranges): Commands | Ranges {
  if (!Array.isArray(commands) || commands.length < 2) return commands;
  const buffer = commands.find(Boolean)?.buffer;
  if (buffer === undefined) return commands;
  const ranges = new Array<number>(2 * commands.length);
  let at = 0;
  for (const command of commands) {
    if (command && command.buffer !== buffer) return commands;
    ranges[at++] = command?.byteOffset ?? -1;
    ranges[at++] = command?.length ?? -1;
  }
  return { buffer, ranges };
}

function expanded(commands: Commands | Ranges): Commands {
  if (Array.isArray(commands)) return commands;
  const { buffer, ranges } = commands;
  return Array.from({ length: ranges.length / 2 }, (_, at) =>
    ranges[2 * at] === -1 ? null : new Uint8Array(buffer, ranges[2 * at], ranges[2 * at + 1]),
  );
}
