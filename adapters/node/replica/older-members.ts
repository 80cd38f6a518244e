/**
 * The refusal of members that run a release before 0.8. As a leader, such a member could ignore a
 * hold or the triggers of an app.
 *
 * Their handshake equals that of 0.8, so only their status shows them. A node exchanges no message
 * of Raft with them, and so neither elects nor follows them. It ends only if they leave it no
 * majority before it has had a leader: it was then started in an older cluster.
 *
 * Nodes without a port have no such check, because their status is the same in 0.7 and 0.8. They
 * have neither holds nor triggers, and `duties/upgrade.ts` protects their log.
 */
import type { Observable, OperatorFunction } from 'rxjs';
import { exhaustMap, filter, from, interval, map, merge, mergeMap, pipe, Subject } from 'rxjs';
import type { ClusterConfig, NetworkAction, NetworkInput, NodeId } from '../../../lib/index.js';
import { ConfigError, isMember } from '../../../lib/index.js';
import { hasQuorum } from '../../../lib/internal.js';
import type { LineageCheck } from '../../network/internal.js';
import { onEach } from './duties/duty.js';
import { isOlder, oldestRelease, release } from './formats.js';
import type { NodeStatus } from './node-status.js';
import type { NodeView } from './node-view.js';
import type { TrackedStatus } from './status.js';

/** How often a node asks an older member, or a silent one, for its status again. */
const recheckMs = 2000;

/** It follows the name of the node that refuses. */
export function refusalOf(members: readonly NodeId[]): string {
  return (
    `refuses ${members.join(' and ')}: rxraft ${release} can't share a cluster with a release ` +
    `before ${oldestRelease}. Upgrade through ${oldestRelease}, or with all nodes stopped`
  );
}

export interface OlderMembersOptions {
  readonly tracker: Pick<TrackedStatus, 'current' | 'leader$'>;
  /** Null: no answer. Never rejects. */
  readonly askStatus: (id: NodeId) => Promise<NodeStatus | null>;
  /** Called once for a member, until it is upgraded. */
  readonly onRefused: (id: NodeId) => void;
}

type Network<C, S> = OperatorFunction<NetworkAction<C, S>, NetworkInput<C, S>>;

export class OlderMembers {
  /** The older members, and whether each one was reported. */
  private readonly older = new Map<NodeId, boolean>();
  /** The peers that have connected without a release number, until their status arrives. */
  private readonly unsure = new Set<NodeId>();
  /** Those that are being asked for the first time. Their messages are dropped meanwhile. */
  private readonly held = new Set<NodeId>();
  private readonly held$ = new Subject<NodeId>();
  private hasHadLeader = false;

  constructor(private readonly options: OlderMembersOptions) {}

  get notice(): string | undefined {
    return this.older.size > 0 ? refusalOf([...this.older.keys()].sort()) : undefined;
  }

  onStatus(status: NodeStatus): void {
    const { id } = status;
    if (!isOlder(status) || id === this.options.tracker.current.id) return this.drop(id);
    this.unsure.delete(id);
    if (!this.older.has(id)) this.older.set(id, false);
  }

  /**
   * Throws a ConfigError if this node can't serve without the older members, or else reports them.
   * `answering`: the nodes that have answered at its start. They count if it has no voters yet.
   */
  check(config: ClusterConfig, answering?: readonly NodeId[]): void {
    const { older, hasHadLeader, options } = this;
    if (older.size === 0) return;
    const counts = (id: NodeId): boolean => !older.has(id);
    const canServe =
      config.voters.length > 0 ? hasQuorum(config, counts) : (answering?.some(counts) ?? true);
    if (!canServe && !hasHadLeader) {
      throw new ConfigError('cluster', `${options.tracker.current.id} ${this.notice}`);
    }
    for (const [id, isReported] of older) {
      older.set(id, true);
      if (!isReported) options.onRefused(id);
    }
  }

  /** Adds the release to the handshake, so that only nodes without one are asked. */
  handshake(inner: LineageCheck): LineageCheck {
    return {
      own: () => ({ ...inner.own(), release }),
      checkOf: (peer, lineage) => {
        const check = inner.checkOf(peer, lineage);
        let isNew = true;
        // The first call comes after the peer has proved its id.
        return () => {
          const fault = check();
          if (isNew && fault === null) this.onConnected(peer, 'release' in lineage);
          isNew = false;
          return fault;
        };
      },
    };
  }

  /** Drops the messages from and to older members. Their clients then move to another node. */
  around<C, S>(network: Network<C, S>): Network<C, S> {
    const { older, held } = this;
    return pipe(
      map((action) =>
        older.size > 0 && action.type === 'broadcastMessage'
          ? { ...action, to: action.to.filter((id) => !older.has(id)) }
          : action,
      ),
      filter((action) => action.type !== 'sendMessage' || !older.has(action.to)),
      network,
      filter((input) => {
        if (input.type === 'snapshotSent') return true;
        const sender = input.type === 'received' ? input.message.from : input.from;
        return !older.has(sender) && !held.has(sender);
      }),
    );
  }

  /** Asks for the statuses. Errors as `check` throws. */
  duty({ scheduler }: Pick<NodeView, 'scheduler'>): Observable<never> {
    const { tracker } = this.options;
    const askAgain = (): Observable<void> =>
      from([...this.older.keys(), ...this.unsure]).pipe(mergeMap((id) => this.ask(id)));
    const asked$ = merge(
      this.held$.pipe(mergeMap((id) => this.ask(id).then(() => this.held.delete(id)))),
      interval(recheckMs, scheduler).pipe(exhaustMap(askAgain)),
    );
    return merge(
      onEach(tracker.leader$, (leader) => (this.hasHadLeader ||= leader !== null)),
      onEach(asked$, () => this.check(tracker.current.config)),
    );
  }

  private onConnected(id: NodeId, hasRelease: boolean): void {
    if (hasRelease) return this.drop(id);
    this.unsure.add(id);
    // The leader opens a connection for each snapshot, which must not delay its heartbeats.
    if (this.held.has(id) || id === this.options.tracker.leader$.value) return;
    this.held.add(id);
    this.held$.next(id);
  }

  private async ask(id: NodeId): Promise<void> {
    const status = await this.options.askStatus(id);
    if (status?.id === id) this.onStatus(status);
    else if (!isMember(this.options.tracker.current.config, id)) this.drop(id);
  }

  private drop(id: NodeId): void {
    this.older.delete(id);
    this.unsure.delete(id);
  }
}
