/**
 * Checks that client operations are linearizable. All state machines apply the same sequence of
 * commands, so no search is needed: each command must occur once, with its own result, and each
 * read must show the state after a command that is not older than any operation acknowledged before
 * the read began.
 */
import type { LogPosition } from '../../../../lib/index.js';
import type { CommandPosition } from '../../../state-machine/state-machine.js';
import { same } from '../check.js';

/** A command in the log, with the operation that wrote it. */
export interface TaggedCommand<Command> {
  readonly id: number;
  readonly command: Command;
}

/** The user's state, with the sequence of commands that led to it. */
export interface TrackedState<State> {
  readonly inner: State;
  /** The length of the sequence. */
  readonly count: number;
  /** A hash of the sequence. */
  readonly chain: number;
}

type Outcome = 'done' | 'notApplied' | 'unknown' | 'failed';

export interface Operation {
  readonly id: number;
  readonly kind: 'write' | 'read' | 'change' | 'create' | 'transfer';
  readonly node: string;
  /** The length of the acknowledged sequence when the operation began. */
  readonly minCount: number;
  /** The index of the last acknowledged configuration when the operation began. */
  readonly minConfigIndex: number;
  outcome: Outcome | null;
}

interface Applied {
  readonly id: number;
  readonly at: CommandPosition;
  readonly chain: number;
  readonly result: unknown;
}

export class OperationHistory {
  private readonly operations = new Map<number, Operation>();
  private readonly sequence: Applied[] = [];
  /** The place of each command in the sequence. */
  private readonly places = new Map<number, number>();
  private acknowledged = 0;
  private acknowledgedIndex = 0;
  private lastId = 0;
  private pendingCount = 0;
  readonly counts = { done: 0, notApplied: 0, unknown: 0, failed: 0, reads: 0 };

  constructor(private readonly fail: (rule: string) => void) {}

  get applied(): number {
    return this.sequence.length;
  }

  get isPending(): boolean {
    return this.pendingCount > 0;
  }

  get pending(): Operation[] {
    return [...this.operations.values()].filter((each) => each.outcome === null);
  }

  begin(kind: Operation['kind'], node: string): Operation {
    const id = (this.lastId += 1);
    const { acknowledged: minCount, acknowledgedIndex: minConfigIndex } = this;
    const operation: Operation = { id, kind, node, minCount, minConfigIndex, outcome: null };
    this.operations.set(id, operation);
    this.pendingCount += 1;
    return operation;
  }

  /** Every node must apply the same command at the same place, with the same result. */
  onApplied(node: string, { count, chain }: TrackedState<unknown>, applied: Applied): void {
    const { id, at } = applied;
    const known = this.sequence[count - 1];
    if (known !== undefined) {
      const isSame = known.id === id && known.at.index === at.index && known.chain === chain;
      this.hold(isSame, `(4) ${node} applies command ${id} where others apply ${known.id}`);
      const isEqual = isResult(known, applied.result);
      this.hold(isEqual, `(4) ${node} has another result for command ${id}: is the reducer pure?`);
      return;
    }
    this.hold(count === this.sequence.length + 1, `(4) ${node} skips commands before ${id}`);
    this.hold(!this.places.has(id), `(E12) command ${id} is applied twice`);
    const operation = this.operations.get(id);
    this.hold(operation !== undefined, `(4) ${node} applies a command that no client sent`);
    if (operation?.outcome === 'notApplied') {
      this.fail(`(E11) command ${id} was reported as not applied, and ${node} applies it`);
    }
    this.places.set(id, count);
    this.sequence.push(applied);
  }

  /** A snapshot must contain exactly the commands up to its position. */
  onRestored(node: string, { count, chain }: TrackedState<unknown>, position: LogPosition): void {
    const last = this.sequence[count - 1];
    const next = this.sequence[count];
    const isExact =
      count <= this.sequence.length &&
      (last === undefined || (last.chain === chain && last.at.index <= position.index)) &&
      (next === undefined || next.at.index > position.index);
    this.hold(
      isExact,
      `(4) ${node} restores a snapshot that differs from the state at its position`,
    );
  }

  onWritten(operation: Operation, result: unknown): void {
    const place = this.places.get(operation.id) ?? 0;
    const isRight = isResult(this.sequence[place - 1], result);
    this.hold(isRight, `(E10) command ${operation.id} is answered with a wrong result`);
    this.acknowledged = Math.max(this.acknowledged, place);
    this.end(operation, 'done');
  }

  onRead(operation: Operation, { count, chain }: TrackedState<unknown>): void {
    const { id, minCount } = operation;
    this.hold(
      count >= minCount,
      `(linearizable) read ${id} is stale: ${count} commands, not ${minCount}`,
    );
    const known = count === 0 || this.sequence[count - 1]?.chain === chain;
    this.hold(known, `(linearizable) read ${id} shows a state that never existed`);
    this.acknowledged = Math.max(this.acknowledged, count);
    this.counts.reads += 1;
    this.end(operation, 'done');
  }

  /** A reported configuration change must be committed (D20). */
  onChanged(operation: Operation, position: LogPosition, isCommitted: boolean): void {
    const { id, minConfigIndex, node } = operation;
    this.hold(isCommitted, `(D20) ${node} reports change ${id} before it is committed`);
    // A founder that has lost its disk may create the same cluster again.
    const isInOrder = position.index > minConfigIndex || operation.kind === 'create';
    this.hold(isInOrder, `(linearizable) change ${id} has a lower index than an earlier one`);
    this.acknowledgedIndex = Math.max(this.acknowledgedIndex, position.index);
    this.end(operation, 'done');
  }

  end(operation: Operation, outcome: Outcome): void {
    const { id } = operation;
    this.hold(operation.outcome === null, `(E4) operation ${id} ends twice`);
    if (operation.outcome === null) this.pendingCount -= 1;
    operation.outcome = outcome;
    this.counts[outcome] += 1;
    if (outcome !== 'notApplied' || operation.kind !== 'write') return;
    this.hold(!this.places.has(id), `(E11) command ${id} is applied, and reported as not applied`);
  }

  private hold(condition: boolean, rule: string): void {
    if (!condition) this.fail(rule);
  }
}

function isResult(applied: Applied | undefined, result: unknown): boolean {
  return applied !== undefined && same(applied.result, result);
}
