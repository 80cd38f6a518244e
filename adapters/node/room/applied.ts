/**
 * `applied$` of a room. Unlike that of a replica, it has the state after each command, and leaves
 * out the first marker, failed commands and the stored log.
 */
import type { Observable } from 'rxjs';
import { Subject } from 'rxjs';
import type { ReducerListener, ReducerMachine } from '../reducer/machine.js';
import { onEach } from '../replica/duties/duty.js';
import type { NodeView } from '../replica/node-view.js';
import type { CommandPosition } from '../../state-machine/internal.js';
import type { Applied } from './options.js';

/** Create it before the node of its machine. */
export class RoomListener<State, Command, Result> implements ReducerListener<Command, Result> {
  readonly readsEachState = true;
  /** Emits after each batch, so that a subscriber never runs between two of its commands. */
  readonly applied$ = new Subject<Applied<State, Command, Result>>();
  /** The state has changed without a report. The next report is the state as a whole. */
  hasGap = false;
  private reports: Applied<State, Command, Result>[] = [];
  private node!: NodeView;

  constructor(private readonly machine: ReducerMachine<State, Command, Result>) {
    machine.listener = this;
  }

  start(node: NodeView): Observable<never> {
    this.node = node;
    return onEach(node.tracker.applied$, () => this.flush());
  }

  beforeCommand(at: CommandPosition): boolean {
    // An earlier run has reported the stored log.
    return this.applied$.observed && !this.hasGap && at.index > this.node.stored.commit;
  }

  /** Throws what `migrate` throws. */
  onApplied(command: Command, result: Result): void {
    // While the replay is checked, the program must not see the state.
    if (this.machine.replay.isPending) this.onGap();
    else this.reports.push({ command, result, state: this.machine.state });
  }

  onGap(): void {
    this.hasGap = true;
  }

  onRestored(): void {
    this.hasGap ||= this.node.log.appliedIndex > this.node.stored.commit;
  }

  private flush(): void {
    const { reports, machine } = this;
    this.reports = [];
    if (this.hasGap && !machine.replay.isPending && this.node.log.appliedIndex > 0) {
      try {
        reports.push({ isSnapshot: true, state: machine.state });
        this.hasGap = false;
      } catch {
        // `migrate` throws for this state. The gap stays until it accepts one.
      }
    }
    for (const each of reports) this.applied$.next(each);
  }
}
