/** `applied$` and `action$` of a replica. A room has its own, so its page lacks this file. */
import type { Observable } from 'rxjs';
import { merge, noop, Subject } from 'rxjs';
import type { Action } from '../../lib/action.js';
import { ensure } from '../../lib/invariant.js';
import { shareNode } from '../../lib/selectors.js';
import { onEach } from '../replica/duties/duty.js';
import type { Applied, Pieces, Service } from '../replica/machine.js';
import type { NodeView } from '../replica/node-view.js';
import type { StartedNode } from '../replica/replica-node.js';
import type { StatusTracker } from '../replica/status.js';
import type { AppliedEvent } from '../state-machine/applied-events.js';
import { AppliedEvents } from '../state-machine/applied-events.js';
import type { CommandPosition } from '../state-machine/options.js';
import type { StateMachine } from '../state-machine/state-machine.js';
import { ReducerMachine } from './machine.js';
import type { Replica } from './options.js';

type Log = NodeView['log'] & Pick<StateMachine<unknown, never, unknown>, 'appliedPosition'>;

/** What `replica` and `customReplica` return besides a `Replica`. */
export interface ReplicaStreams<State, Command, Result> {
  /**
   * Each command that this node applies, in order, with its result or with what the reducer threw.
   * A command that was retried, or repeated with its `requestId`, appears once. The commands follow
   * the `state$` that has them. Without a subscriber, nothing is kept.
   *
   *     applied          -a---bc---S---d-|      S: a snapshot of the leader
   *     state$           -a---c----s---d-|
   *     applied$           ^m-(bc)-m---d-|      m: a marker with the state
   *
   * Each subscription begins with a marker, once the node has loaded and checked its stored log. A
   * marker also stands for a leader's snapshot, for the activation of a new `version`, and for a
   * command that this node's codecs can't decode. Until a version is active, the commands and
   * results are those of `previous`. The stream ends as `state$` does.
   *
   * @example
   * ```ts
   * import type { ReplicaStreams } from 'rxraft/replica';
   *
   * declare const counter: ReplicaStreams<number, number, number>; // what replica(…) returns
   *
   * counter.applied$.subscribe((event) => {
   *   if ('isSnapshot' in event) console.log(`the sum is ${event.state}`);
   *   else if ('error' in event) console.error(`${event.command} has failed`, event.error);
   *   else console.log(`added ${event.command}, which makes ${event.result}`);
   * });
   * ```
   */
  readonly applied$: Observable<AppliedEvent<State, Command, Result>>;
  /**
   * The actions of this node's operator, for the selectors of `rxraft`. As with `shareNode`, a late
   * subscriber first gets the current role, members and commit index. Subscribing neither starts
   * nor stops the node, and the stream ends as `state$` does. Entries and snapshots are in the
   * replica's own format, so use `applied$` for the commands.
   *
   *     action$                  -F--C--L---a--F-      F, C, L: roleChanged, a: apply
   *     the same, subscribed later        L-a--F-
   *
   * @example
   * ```ts
   * import { selectStatus } from 'rxraft';
   * import type { ReplicaStreams } from 'rxraft/replica';
   *
   * declare const counter: ReplicaStreams<number, number, number>; // what replica(…) returns
   *
   * counter.action$.pipe(selectStatus()).subscribe(({ lastIndex, peers }) => {
   *   for (const peer of peers) console.log(`${peer.id} lags by ${lastIndex - peer.matchIndex}`);
   * });
   * ```
   */
  readonly action$: Observable<Action>;
}

/** Starts a replica whose `Kind` of machine reports to its streams. */
export function withStreams<State, Command, Result, Handle extends Replica<State, Command, Result>>(
  start: (Kind: typeof ReducerMachine, onStarted: (started: StartedNode) => void) => Handle,
): Handle & ReplicaStreams<State, Command, Result> {
  let started!: StartedNode;
  const replica = start(ObservedMachine, (node) => (started = node));
  const { machine } = started.node.options;
  ensure(machine instanceof ObservedMachine, () => 'the node runs another kind of machine');
  const streams = machine.streamsOf(started) as ReplicaStreams<State, Command, Result>;
  // A spread would read `state` once, instead of copying its getter.
  return Object.assign(replica, streams);
}

/** A reducer machine that reports its commands, and the actions of its node. */
class ObservedMachine<State, Command, Result> extends ReducerMachine<State, Command, Result> {
  private readonly events = new AppliedEvents<State, Command, Result>({
    position: () => (this.isVisible ? (this.log?.appliedPosition ?? null) : null),
    state: () => this.state,
  });
  private readonly actions = new Subject<Action>();
  private readonly action$ = this.actions.pipe(shareNode());
  private log: Log | undefined;
  private tracker: StatusTracker | undefined;
  private reportedVersion = this.versions.active;

  /** Call it once, after `replicaOn`, so that `state$` emits before `applied$`. */
  streamsOf({ node: { tracker } }: StartedNode): ReplicaStreams<State, Command, Result> {
    const { events, actions } = this;
    this.tracker = tracker;
    merge(tracker.loaded$, tracker.applied$).subscribe(() => {
      this.noteVersion();
      events.flush();
    });
    tracker.status$.subscribe({
      error: (error: unknown) => {
        events.end((subscriber) => subscriber.error(error));
        actions.error(error);
      },
      complete: () => {
        events.end((subscriber) => subscriber.complete());
        actions.complete();
      },
    });
    return { applied$: events.applied$, action$: this.action$ };
  }

  override start(node: NodeView): Service {
    // The log is a whole state machine. `NodeView` is reachable from released types, so it stays.
    this.log = node.log as Log;
    // `shareNode` remembers the latest actions only while it has a subscriber.
    this.action$.subscribe({ error: noop });
    const service = super.start(node);
    const forward = () => onEach(node.action$, (action) => this.actions.next(action));
    return { ...service, duties: [...service.duties, forward] };
  }

  override apply(bytes: Uint8Array, at: CommandPosition): Applied {
    this.noteVersion();
    if (!this.events.beforeCommand(at)) return super.apply(bytes, at);
    try {
      const applied = super.apply(bytes, at);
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
