/** The sequence of commands of one founding, restore or recovery of a cluster. */
import type {
  Operation,
  TrackedState,
} from '../../../adapters/tools/testing/invariants/operations.js';
import { OperationHistory } from '../../../adapters/tools/testing/invariants/operations.js';

type State = TrackedState<unknown>;
type Applied = Parameters<OperationHistory['onApplied']>[2];

export class History extends OperationHistory {
  /** Commands that were acknowledged under a request id of the client, with their results. */
  readonly repeatable: (readonly [number, unknown])[] = [];
  private readonly commands: Applied[] = [];
  /** The commands of the history before this one, until this one has a command of its own. */
  private inherited: readonly Applied[] = [];

  constructor(private readonly onViolation: (rule: string) => void) {
    super(onViolation);
  }

  /** A history that begins with at least `count` commands of this one. */
  branch(count: number): History {
    const next = new History(this.onViolation);
    const { id: last } = this.begin('read', 'operator');
    // A recovered log can have any command that was sent, also one that was never committed.
    while (next.begin('write', 'operator').id < last);
    next.inherited = this.commands;
    next.onRead(next.begin('read', 'operator'), this.stateAt(count));
    const kept = new Set(next.commands.map(({ id }) => id));
    next.repeatable.push(...this.repeatable.filter(([id]) => kept.has(id)));
    return next;
  }

  has({ count, chain }: State): boolean {
    this.inherit(count);
    return this.stateAt(count).chain === chain;
  }

  override onApplied(node: string, state: State, applied: Applied): void {
    super.onApplied(node, state, applied);
    if (state.count <= this.commands.length) return;
    this.commands.push(applied);
    if (this.inherited[state.count - 1]?.chain !== state.chain) this.inherited = [];
  }

  override onRead(operation: Operation, state: State): void {
    this.inherit(state.count);
    super.onRead(operation, state);
  }

  private inherit(count: number): void {
    for (const each of this.inherited.slice(this.applied, count)) {
      this.onApplied('operator', { inner: null, count: this.applied + 1, chain: each.chain }, each);
    }
  }

  private stateAt(count: number): State {
    return { inner: null, count, chain: this.commands[count - 1]?.chain ?? 0 };
  }
}
