/**
 * Keeps the data within what a majority of the voters can hold. A voter that does not answer holds
 * nothing, so with one of three nodes down, the data must fit on both others. The leader asks all
 * members for their limits, and each follower copies the list of its leader.
 *
 * A non-voter does not lower the limit. The leader counts only the indexes of its own program, so a
 * follower with a new index can exceed the limit during a deploy.
 */
import type { Observable } from 'rxjs';
import {
  defer,
  distinctUntilChanged,
  EMPTY,
  filter,
  ignoreElements,
  map,
  merge,
  repeat,
  skip,
  startWith,
  Subject,
  switchMap,
  take,
  tap,
  timer,
} from 'rxjs';
import { isMember, isVoter, uniqueNodes } from '../../../../lib/index.js';
import { quorumValue, sameIds } from '../../../../lib/internal.js';
import type { NodeId } from '../../../../lib/index.js';
import type { Service } from '../machine.js';
import type { NodeStatus } from '../node-status.js';
import type { NodeView } from '../node-view.js';
import type { Connect } from '../peers.js';
import { statusOf } from '../peers.js';
import { holdWrites } from '../requests/held-writes.js';
import type { Capacity, MemberLimit } from '../../../state-machine/internal.js';
import { lowestOf, remedyFor, sizeText } from '../../../state-machine/internal.js';
import type { TrackedStatus } from '../status.js';
import { onEach } from './duty.js';

/** A node measures its disk every 10 seconds. */
const askEveryMs = 5000;

/** The longest time for which a new leader holds writes back because it lacks a voter's limit. */
const answerMs = 500;

export class MemberLimits {
  /** Of the other members that answer. Null: one reports none, because it has no limit. */
  private readonly known = new Map<NodeId, MemberLimit | null>();
  /** The voters whose first answer the writes wait for. Null until this node asks as the leader. */
  private awaited: Set<NodeId> | null = null;
  private readonly answered$ = new Subject<void>();
  /** Why non-voters are too small, as of their last check. */
  private readonly refusals = new Map<NodeId, string>();

  constructor(
    private readonly capacity: Capacity,
    private readonly tracker: TrackedStatus,
    private readonly connect: Connect,
  ) {}

  /** Begins with the limit of this node. */
  get all(): MemberLimit[] {
    const own = { node: this.id, ...this.capacity.ownLimit() };
    const others = [...this.known.values()].filter((limit) => limit !== null);
    return own.maxBytes < Infinity ? [own, ...others] : others;
  }

  get lowest(): MemberLimit | undefined {
    return lowestOf(this.ofVoters);
  }

  /** It follows the id of the leader. */
  get notice(): string | undefined {
    const { role, config } = this.tracker.current;
    const [text] = config.nonVoters.flatMap((id) => this.refusals.get(id) ?? []);
    return role === 'leader' && text !== undefined ? `reports that ${text}` : undefined;
  }

  /** Why the node with this status is too small to become a voter, or null. */
  async refusalOf({ id, limits }: NodeStatus): Promise<string | null> {
    const limit = limits?.find(({ node }) => node === id);
    // A full cluster can exceed its limit, and must still be able to replace a node by its like.
    const usualBytes = this.majorityBytes(this.capacity.ownLimit().maxBytes) || Infinity;
    const isLower = limit !== undefined && limit.maxBytes < usualBytes;
    const bytes = isLower ? await this.capacity.bytesAgainst(limit) : 0;
    this.refusals.delete(id);
    if (!isLower || bytes <= limit.maxBytes) return null;
    const text =
      `${id} is too small to become a voter: the data takes ${sizeText(bytes)}, and its limit is ` +
      `${sizeText(limit.maxBytes)}. Delete data. Or, on ${id}, ${remedyFor(limit.kind)}`;
    if (isMember(this.tracker.current.config, id)) this.refusals.set(id, text);
    return text;
  }

  /** Adds the duty of asking, and lets the first writes of a leader wait for the answers. */
  serve(service: Service, node: NodeView): Service {
    const write = holdWrites(node, () => this.awaited?.size !== 0, service.write, this.answered$);
    return { ...service, write, duties: [...service.duties, () => this.run(node)] };
  }

  private get id(): NodeId {
    return this.tracker.current.id;
  }

  private get ofVoters(): MemberLimit[] {
    return this.all.filter(({ node }) => isVoter(this.tracker.current.config, node));
  }

  /** What a majority can hold, if this node and each one that reports no limit hold `ownBytes`. */
  private majorityBytes(ownBytes: number): number {
    return quorumValue(this.tracker.current.config, (id) => {
      const limit = id === this.id ? null : this.known.get(id);
      return limit === null ? ownBytes : (limit?.maxBytes ?? 0);
    });
  }

  private run(node: NodeView): Observable<never> {
    const { leader$, config$ } = this.tracker;
    const asking$ = leader$.pipe(
      switchMap((leader) => {
        this.awaited = null;
        if (leader === null) return EMPTY;
        if (leader === this.id) return this.askMembers(node);
        return timer(answerMs, node.scheduler).pipe(switchMap(() => this.ask(leader, node)));
      }),
    );
    return merge(
      asking$,
      onEach(config$, () => this.update()),
    );
  }

  private askMembers(node: NodeView): Observable<never> {
    const { config$, current } = this.tracker;
    const voters = uniqueNodes({ ...current.config, nonVoters: [] });
    this.waitFor(voters.filter((id) => id !== this.id && !this.known.has(id)));
    const late$ = onEach(timer(answerMs, node.scheduler), () => this.waitFor([]));
    const askAtEachStart = (id: NodeId): Observable<never> =>
      restartsOf(id, node).pipe(
        startWith(null),
        switchMap(() => this.ask(id, node)),
      );
    const asking$ = config$.pipe(
      map(({ config }) => uniqueNodes(config).filter((id) => id !== this.id)),
      distinctUntilChanged<NodeId[]>(sameIds),
      switchMap((ids) => merge(...ids.map(askAtEachStart))),
    );
    return merge(late$, asking$);
  }

  private waitFor(ids: readonly NodeId[]): void {
    this.awaited = new Set(ids);
    this.answered$.next();
  }

  /** Asks now, and then regularly. After a failure, it waits for a message of the member. */
  private ask(id: NodeId, { scheduler }: NodeView): Observable<never> {
    const message$ = this.tracker.sender$.pipe(filter((from) => from === id));
    const retry$ = timer(answerMs, scheduler).pipe(switchMap(() => message$));
    return defer(() => statusOf(id, this.connect)).pipe(
      tap((status) => {
        if (status !== null && hasStarted(status)) this.onStatus(id, status);
        else this.known.delete(id);
        this.update();
        if (this.awaited?.delete(id)) this.answered$.next();
      }),
      switchMap(() => (this.known.has(id) ? timer(askEveryMs, scheduler) : retry$)),
      take(1),
      repeat(),
      ignoreElements(),
    );
  }

  private onStatus(from: NodeId, { limits = [] }: NodeStatus): void {
    const isOfLeader = from === this.tracker.leader$.value;
    if (isOfLeader) this.known.clear();
    this.known.set(from, null);
    for (const limit of limits) {
      const counts = isOfLeader ? limit.node !== this.id : limit.node === from;
      if (counts) this.known.set(limit.node, limit);
    }
  }

  private update(): void {
    const { config } = this.tracker.current;
    for (const byId of [this.known, this.refusals]) {
      for (const id of byId.keys()) if (!isMember(config, id)) byId.delete(id);
    }
    // The own limit can change at any time, so the machine combines it with these two bounds.
    const [heldBytes, mostBytes] = [this.majorityBytes(0), this.majorityBytes(Infinity)];
    const others = this.ofVoters.filter(({ node }) => node !== this.id);
    const other = lowestOf(others.filter(({ maxBytes }) => maxBytes >= mostBytes));
    this.capacity.keepTo(other && { ...other, ownId: this.id, heldBytes });
  }
}

/** A node that has not opened its store does not know its limit yet. */
export function hasStarted({ limits, term }: NodeStatus): boolean {
  return limits !== undefined || term > 0;
}

/** On the leader: emits when a member has restarted, which it does to get another limit. */
function restartsOf(id: NodeId, { input$ }: NodeView): Observable<unknown> {
  return input$.pipe(
    map((input) => (input.type === 'received' && input.message.from === id ? input.message : null)),
    filter((message) => message?.type === 'appendEntriesReply'),
    map(({ generation }) => generation),
    distinctUntilChanged(),
    skip(1),
  );
}
