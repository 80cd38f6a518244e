/** A reducer machine that reports each command that it applies. */
import { Subject } from 'rxjs';
import { ReducerMachine } from '../reducer/machine.js';
import { onEach } from '../replica/duties/duty.js';
import type { Applied as AppliedBytes, Machine, Pieces, Service } from '../replica/machine.js';
import type { NodeView } from '../replica/node-view.js';
import type { Applied } from './options.js';

export type Reporting<State, Command, Result> = Machine &
  Pick<ReportingMachine<State, Command, Result>, 'applied$' | 'hasGap'>;

export class ReportingMachine<State, Command, Result> extends ReducerMachine<
  State,
  Command,
  Result
> {
  /** Emits after each batch, so that a subscriber never runs between two of its commands. */
  readonly applied$ = new Subject<Applied<State, Command, Result>>();
  /** The state has changed without a report. The next report is the state as a whole. */
  hasGap = false;
  override readonly showsEachState = true;
  private reports: Applied<State, Command, Result>[] = [];
  private node!: NodeView;

  override start(node: NodeView): Service {
    this.node = node;
    const service = super.start(node);
    const report = () => onEach(node.tracker.applied$, () => this.flush());
    return { ...service, duties: [...service.duties, report] };
  }

  override apply(...given: Parameters<Machine['apply']>): AppliedBytes {
    const [bytes, at] = given;
    const applied = super.apply(...given);
    // An earlier run has reported the stored log.
    if (!this.applied$.observed || at.index <= this.node.stored.commit) return applied;
    // While the replay is checked, the program must not see the state.
    this.hasGap ||= this.replay.isPending;
    if (this.hasGap) return applied;
    try {
      const { commands, results } = this.codecs;
      const [command, result] = [commands.decode(bytes), results.decode(applied.result)];
      this.reports.push({ command, result, state: this.state });
    } catch {
      // The command must not fail on this node only, as it would if `migrate` threw here.
      this.hasGap = true;
    }
    return applied;
  }

  override async restore(pieces: Pieces, version: number): Promise<() => void> {
    const replace = await super.restore(pieces, version);
    return () => {
      replace();
      this.hasGap ||= this.node.log.appliedIndex > this.node.stored.commit;
    };
  }

  private flush(): void {
    const { reports } = this;
    this.reports = [];
    if (this.hasGap && !this.replay.isPending && this.node.log.appliedIndex > 0) {
      try {
        reports.push({ isSnapshot: true, state: this.state });
        this.hasGap = false;
      } catch {
        // `migrate` throws for this state. The gap stays until it accepts one.
      }
    }
    for (const each of reports) this.applied$.next(each);
  }
}
