/** `applied$` and `action$` of a replica. A room has its own, so its page lacks this file. */
import { merge, noop, Subject } from 'rxjs';
import type { Action } from '../../../lib/action.js';
import { ensure } from '../../../lib/invariant.js';
import { shareNode } from '../../../lib/selectors.js';
import { onEach } from '../replica/duties/duty.js';
import type { Applied, Machine, Pieces, Service } from '../replica/machine.js';
import type { NodeView } from '../replica/node-view.js';
import { operationsOf } from '../replica/operations.js';
import type { StartedNode } from '../replica/replica-node.js';
import type { StatusTracker } from '../replica/status.js';
import { AppliedEvents } from '../../state-machine/applied-events.js';
import type { CommandPosition } from '../../state-machine/options.js';
import { ReducerMachine } from './machine.js';
import type { Replica, AddedName } from './options.js';

type Streams<State, Command, Result> = Pick<
  Replica<State, Command, Result>,
  'applied$' | 'action$'
>;

/** Starts a replica whose `Kind` of machine reports to its streams, and adds its operations. */
export function withStreams<
  State,
  Command,
  Result,
  Handle extends Omit<Replica<State, Command, Result>, AddedName>,
>(
  start: (Kind: typeof ReducerMachine, onStarted: (started: StartedNode) => void) => Handle,
): Handle & Pick<Replica<State, Command, Result>, AddedName> {
  let started!: StartedNode;
  const replica = start(ObservedMachine, (node) => (started = node));
  const { machine } = started.node.options;
  ensure(machine instanceof ObservedMachine, () => 'the node runs another kind of machine');
  const streams = machine.streamsOf(started) as Streams<State, Command, Result>;
  // A spread would read `state` once, instead of copying its getter.
  return Object.assign(replica, streams, operationsOf(started.node));
}

/** A reducer machine that reports its commands, and the actions of its node. */
class ObservedMachine<State, Command, Result> extends ReducerMachine<State, Command, Result> {
  private readonly events = new AppliedEvents<State, Command, Result>({
    position: () => (this.isVisible ? (this.log?.appliedPosition ?? null) : null),
    state: () => this.state,
  });
  private readonly actions = new Subject<Action>();
  private readonly action$ = this.actions.pipe(shareNode());
  private log: NodeView['log'] | undefined;
  private tracker: StatusTracker | undefined;
  private reportedVersion = this.versions.active;

  /** Call it once, after `replicaOn`, so that `state$` emits before `applied$`. */
  streamsOf({ node: { tracker } }: StartedNode): Streams<State, Command, Result> {
    const { events, actions } = this;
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
    return { applied$: events.applied$, action$: this.action$ };
  }

  override start(node: NodeView): Service {
    this.log = node.log;
    // `shareNode` remembers the latest actions only while it has a subscriber.
    this.action$.subscribe({ error: noop });
    const service = super.start(node);
    const forward = () => onEach(node.action$, (action) => this.actions.next(action));
    return { ...service, duties: [...service.duties, forward] };
  }

  override apply(...given: Parameters<Machine['apply']>): Applied {
    const [bytes, at] = given;
    this.noteVersion();
    if (!this.events.beforeCommand(at)) return super.apply(...given);
    try {
      const applied = super.apply(...given);
      this.report(bytes, at, () => ({ result: this.codecs.results.decode(applied.result) }));
      return applied;
    } catch (error) {
      this.report(bytes, at, () => ({ error }));
      throw error;
    }
  }

  override async restore(pieces: Pieces, version: number): Promise<() => void> {
    const replace = await super.restore(pieces, version);
    return () => {
      replace();
      this.events.onGap();
    };
  }

  /** While the replay is checked, the commands may still prove to have other results. */
  private get isVisible(): boolean {
    return this.tracker?.isLoaded === true && !this.replay.isPending;
  }

  private noteVersion(): void {
    if (this.reportedVersion === this.versions.active) return;
    this.reportedVersion = this.versions.active;
    this.events.onGap();
  }

  /** Never throws: a subscriber must not make a command fail on this node only. */
  private report(
    bytes: Uint8Array,
    at: CommandPosition,
    outcome: () => { readonly result: Result } | { readonly error: unknown },
  ): void {
    try {
      this.events.add({ at, command: this.codecs.commands.decode(bytes), ...outcome() });
    } catch {
      this.events.onGap();
    }
  }
}
