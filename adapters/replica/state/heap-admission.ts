/**
 * Refuses commands that would not fit into the heap, before the leader logs them. A logged command
 * that exhausts the heap ends every node, and ends it again at each restart.
 */
import type { Receiver } from '../../clock/virtual-time.js';
import type { Codec } from '../../codec/values.js';
import { CommandTooLarge, errorMessage, Overloaded, StateFull } from '../../errors.js';
import { PendingRequest } from '../../state-machine/pending.js';

export interface StateMemory<Command> {
  /** `commandBytes`: the heap that a new command may need. */
  readonly isNearlyFull: (commandBytes?: number) => boolean;
  /** The heap that all pending commands may need when they are decoded, in bytes. */
  readonly maxPendingBytes: number;
  /** Returns whether a command makes the state smaller. */
  readonly shrinksState: (command: Command) => boolean;
}

const moreMemory = 'give the nodes a higher --max-old-space-size';

export class HeapAdmission<Command> {
  private pendingBytes = 0;

  constructor(
    private readonly memory: StateMemory<Command>,
    private readonly codec: Codec<Command>,
    private readonly warn: (text: string) => void,
  ) {}

  /** Says that a command is too large to decode, or null. */
  validate(command: Uint8Array): string | null {
    return this.tooLarge(this.heapBytesOf(command))?.message ?? null;
  }

  /** See `Application.admit`. */
  admit<T>(command: Uint8Array, receiver: Receiver<T>): Receiver<T> | null {
    const bytes = this.heapBytesOf(command);
    const error = this.tooLarge(bytes) ?? this.overloaded(bytes) ?? this.full(command, bytes);
    if (error !== null) {
      receiver.reject(error);
      return null;
    }
    this.pendingBytes += bytes;
    return new PendingRequest(this, bytes, receiver);
  }

  release(bytes: number): void {
    this.pendingBytes -= bytes;
  }

  private heapBytesOf(command: Uint8Array): number {
    try {
      return this.codec.heapBytes?.(command) ?? command.length;
    } catch {
      // `apply` refuses it, on every node alike.
      return 0;
    }
  }

  private tooLarge(bytes: number): Error | null {
    const limit = this.memory.maxPendingBytes / 2;
    if (bytes <= limit) return null;
    const text =
      `the decoded command may need ${Math.ceil(bytes / 1e6)} MB of heap, and the limit is ` +
      `${Math.floor(limit / 1e6)} MB. Split it, or ${moreMemory}`;
    return new CommandTooLarge(bytes, limit, text);
  }

  /** A command may take half of the free room, so that large ones leave room for small ones. */
  private overloaded(bytes: number): Error | null {
    const fits = bytes <= (this.memory.maxPendingBytes - this.pendingBytes) / 2;
    return fits ? null : new Overloaded('the heap for pending commands');
  }

  private full(bytes: Uint8Array, heapBytes: number): Error | null {
    if (!this.memory.isNearlyFull(heapBytes)) return null;
    let command: Command;
    try {
      command = this.codec.decode(bytes);
    } catch {
      // `apply` refuses it, on every node alike.
      return null;
    }
    try {
      if (this.memory.shrinksState(command)) return null;
    } catch (error) {
      this.warn(`shrinksState threw: ${errorMessage(error)}`);
    }
    return new StateFull(
      'the heap of the leader is nearly full: only commands for which shrinksState returns true ' +
        `are accepted. To accept others, ${moreMemory}`,
    );
  }
}
