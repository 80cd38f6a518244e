/**
 * `applied$` of a room. Unlike that of a replica, it has the state after each command, and leaves
 * out the first marker, failed commands and the stored log.
 */
import type { Observable } from 'rxjs';
import { Subject } from 'rxjs';
import type { ReducerListener, ReducerMachine } from '../reducer/machine.js';
import { onEach } from '../replica/duties/duty.js';
import type { NodeView } from '../replica/node-view.js';
import { AppliedCollector } from '../../state-machine/internal.js';
import type { CommandPosition } from '../../state-machine/internal.js';
import type { Applied } from './options.js';

/** Create it before the node of its machine. */
export class RoomListener<State, Command, Result> implements ReducerListener<Command, Result> {
  readonly readsEachState = true;
  readonly applied$ = new Subject<Applied<State, Command, Result>>();
  private readonly collector = new AppliedCollector(
    () => this.markerOf(),
    (event) => this.applied$.next(event),
  );
  private node!: NodeView;

  constructor(private readonly machine: ReducerMachine<State, Command, Result>) {
    machine.listener = this;
  }

  start(node: NodeView): Observable<never> {
    this.node = node;
    return onEach(node.tracker.applied$, () => this.collector.flush());
  }

  beforeCommand(at: CommandPosition): boolean {
    // An earlier run has reported the stored log.
    return this.applied$.observed && !this.collector.hasGap && at.index > this.node.stored.commit;
  }

  /** Throws what `migrate` throws. */
  onApplied(command: Command, result: Result): void {
    // While the replay is checked, the program must not see the state.
    if (this.machine.replay.isPending) this.onGap();
    else this.collector.add({ command, result, state: this.machine.state });
  }

  onGap(): void {
    this.collector.hasGap = true;
  }

  onRestored(): void {
    if (this.node.log.appliedIndex > this.node.stored.commit) this.onGap();
  }

  private markerOf(): Applied<State, Command, Result> | null {
    if (this.machine.replay.isPending || this.node.log.appliedIndex === 0) return null;
    try {
      return { isSnapshot: true, state: this.machine.state };
    } catch {
      // `migrate` throws for this state. The gap stays until it accepts one.
      return null;
    }
  }
}
