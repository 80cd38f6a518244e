/** Changes the members and the leader of a cluster that an operator manages. */
import type { Observable } from 'rxjs';
import { filter, firstValueFrom, merge, takeUntil, timer } from 'rxjs';
import { isMember } from '../../../../lib/index.js';
import type { NodeId } from '../../../../lib/index.js';
import { ChangeRefused, Refused } from '../../../errors.js';
import type { MembershipChange, NodeAnswer, NodeRequest } from '../protocol.js';
import type { Timing } from '../timing.js';
import { demoteEmptiedVoters } from './demotion.js';
import { checkMembership } from './membership-check.js';
import { MembershipChanger } from './membership.js';
import type { OwnView } from './own-view.js';
import { readinessOf } from './promotion.js';
import { Barriers, promoteNonVoters } from './rejoin.js';

export type AdministrationRequest =
  MembershipChange | Extract<NodeRequest, { type: 'transfer' | 'barrier' }>;

/** How long a deposed leader waits for the outcome of the election that its transfer has begun. */
const successorMs = 3000;

export class Administration {
  private readonly membership: MembershipChanger;
  private readonly barriers: Barriers;

  /** `hasPort`: the other nodes answer requests, so a silent one gets no vote. */
  constructor(
    private readonly node: OwnView,
    private readonly hasPort: boolean,
    private readonly timing: Timing,
  ) {
    const { id, tracker, log, machine, replicated, addresses, limits, scheduler } = node;
    const { config$, leader$, sender$ } = tracker;
    this.membership = new MembershipChanger({
      id,
      config$,
      leader$,
      sender$,
      stateMachine: log,
      scheduler,
      timing,
      askStatus: (address) => addresses.askStatus(address),
      limits,
      readinessOf: (each) => readinessOf(each, { ...node, timing }),
      needsAnswer: hasPort,
      logFormat: () => machine.format.active,
      addresses: () => replicated.addresses,
      addressOf: (each) => addresses.addressOf(each),
    });
    this.barriers = new Barriers({
      ...node,
      membership: this.membership,
      stateMachine: log,
      memberAddresses: () => replicated.addresses,
      notes: () => replicated.notes,
    });
  }

  /** Reports when this node is not a member, and on the leader demotes and promotes members. */
  duty(): Observable<never> {
    const { node, membership, timing, hasPort } = this;
    return merge(
      checkMembership(node),
      demoteEmptiedVoters(node, membership, !hasPort),
      promoteNonVoters({ ...node, membership, timing }, hasPort),
    );
  }

  /** On the leader. Rejects as the state machine does. */
  answer(request: AdministrationRequest): Promise<NodeAnswer> {
    if (request.type === 'barrier') return this.barriers.commit(request);
    return request.type === 'transfer' ? this.transfer(request.to) : this.change(request);
  }

  private async transfer(to: NodeId | null): Promise<NodeAnswer> {
    if (to === this.node.id) return { type: 'membersChanged' };
    const { config } = this.node.tracker.current;
    if (to !== null && !isMember(config, to)) {
      const text = `${to} is not a member: the voters are ${config.voters.join(', ')}`;
      return { type: 'changeRefused', reason: 'unknownNode', text };
    }
    try {
      await this.node.log.transferLeadership(to);
      return { type: 'membersChanged' };
    } catch (error) {
      if (!(error instanceof Refused) || error.reason === 'transferring') throw error;
      if (error.reason === 'transferTimedOut' && (await this.isSucceededBy(to))) {
        return { type: 'membersChanged' };
      }
      const noVoter =
        to === null
          ? 'the cluster has no other voter that may lead'
          : `${to} is not a voter, or has priority never`;
      const late = to === null ? 'no other node took over: one' : `${to} did not take over: it`;
      const text =
        error.reason === 'noTarget' ? noVoter : `${late} must run, and have the newest entries`;
      return { type: 'changeRefused', reason: 'notTransferred', text };
    }
  }

  /** A takeover takes two round trips, which can outlast the election timeout of this node. */
  private async isSucceededBy(to: NodeId | null): Promise<boolean> {
    const { id, tracker, scheduler } = this.node;
    const next$ = tracker.leader$.pipe(
      filter((leader) => leader !== null),
      takeUntil(timer(this.timing.scaled(successorMs), scheduler)),
    );
    const next = await firstValueFrom(next$, { defaultValue: id });
    return next !== id && next === (to ?? next);
  }

  private async change(change: MembershipChange): Promise<NodeAnswer> {
    try {
      await this.membership.change(change);
      return { type: 'membersChanged' };
    } catch (error) {
      if (!(error instanceof ChangeRefused)) throw error;
      return { type: 'changeRefused', reason: error.reason, text: error.message };
    }
  }
}
