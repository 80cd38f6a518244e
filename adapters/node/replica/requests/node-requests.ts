/** The answers of a node to clients and to other nodes: its own, or those of the leader. */
import { first, Subject } from 'rxjs';
import { captureContext } from '../../../clock/internal.js';
import { errorMessage, NotApplied } from '../../../errors.js';
import type { Forwarding, ForwardingOptions, OnAnswer } from '../../rpc/forwarding.js';
import { forwarding } from '../../rpc/forwarding.js';
import type { Identity } from '../../rpc/identity.js';
import type { Failure } from '../../rpc/protocol.js';
import { overloadIn } from '../../rpc/protocol.js';
import type { RunningNode } from '../node.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import type { LoggedCommand } from './command-log.js';
import { RequestIds } from './command-log.js';
import type { StatusTracker } from '../status.js';
import type { NodeAnswer, NodeRequest, NodeStatus } from '../protocol.js';
import { nodeProtocol } from '../protocol.js';
import { replyTo } from './leader-requests.js';

export interface NodeRequestsOptions extends Pick<
  ForwardingOptions<NodeRequest, NodeAnswer>,
  'id' | 'connect' | 'timeoutMs' | 'scheduler'
> {
  readonly replicated: ReplicatedState;
  /** Null until the store is open. Until then there is no leader, so requests wait. */
  readonly running: () => RunningNode | null;
  readonly tracker: StatusTracker;
  readonly status: () => NodeStatus;
}

export class NodeRequests {
  /** Emits when a command that a follower forwarded has changed the state. */
  readonly commitAwaited$ = new Subject<void>();
  private readonly forwarding: Forwarding<NodeRequest, NodeAnswer>;
  private readonly requestIds = new RequestIds();
  /** A request may open the connection to the leader, which then serves other requests, too. */
  private readonly runInContext = captureContext();

  constructor(private readonly options: NodeRequestsOptions) {
    const { leader$, phase$ } = options.tracker;
    this.forwarding = forwarding({
      ...options,
      leader$,
      protocol: nodeProtocol(),
      isOrdered: ({ type }) => type === 'dispatch',
      answerLocally: (request) => this.answerLocally(request),
      answerAsLeader: (request, receiver) => options.running()?.leader.answer(request, receiver),
    });
    phase$.pipe(first((phase) => phase === 'ended')).subscribe(() => this.forwarding.close());
  }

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
        if (this.options.replicated.isChanged) this.commitAwaited$.next();
      };
      return this.runInContext(() => this.forwarding.answer(request, true, onResult, who));
    }
    this.runInContext(() =>
      request.type === 'dispatch' && request.requestId === null
        ? this.dispatchNumbered(request.command, onAnswer, who)
        : this.forwarding.answer(request, isForwarded, onAnswer, who),
    );
  }

  /** `answer` for commands of this node. None overtakes one that is refused as overloaded. */
  answerAll(
    writes: readonly { readonly request: LoggedCommand }[],
    onAnswer: (offset: number, answer: NodeAnswer | Failure, givenId?: Uint8Array) => void,
  ): void {
    let overload: Failure | null = null;
    this.runInContext(() =>
      writes.forEach(({ request }, offset) => {
        if (overload !== null) return onAnswer(offset, overload);
        this.dispatchNumbered(request.command, (answer, id) => {
          overload ??= overloadIn(answer);
          onAnswer(offset, answer, id);
        });
      }),
    );
  }

  private dispatchNumbered(
    command: Uint8Array,
    onAnswer: (answer: NodeAnswer | Failure, givenId: Uint8Array) => void,
    who?: Identity,
  ): void {
    const number = this.requestIds.begin();
    const onEnd: OnAnswer<NodeAnswer> = (answer) => {
      this.requestIds.end(number);
      onAnswer(answer, requestId);
    };
    const requestId = this.requestIds.idOf(number);
    this.forwarding.answer({ type: 'dispatch', requestId, command }, false, onEnd, who);
  }

  /** One attempt with the known leader, for a caller that repeats its commands by itself. */
  dispatchOnce(command: Uint8Array, onAnswer: OnAnswer<NodeAnswer>): void {
    const request = { type: 'dispatch', requestId: null, command } as const;
    this.runInContext(() => this.forwarding.answer(request, false, onAnswer, undefined, 0));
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
    if (request.type !== 'query' && request.type !== 'subscribe') return null;
    const { tracker, replicated, running } = this.options;
    const { queries } = replicated.machine;
    if ('refusal' in queries)
      return { type: 'refused', reason: 'forbidden', text: queries.refusal };
    if (request.type !== 'query' || !request.stale) return null;
    const node = running();
    if (node !== null && tracker.isLoaded && !node.saved.isLoading) {
      try {
        return replyTo(request, replicated.machine, node.log.appliedIndex);
      } catch (error) {
        // The file of the state has failed, or is closed because the node stops.
        if (!(error instanceof NotApplied)) throw error;
      }
    }
    // Use `noLeader`, because clients then try the next node.
    const text = `${this.options.id} has not loaded its state yet: ask another node, or try later`;
    return { type: 'refused', reason: 'noLeader', text };
  }

  private async takeSnapshot(): Promise<NodeAnswer | Failure> {
    try {
      const node = this.options.running();
      if (node === null) throw new NotApplied('the node is still starting');
      return { type: 'snapshotTaken', index: await node.snapshots.take() };
    } catch (error) {
      if (error instanceof NotApplied) {
        return { type: 'refused', reason: 'failed', text: error.message };
      }
      return { type: 'unknown', text: errorMessage(error) };
    }
  }
}
