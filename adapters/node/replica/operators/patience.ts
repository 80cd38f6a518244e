/**
 * Lets a follower wait for a leader that has announced long work. Raft's safety does not depend on
 * timing (§5.6). The leader needs no such rule: it counts heartbeats, and a pause counts as one.
 */
import type { SchedulerLike } from 'rxjs';
import { defer, filter, merge, Subject, tap } from 'rxjs';
import type { Adapters, ClockAction, Input, NodeId } from '../../../../lib/index.js';
import type { Service } from '../machine.js';
import type { NodeOptions } from '../options.js';
import type { StatusTracker } from '../status.js';

export class Patience {
  /** When the timer first ran out after the last message of the leader. */
  private silentSince: number | null = null;

  constructor(
    private readonly options: Pick<Service, 'patienceMs'> & Pick<NodeOptions, 'isDown'>,
    private readonly tracker: StatusTracker,
    private readonly scheduler: SchedulerLike,
  ) {}

  /** How much longer this node tolerates the silence of a peer, beyond its usual timeouts. */
  remainingMs(peer: NodeId | null): number {
    const { options, tracker, silentSince } = this;
    const { role, term } = tracker.current;
    if (role !== 'follower' || peer === null || peer !== tracker.leader$.value) return 0;
    const limitMs = options.patienceMs(term);
    if (limitMs === 0 || (options.isDown?.(peer) ?? tracker.health?.unreachable.includes(peer))) {
      return 0;
    }
    return Math.max(limitMs - (silentSince === null ? 0 : this.scheduler.now() - silentSince), 0);
  }

  /**
   * Sets the timer again instead of passing on its input. So the followers still time out at random
   * moments when the wait ends.
   */
  around(clock: Adapters['clock']): Adapters['clock'] {
    return (action$) =>
      defer(() => {
        const again$ = new Subject<ClockAction>();
        // The timer of a core on slow links also starts again while the leader is silent.
        const next = ({ patience }: ClockAction): void => {
          if (patience === undefined) this.silentSince = null;
        };
        return action$.pipe(
          tap({ next, complete: () => again$.complete() }),
          (own$) => merge(again$, own$),
          clock,
          filter(() => {
            this.silentSince ??= this.scheduler.now();
            if (this.remainingMs(this.tracker.leader$.value) === 0) return true;
            again$.next({ type: 'setElectionTimeout', role: 'follower' });
            return false;
          }),
        );
      });
  }

  /** A leader that asks for votes has restarted or stepped down. */
  onInput(input: Input): void {
    if (input.type !== 'received') return;
    const { type, from } = input.message;
    if (from !== this.tracker.leader$.value) return;
    if (type === 'preVoteCall') this.silentSince = -Infinity;
    else if (type === 'appendEntriesCall') this.silentSince = null;
  }
}
