/**
 * Searches for a possible order of the operations, with the algorithm of Wing and Gong and the
 * cache of Lowe: a state with the same completed operations and the same value is not searched
 * twice.
 *
 * An operation may be next if no other pending one returned before its call. To search less, these
 * moves are fixed, because some possible order always has them:
 *
 * - An operation that only reads the current value is done at once.
 * - A write that is never read is done directly before the first write that may follow it.
 * - A write of unknown outcome is used only if the next operation needs its value.
 *
 * Of two paths to the same state, only the one that used fewer unknown operations is continued.
 */
import type { Step, Value } from './register.js';
import { reduced } from './register.js';

/** Optional operations with the same effect. The one that was called first represents them. */
interface Kind {
  readonly needs: Value | undefined;
  readonly sets: Value | undefined;
  readonly calls: readonly number[];
  readonly isFree: boolean;
  used: number;
}

/** The number of a required operation, or a kind of optional ones. */
type Move = number | Kind;

interface Choice {
  /** Each option consists of moves that are made together. */
  readonly moves: readonly (readonly Move[])[];
  next: number;
  /** The moves since the previous choice, newest last. */
  readonly done: Move[];
  readonly value: Value;
}

/** True if there is an order in which each operation finds the value that it needs. */
export function isLinearizable(steps: readonly Step[], initial: Value): boolean {
  return new Search(reduced(steps, initial), initial).run();
}

class Search {
  private readonly steps: readonly Step[];
  private readonly kinds: readonly Kind[];
  private value: Value;
  /** A linked list of the pending required operations. `steps.length` is its head and its end. */
  private readonly following: Int32Array;
  private readonly preceding: Int32Array;
  /** For each value: how many pending required operations need it, and how many may set it. */
  private readonly needers = new Map<Value, number>();
  private readonly setters = new Map<Value, number>();
  private readonly neededByKinds: ReadonlySet<Value | undefined>;
  /** The greatest numbers of completed operations, the latest last. */
  private readonly tops: number[] = [-1];
  /** The states that were searched, with the optional operations that they had used. */
  private readonly tried = new Map<string, number[][]>();

  constructor(steps: readonly Step[], initial: Value) {
    this.value = initial;
    const required = steps.filter((step) => step.weight === 'required');
    this.steps = required.sort((a, b) => a.call - b.call);
    this.kinds = kindsOf(steps.filter((step) => step.weight !== 'required'));
    this.neededByKinds = new Set(this.kinds.map((kind) => kind.needs));
    const { length } = this.steps;
    this.following = Int32Array.from({ length: length + 1 }, (_, at) => (at + 1) % (length + 1));
    this.preceding = Int32Array.from(
      { length: length + 1 },
      (_, at) => (at + length) % (length + 1),
    );
    for (const { needs, sets } of this.steps) {
      count(this.needers, needs, 1);
      count(this.setters, sets, 1);
    }
    for (const { sets, calls } of this.kinds) count(this.setters, sets, calls.length);
  }

  run(): boolean {
    if (!this.isPossible) return false;
    const path: Choice[] = [this.choose([])];
    for (let choice = path.at(-1); choice !== undefined; choice = path.at(-1)) {
      if (this.isOver) return true;
      const moves = choice.moves[choice.next];
      if (moves === undefined) {
        this.undo(choice);
        path.pop();
        continue;
      }
      choice.next += 1;
      path.push(this.choose(moves));
    }
    return false;
  }

  /** True if each value that is needed can still be set. */
  private get isPossible(): boolean {
    return [...this.needers.keys()].every(
      (value) => value === this.value || (this.setters.get(value) ?? 0) > 0,
    );
  }

  private get isOver(): boolean {
    return this.following[this.steps.length] === this.steps.length;
  }

  /**
   * Makes the moves and all reads that fit. Returns the moves that may follow, or none if the state
   * was searched before.
   */
  private choose(moves: readonly Move[]): Choice {
    const { value } = this;
    const done: Move[] = [];
    const last = moves.at(-1);
    const isDead = last !== undefined && !this.mayLeave(last);
    for (const move of moves) this.do(move, done);
    if (isDead) return { moves: [], next: 0, done, value };
    let isReading = true;
    while (isReading) {
      const reads = this.available.filter((at) => this.isRead(at));
      for (const at of reads) this.do(at, done);
      isReading = reads.length > 0;
    }
    return { moves: this.isTried() ? [] : this.moves, next: 0, done, value };
  }

  /**
   * True if this state was searched with the same or fewer optional operations. Records it
   * otherwise.
   */
  private isTried(): boolean {
    const { key } = this;
    const used = this.kinds.map((kind) => kind.used);
    const before = this.tried.get(key) ?? [];
    if (before.some((each) => isWithin(each, used))) return true;
    this.tried.set(key, [...before.filter((each) => !isWithin(used, each)), used]);
    return false;
  }

  /** True if no pending operation needs this value. */
  private isUnseen(sets: Value): boolean {
    return (this.needers.get(sets) ?? 0) === 0 && !this.neededByKinds.has(sets);
  }

  private isRead(at: number): boolean {
    const { needs, sets } = this.steps[at] as Step;
    return sets === undefined && needs === this.value;
  }

  /** False if a pending operation needs the current value and none can set it again. */
  private mayLeave(move: Move): boolean {
    const { value } = this;
    const { needs, sets } = this.effect(move);
    if (sets === undefined || sets === value) return true;
    const left = (this.needers.get(value) ?? 0) - (isStep(move) && needs === value ? 1 : 0);
    return left === 0 || (this.setters.get(value) ?? 0) > 0;
  }

  private effect(move: Move): Pick<Step, 'needs' | 'sets'> {
    return isStep(move) ? (this.steps[move] as Step) : move;
  }

  private do(move: Move, done: Move[]): void {
    done.push(move);
    const { needs, sets } = this.effect(move);
    if (sets !== undefined) this.value = sets;
    if (!isStep(move)) {
      if (move.isFree) return;
      move.used += 1;
      count(this.setters, sets, -1);
      return;
    }
    count(this.needers, needs, -1);
    count(this.setters, sets, -1);
    const { following, preceding } = this;
    const [before, behind] = [preceding[move] as number, following[move] as number];
    following[before] = behind;
    preceding[behind] = before;
    this.tops.push(Math.max(this.tops.at(-1) as number, move));
  }

  private undo({ done, value }: Choice): void {
    this.value = value;
    for (let move = done.pop(); move !== undefined; move = done.pop()) {
      const { needs, sets } = this.effect(move);
      if (!isStep(move)) {
        if (move.isFree) continue;
        move.used -= 1;
        count(this.setters, sets, 1);
        continue;
      }
      count(this.needers, needs, 1);
      count(this.setters, sets, 1);
      const { following, preceding } = this;
      following[preceding[move] as number] = move;
      preceding[following[move] as number] = move;
      this.tops.pop();
    }
  }

  /** The required operations that may be next, in the order of their calls. */
  private get available(): number[] {
    const found: number[] = [];
    let least = Infinity;
    const end = this.steps.length;
    for (let at = this.following[end] as number; at !== end; at = this.following[at] as number) {
      const step = this.steps[at] as Step;
      if (step.call > least) break;
      found.push(at);
      least = Math.min(least, step.return);
    }
    return found;
  }

  private get moves(): Move[][] {
    const { value, available } = this;
    const unseen: number[] = [];
    const writes: number[] = [];
    for (const at of available) {
      const { needs, sets } = this.steps[at] as Step;
      if (sets === undefined) continue;
      if (needs === undefined && this.isUnseen(sets)) unseen.push(at);
      else if (needs === undefined || needs === value) writes.push(at);
    }
    const least = Math.min(...available.map((at) => (this.steps[at] as Step).return));
    const open = this.kinds.filter((kind) => (kind.calls[kind.used] ?? Infinity) <= least);
    const wanted = new Set(available.map((at) => (this.steps[at] as Step).needs));
    for (const kind of open) wanted.add(kind.needs);
    const optional = open.filter(
      ({ needs, sets }) =>
        sets !== value && wanted.has(sets) && (needs === undefined || needs === value),
    );
    const moves = [...writes, ...optional].map((move) =>
      this.effect(move).needs === undefined ? [...unseen, move] : [move],
    );
    return unseen.length > 0 ? [...moves, unseen] : moves;
  }

  /** Identifies a state: the value, and the pending operations below the greatest completed one. */
  private get key(): string {
    const top = this.tops.at(-1) as number;
    const missing: number[] = [];
    const end = this.steps.length;
    for (let at = this.following[end] as number; at < top; at = this.following[at] as number) {
      missing.push(at);
    }
    // All values that no operation needs are equivalent.
    const isUnseen = this.isUnseen(this.value);
    return `${top};${missing.join()};${isUnseen ? '' : JSON.stringify(this.value)}`;
  }
}

/** True if each number is at most the one at the same index of the other list. */
function isWithin(some: readonly number[], others: readonly number[]): boolean {
  return some.every((each, at) => each <= (others[at] ?? 0));
}

function isStep(move: Move): move is number {
  return typeof move === 'number';
}

function count(counts: Map<Value, number>, value: Value | undefined, change: number): void {
  if (value !== undefined) counts.set(value, (counts.get(value) ?? 0) + change);
}

function kindsOf(steps: readonly Step[]): Kind[] {
  const kinds = new Map<string, Step[]>();
  for (const step of steps) {
    const key = JSON.stringify([step.weight, step.needs ?? [step.needs === null], step.sets]);
    const same = kinds.get(key);
    if (same === undefined) kinds.set(key, [step]);
    else same.push(step);
  }
  return [...kinds.values()].map((same) => {
    const { needs, sets, weight } = same[0] as Step;
    const calls = same.map((step) => step.call).sort((a, b) => a - b);
    const isFree = weight === 'free';
    return { needs, sets, calls: isFree ? calls.slice(0, 1) : calls, isFree, used: 0 };
  });
}
