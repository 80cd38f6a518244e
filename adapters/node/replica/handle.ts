/** What a program can do with its node, whatever that replicates. */
import type { Observable, SchedulerLike } from 'rxjs';
import { distinctUntilChanged, map } from 'rxjs';
import type { NodeId, Role } from '../../../lib/index.js';
import { isInDiagram, promiseOf, withoutContext } from '../../clock/internal.js';
import { errorMessage, NotApplied } from '../../errors.js';
import { validateVoters } from './protocol.js';
import type { StartedNode } from './replica-node.js';
import type { ReplicaStatus } from './status.js';
import { warningHandlers } from './warnings.js';

export interface NodeHandle {
  readonly id: NodeId;
  /**
   * The time of this node, for timers: that of the event loop, or virtual in tests. `now()` is
   * monotonic.
   */
  readonly scheduler: SchedulerLike;
  /**
   * Resolves when the node has its port and its store, and `state` has the stored data. With an
   * empty store it does not wait for other nodes. Rejects with the error that prevented the start.
   */
  readonly started: Promise<void>;
  readonly role$: Observable<Role>;
  /** The leader, as this node knows it. */
  readonly leader$: Observable<NodeId | null>;
  /**
   * Whether this node leads. For a few heartbeats, two nodes can lead. The older one can't commit,
   * but its effects outside of the log need the term as a fencing token. The state of a new leader
   * can still lack commands: `whileLeader` of `rxraft/recipes` waits for them. Always false with
   * `priority: 0`.
   */
  readonly isLeader$: Observable<boolean>;
  readonly status$: Observable<ReplicaStatus>;
  /**
   * Makes these nodes the voters, from any node, and removes all others (§6). A new node first
   * receives the log, and votes when it has caught up; until then the cluster decides as before.
   * Resolves when the change is complete, also when it was made before. Rejects with a
   * ChangeRefused that says why, or with a RequestError; a retry is always safe.
   *
   * A new node must run, with `initialVoters: []` on an empty store, and the others must be able to
   * reach it. A removed node sees `isRemoved` in `status$`, and may be stopped.
   */
  readonly changeVoters: (voters: readonly NodeId[]) => Promise<void>;
  /**
   * Ends the node when its writes are finished; pending requests reject. Resolves when nothing of
   * it is left. Rejects with the error that ended the node before, if one did.
   */
  readonly stop: () => Promise<void>;
}

export function handleOf({ node, ended }: StartedNode): NodeHandle {
  const { tracker, scheduler, options } = node;
  const { status$, loaded$ } = tracker;
  const { id, machine } = options;
  // The program may neither await `started` nor subscribe to a stream.
  ended.catch((error: unknown) => machine.warn(`${id} has ended: ${errorMessage(error)}`));
  const started = promiseOf<undefined>(
    (receiver) =>
      loaded$.subscribe((isLoaded) => {
        if (isLoaded) return receiver.resolve(undefined);
        // No promise settles in a diagram.
        if (tracker.fault && isInDiagram()) return receiver.reject(tracker.fault);
        ended.then(
          () => receiver.reject(new NotApplied('the node was stopped during its start')),
          (error: unknown) => receiver.reject(error),
        );
      }),
    scheduler,
  );
  started.catch(() => undefined);
  const publicStatus$ = status$.asObservable();
  warningHandlers.set(publicStatus$, (text) => machine.warn(text));
  return {
    id,
    started,
    // The program's own timers keep the context of their caller.
    scheduler: withoutContext(scheduler),
    role$: part(status$, ({ role }) => role),
    leader$: part(status$, ({ leaderId }) => leaderId),
    isLeader$: part(status$, ({ role, priority }) => role === 'leader' && priority !== 0),
    status$: publicStatus$,
    changeVoters: async (voters) => {
      const fault = validateVoters(voters);
      if (fault !== null) throw new NotApplied(fault);
      await node.client.change({ type: 'changeVoters', voters });
    },
    stop: () => {
      node.stop();
      return ended;
    },
  };
}

function part<T, Part>(source$: Observable<T>, selector: (value: T) => Part): Observable<Part> {
  return source$.pipe(map(selector), distinctUntilChanged());
}
