/** The answers of a node to clients and to other nodes: its own, or those of the leader. */
import { EMPTY, first, Subject } from 'rxjs';
import { errorMessage, NotApplied } from '../../errors.js';
import type { Forwarding, ForwardingOptions, OnAnswer } from '../../rpc/forwarding.js';
import { forwarding } from '../../rpc/forwarding.js';
import type { Identity } from '../../rpc/identity.js';
import type { Failure } from '../../rpc/protocol.js';
import { RequestIds } from './command-log.js';
import type { StatusTracker } from '../status.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../protocol.js';
import { nodeProtocol } from '../protocol.js';
import type { Duty } from '../duties/duty.js';
import type { NodeView } from '../node-view.js';
import { LeaderRequests, replyTo } from './leader-requests.js';
import type { Application } from '../../reducer/machine.js';

export interface NodeRequestsOptions extends Pick<
  ForwardingOptions<NodeRequest, NodeAnswer>,
  'id' | 'connect' | 'timeoutMs' | 'scheduler'
> {
  readonly application: Application;
  readonly tracker: StatusTracker;
  readonly status: () => NodeStatus;
}

export class NodeRequests<S> {
  /** Emits when a command that a follower forwarded has changed the state. */
  readonly commitAwaited$ = new Subject<void>();
  /** Null until the store is open. Until then there is no leader, so requests wait. */
  served: { readonly node: NodeView<S>; readonly leader: LeaderRequests<S> } | null = null;
  private readonly forwarding: Forwarding<NodeRequest, NodeAnswer>;
  private readonly requestIds = new RequestIds();

  constructor(private readonly options: NodeRequestsOptions) {
    const { leader$, phase$ } = options.tracker;
    this.forwarding = forwarding({
      ...{ ...options, leader$, protocol: nodeProtocol() },
      answerLocally: (request) => this.answerLocally(request),
      answerAsLeader: (request, receiver) => this.served?.leader.answer(request, receiver),
    });
    phase$.pipe(first((phase) => phase === 'ended')).subscribe(() => this.forwarding.close());
  }

  readonly serve: Duty<S> = (node) => {
    this.served = { node, leader: new LeaderRequests(node) };
    return EMPTY;
  };

  /**
   * `isForwarded`: another node sent it. `who`: the client, if there is one. A command gets a
   * request id, so that it can be repeated when the leader is lost.
   */
  answer(
    request: NodeRequest,
    isForwarded: boolean,
    onAnswer: (answer: NodeAnswer | Failure, givenId?: Uint8Array) => void,
    who?: Identity,
  ): void {
    if (isForwarded && request.type === 'dispatch') {
      const onResult: OnAnswer<NodeAnswer> = (answer) => {
        onAnswer(answer);
        // Commands without an effect, such as tries for a lock, cause no further messages.
        if (this.served?.node.replicated.isChanged) this.commitAwaited$.next();
      };
      return this.forwarding.answer(request, true, onResult, who);
    }
    if (request.type !== 'dispatch' || request.requestId !== null) {
      return this.forwarding.answer(request, isForwarded, onAnswer, who);
    }
    const number = this.requestIds.begin();
    const onEnd: OnAnswer<NodeAnswer> = (answer) => {
      this.requestIds.end(number);
      onAnswer(answer, requestId);
    };
    const requestId = this.requestIds.idOf(number);
    const { type, command } = request;
    this.forwarding.answer({ type, requestId, command }, false, onEnd, who);
  }

  /** One attempt with the known leader, for a caller that repeats its commands by itself. */
  dispatchOnce(command: Uint8Array, onAnswer: OnAnswer<NodeAnswer>): void {
    const request = { type: 'dispatch', requestId: null, command } as const;
    this.forwarding.answer(request, false, onAnswer, undefined, 0);
  }

  /** What any node answers by itself; null: only the leader can. */
  private answerLocally(
    request: NodeRequest,
  ): Promise<NodeAnswer | Failure> | NodeAnswer | Failure | null {
    if (request.type === 'status') return { type: 'status', status: this.options.status() };
    if (request.type === 'snapshot') return this.takeSnapshot();
    // If it waited, it could take the vote of a node that has since started and reported ready.
    if (request.type === 'barrier' && this.options.tracker.leader$.value === null) {
      return { type: 'refused', reason: 'noLeader', text: `${this.options.id} knows no leader` };
    }
    const asksForKeys = request.type === 'query' || request.type === 'subscribe';
    if (asksForKeys && this.options.application.query === undefined) {
      const text = 'this node is a replica(), and has no keys: use client() or observe()';
      return { type: 'refused', reason: 'forbidden', text };
    }
    if (request.type !== 'query' || !request.stale) return null;
    const node = this.served?.node;
    if (node?.tracker.isLoaded && !node.state.saved.isLoading) {
      return replyTo(request, node);
    }
    // Use `noLeader`, because clients then try the next node.
    const text = `${this.options.id} has not loaded its state yet: ask another node, or try later`;
    return { type: 'refused', reason: 'noLeader', text };
  }

  private async takeSnapshot(): Promise<NodeAnswer | Failure> {
    try {
      if (this.served === null) throw new NotApplied('the node is still starting');
      return { type: 'snapshotTaken', index: await this.served.node.state.snapshots.take() };
    } catch (error) {
      if (error instanceof NotApplied) {
        return { type: 'refused', reason: 'failed', text: error.message };
      }
      return { type: 'unknown', text: errorMessage(error) };
    }
  }
}
