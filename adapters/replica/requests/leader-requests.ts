/** The requests that only the leader answers. */
import type { LogIndex, NodeId } from '../../../lib/position.js';
import type { Receiver } from '../../clock/virtual-time.js';
import { converting } from '../../clock/virtual-time.js';
import { ChangeRefused, NotApplied, Refused } from '../../errors.js';
import type { OwnView } from '../duties/own-view.js';
import type { Machine, Service } from '../machine.js';
import type { MembershipChange, NodeAnswer, NodeRequest, QueryRequest } from '../protocol.js';
import { Barriers } from '../duties/rejoin.js';

export class LeaderRequests {
  private readonly barriers: Barriers;

  constructor(
    private readonly node: OwnView,
    private readonly service: Service,
    private readonly transferLeadership: (to: NodeId | null) => Promise<NodeId>,
  ) {
    this.barriers = new Barriers({
      ...node,
      stateMachine: node.log,
      memberAddresses: () => node.replicated.addresses,
      notes: () => node.replicated.notes,
    });
  }

  /** Rejects as the state machine does. */
  answer(request: NodeRequest, receiver: Receiver<NodeAnswer>): void {
    const { log, machine } = this.node;
    switch (request.type) {
      case 'dispatch':
        return this.service.write(request, converting(receiver, resultAnswer));
      case 'add':
      case 'remove':
      case 'changeVoters':
        return settle(this.changeAsLeader(request), receiver);
      case 'transfer':
        return settle(this.transfer(request.to), receiver);
      case 'barrier':
        return settle(this.barriers.commit(request), receiver);
      case 'query':
        return this.service.read(
          request,
          converting(receiver, () => replyTo(request, machine, log.appliedIndex)),
        );
      case 'readIndex':
      // A node answers the following ones before they get here, unless a transport lacks them.
      case 'status':
      case 'snapshot':
      case 'start':
      case 'watch':
      case 'subscribe':
      case 'backup':
        return log.requests.read(
          converting<unknown, NodeAnswer>(receiver, () => {
            return { type: 'readIndex', index: log.appliedIndex };
          }),
        );
      default:
        return receiver.reject(
          new TypeError('unknown request', { cause: request satisfies never }),
        );
    }
  }

  private async transfer(to: NodeId | null): Promise<NodeAnswer> {
    if (to === this.node.id) return { type: 'membersChanged' };
    try {
      await this.transferLeadership(to);
      return { type: 'membersChanged' };
    } catch (error) {
      if (!(error instanceof Refused) || error.reason === 'transferring') throw error;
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

  private async changeAsLeader(change: MembershipChange): Promise<NodeAnswer> {
    try {
      await this.node.membership.change(change);
      return { type: 'membersChanged' };
    } catch (error) {
      if (!(error instanceof ChangeRefused)) throw error;
      return { type: 'changeRefused', reason: error.reason, text: error.message };
    }
  }
}

export function replyTo(request: QueryRequest, { queries }: Machine, index: LogIndex): NodeAnswer {
  if ('refusal' in queries) throw new NotApplied(queries.refusal);
  return { type: 'reply', reply: queries.answer(request, index) };
}

function resultAnswer(result: Uint8Array): NodeAnswer {
  return { type: 'result', result };
}

function settle<T>(promise: Promise<T>, receiver: Receiver<T>): void {
  promise.then(
    (value) => receiver.resolve(value),
    (error: unknown) => receiver.reject(error),
  );
}
