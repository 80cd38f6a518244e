/** `applied$` and `action$` of a replica. A room has its own, so its page lacks this file. */
import type { Observable } from 'rxjs';
import { merge, noop, Subject } from 'rxjs';
import type { Action } from '../../../lib/index.js';
import { shareNode } from '../../../lib/index.js';
import { onEach } from '../replica/duties/duty.js';
import type { NodeView } from '../replica/node-view.js';
import { operationsOf } from '../replica/operations.js';
import type { StartedNode } from '../replica/replica-node.js';
import type { StatusTracker } from '../replica/status.js';
import { AppliedEvents } from '../../state-machine/internal.js';
import type { CommandPosition } from '../../state-machine/internal.js';
import { replicaOn } from './handle.js';
import type { ReducerListener, ReducerMachine } from './machine.js';
import type { Replica } from './options.js';

/** Reports the commands of a machine, and the actions of its node. Create it before that node. */
export class ReplicaStreams<State, Command, Result> implements ReducerListener<Command, Result> {
  readonly readsEachState = false;
  private readonly events = new AppliedEvents<State, Command, Result>({
    position: () => (this.isVisible ? (this.log?.appliedPosition ?? null) : null),
    state: () => this.machine.state,
  });
  private readonly actions = new Subject<Action>();
  private readonly action$ = this.actions.pipe(shareNode());
  private log: NodeView['log'] | undefined;
  private tracker: StatusTracker | undefined;
  private reportedVersion: number;

  constructor(private readonly machine: ReducerMachine<State, Command, Result>) {
    machine.listener = this;
    this.reportedVersion = machine.versions.active;
  }

  /** Returns the handle of the machine's node, with its streams and operations. Call it once. */
  createReplica(started: StartedNode): Replica<State, Command, Result> {
    const { events, actions, action$ } = this;
    // This subscribes first, so `state$` emits before `applied$`.
    const replica = replicaOn(started, this.machine);
    const { tracker } = started.node;
    this.tracker = tracker;
    merge(tracker.loaded$, tracker.applied$).subscribe(() => {
      this.noteVersion();
      events.flush();
    });
    // The node has no action after its end.
    const reportEnd = (): void => {
      const report = tracker.takeStatusReport();
      if (report) actions.next(report);
    };
    tracker.status$.subscribe({
      error: (error: unknown) => {
        events.end((subscriber) => subscriber.error(error));
        reportEnd();
        actions.error(error);
      },
      complete: () => {
        events.end((subscriber) => subscriber.complete());
        reportEnd();
        actions.complete();
      },
    });
    const streams = { applied$: events.applied$, action$ };
    // A spread would read `state` once, instead of copying its getter.
    return Object.assign(replica, streams, operationsOf(started.node));
  }

  start(node: NodeView): Observable<never> {
    this.log = node.log;
    // `shareNode` remembers the latest actions only while it has a subscriber.
    this.action$.subscribe({ error: noop });
    return onEach(node.action$, (action) => this.actions.next(action));
  }

  beforeCommand(at: CommandPosition): boolean {
    this.noteVersion();
    return this.events.beforeCommand(at);
  }

  onApplied(command: Command, result: Result, at: CommandPosition): void {
    this.events.add({ at, command, result });
  }

  onFailed(command: Command, error: unknown, at: CommandPosition): void {
    this.events.add({ at, command, error });
  }

  onGap(): void {
    this.events.onGap();
  }

  onRestored(): void {
    this.events.onGap();
  }

  /** While the replay is checked, the commands may still prove to have other results. */
  private get isVisible(): boolean {
    return this.tracker?.isLoaded === true && !this.machine.replay.isPending;
  }

  private noteVersion(): void {
    const { active } = this.machine.versions;
    if (this.reportedVersion === active) return;
    this.reportedVersion = active;
    this.events.onGap();
  }
}
