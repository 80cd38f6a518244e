/**
 * Refuses commands that would not fit into the heap, before the leader logs them. A logged command
 * that exhausts the heap ends every node, and ends it again at each restart.
 */
import type { Receiver } from '../../clock/virtual-time.js';
import type { Codec } from '../../codec/values.js';
import type { RequestError } from '../../errors.js';
import { CommandTooLarge, errorMessage, Overloaded } from '../../errors.js';
import type { Budget, Capacity } from './budget.js';
import { budgetNotice, fits, fullError, onNode } from './budget.js';

export interface HeapBudget extends Budget {
  /** What raises the limit. */
  readonly setting: 'maxStateBytes' | '--max-old-space-size';
  /** The voter that has this limit, if the limits of the voters differ. */
  readonly node?: string | undefined;
}

export interface Heap {
  /** The size of the state when it was last measured. May start another measurement. */
  budget(): HeapBudget;
  /** Whether the state may have outgrown its budget since then, or will with pending commands. */
  mayBeFull(pendingBytes: number): boolean;
  /** Reports a decoded command, which the state may keep. */
  onCommand(command: unknown): void;
  /** Reports a state that came from a snapshot or from the stored log. */
  onLoaded?(): void;
  /** The bytes that all pending commands may need when they are decoded. It varies. */
  readonly pendingLimitBytes: number;
  /** The bytes that one command may need in an empty heap. */
  readonly maxCommandBytes: number;
}

export interface StateMemory<Command> {
  readonly heap: Heap;
  readonly capacity?: Capacity;
  /** Returns whether a command makes the state smaller. Undefined: no command does. */
  readonly shrinksState: ((command: Command) => boolean) | undefined;
}

/** Gives a machine its admission. The host passes it in, so that the bundle of a page lacks it. */
export type HeapLimit<Command> = (
  codec: Codec<Command>,
  warn: (text: string) => void,
) => HeapAdmission<Command>;

export function heapLimit<Command>(memory: StateMemory<Command>): HeapLimit<Command> {
  return (codec, warn) => new HeapAdmission(memory, codec, warn);
}

const raise = (setting: HeapBudget['setting']): string => `give the nodes a higher ${setting}`;

/** The memory of the commands that have no outcome yet. */
interface Pending {
  heapBytes: number;
  /** Their length. It covers their byte arrays, which are off the heap. */
  encodedBytes: number;
}

/** Counts a command as pending until it has an outcome. */
class Reservation<T> implements Receiver<T> {
  constructor(
    private readonly pending: Pending,
    private readonly heapBytes: number,
    private readonly encodedBytes: number,
    private readonly receiver: Receiver<T>,
  ) {
    pending.heapBytes += heapBytes;
    pending.encodedBytes += encodedBytes;
  }

  resolve(value: T): void {
    this.release();
    this.receiver.resolve(value);
  }

  reject(error: unknown): void {
    this.release();
    this.receiver.reject(error);
  }

  private release(): void {
    this.pending.heapBytes -= this.heapBytes;
    this.pending.encodedBytes -= this.encodedBytes;
  }
}

export class HeapAdmission<Command> {
  private readonly pending: Pending = { heapBytes: 0, encodedBytes: 0 };

  constructor(
    readonly memory: StateMemory<Command>,
    private readonly codec: Codec<Command>,
    private readonly warn: (text: string) => void,
  ) {}

  /** See `budgetNotice`. */
  get notice(): string | undefined {
    const budget = this.memory.heap.budget();
    const remedy = `shrink the state, or ${onNode(`raise ${budget.setting}`, budget.node)}`;
    return budgetNotice(budget, remedy, budget.node);
  }

  /** Returns an error message if the command is too large to decode, otherwise null. */
  validate(command: Uint8Array): string | null {
    return this.tooLargeError(this.heapBytesOf(command))?.message ?? null;
  }

  /**
   * Returns a receiver to use instead of `receiver`: settling it frees the reserved memory. Without
   * room, rejects `receiver` and returns null.
   */
  admit<T>(command: Uint8Array, receiver: Receiver<T>): Receiver<T> | null {
    const bytes = this.heapBytesOf(command);
    const budget = this.memory.heap.budget();
    const error =
      this.tooLargeError(bytes) ?? this.overloadedError(bytes) ?? this.budgetError(budget, command);
    if (error !== null) {
      receiver.reject(error);
      return null;
    }
    return new Reservation(this.pending, bytes, command.length, receiver);
  }

  private heapBytesOf(command: Uint8Array): number {
    try {
      return this.codec.heapBytes?.(command) ?? command.length;
    } catch {
      // `apply` refuses it, on every node alike.
      return 0;
    }
  }

  private tooLargeError(bytes: number): Error | null {
    const limit = this.memory.heap.maxCommandBytes;
    if (bytes <= limit) return null;
    const text =
      `the decoded command may need ${Math.ceil(bytes / 1e6)} MB of heap, and the limit is ` +
      `${Math.floor(limit / 1e6)} MB. Split it, or ${raise('--max-old-space-size')}`;
    return new CommandTooLarge(bytes, limit, text);
  }

  /** A command may take half of the free room, so that large ones leave room for small ones. */
  private overloadedError(bytes: number): Error | null {
    const isSmall = bytes <= (this.memory.heap.pendingLimitBytes - this.pending.heapBytes) / 2;
    return isSmall
      ? null
      : new Overloaded('the free heap of the leader; try later, or send a smaller command');
  }

  private budgetError(budget: HeapBudget, command: Uint8Array): Error | null {
    const { heapBytes, encodedBytes } = this.pending;
    const isAllowed =
      hasRoom(this.memory.heap, budget, heapBytes + encodedBytes) ||
      this.isAllowedWhenFull(command);
    return isAllowed ? null : noRoomError(budget);
  }

  private isAllowedWhenFull(encoded: Uint8Array): boolean {
    const { shrinksState } = this.memory;
    if (shrinksState === undefined) return false;
    let command: Command;
    try {
      command = this.codec.decode(encoded);
    } catch {
      // `apply` refuses it, on every node alike.
      return true;
    }
    return isShrinking(shrinksState, command, this.warn);
  }
}

/** Whether the state may grow. */
export function hasRoom(heap: Heap, budget: HeapBudget, pendingBytes: number): boolean {
  return fits(budget) && !heap.mayBeFull(pendingBytes);
}

/** The refusal of a command for which there is no room. */
export function noRoomError(budget: HeapBudget): RequestError {
  if (fits(budget))
    return new Overloaded('the growth of the state until it is measured; try later');
  const { setting, node } = budget;
  const more = node === undefined ? raise(setting) : onNode(`raise ${setting}`, node);
  const remedy = `Send commands for which shrinksState returns true, or ${more}`;
  return fullError(budget, 'the state', remedy);
}

/** False, with a warning, if `shrinksState` throws. */
export function isShrinking<Command>(
  shrinksState: (command: Command) => boolean,
  command: Command,
  warn: (text: string) => void,
): boolean {
  try {
    return shrinksState(command);
  } catch (error) {
    warn(`shrinksState threw: ${errorMessage(error)}`);
    return false;
  }
}
