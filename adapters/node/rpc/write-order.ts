/**
 * Keeps the order of the commands that a node passes on, when the leader changes:
 *
 *     commands        -a-b---c----
 *     old leader      -a-b--------
 *     its refusals    -----a---b--      c waits for a and b
 *     new leader      -----------(abc)
 */
import type { TimestampProvider } from 'rxjs';
import type { NodeId } from '../../../lib/index.js';
import type { Failure } from './protocol.js';

/** After this time without an answer, held commands no longer wait for those under way. */
const maxHoldMs = 1000;

export class WriteOrder<Write extends { readonly number: number }> {
  /** The leader of the last attempt. */
  target: NodeId | null = null;
  /** The commands between two attempts. */
  private readonly held = new Set<Write>();
  private heldSince = 0;
  private lastNumber = 0;
  private underWay = 0;
  private overload: { readonly answer: Failure; readonly upTo: number } | null = null;

  constructor(private readonly clock: TimestampProvider) {}

  /** From 1 on. */
  nextNumber(): number {
    return (this.lastNumber += 1);
  }

  /** Whether a new command for this leader could overtake an earlier one. */
  isBehind(leader: NodeId | null): boolean {
    return this.held.size > 0 || (this.underWay > 0 && this.target !== leader);
  }

  /** Whether a command under way may still be refused, and come before the held ones. */
  get awaitsAnswers(): boolean {
    return this.underWay > 0 && this.clock.now() < this.heldSince + maxHoldMs;
  }

  /** The refusal that this command must get too, or it would overtake the refused one. */
  overloadFor({ number }: Write): Failure | null {
    return this.overload !== null && number <= this.overload.upTo ? this.overload.answer : null;
  }

  onAttempt(): void {
    this.underWay += 1;
  }

  onAttemptEnded(overload: Failure | null): void {
    this.underWay -= 1;
    if (this.held.size > 0) this.heldSince = this.clock.now();
    if (overload !== null) this.overload = { answer: overload, upTo: this.lastNumber };
  }

  hold(write: Write): void {
    if (this.held.size === 0) this.heldSince = this.clock.now();
    this.held.add(write);
  }

  drop(write: Write): void {
    this.held.delete(write);
  }

  /** Passes on the held commands in their order. `mustWait`: an earlier one is held again. */
  release(pass: (write: Write, mustWait: boolean) => void): void {
    const { held } = this;
    let mustWait = false;
    for (const write of [...held].sort((a, b) => a.number - b.number)) {
      if (!held.delete(write)) continue;
      pass(write, mustWait);
      mustWait ||= held.has(write);
    }
    this.heldSince = this.clock.now();
  }
}
