/** The answers of a node to clients and to other nodes: its own, or those of the leader. */
import type { Observable } from 'rxjs';
import type { NodeId } from '../../../lib/position.js';
import type { Receiver } from '../../clock/virtual-time.js';
import { converting } from '../../clock/virtual-time.js';
import { ChangeRefused, errorMessage, NotApplied, Refused } from '../../errors.js';
import type { Forwarding, ForwardingOptions, OnAnswer } from '../../rpc/forwarding.js';
import { forwarding } from '../../rpc/forwarding.js';
import type { Identity } from '../../rpc/identity.js';
import type { Failure } from '../../rpc/protocol.js';
import type { StateMachine } from '../../state-machine/state-machine.js';
import type { AddressBook } from '../duties/address-book.js';
import type { Application } from '../application.js';
import type { LoggedCommand, LogItem } from './command-log.js';
import { RequestIds } from './command-log.js';
import type { MembershipOptions } from '../duties/membership.js';
import { MembershipChanger } from '../duties/membership.js';
import type { StatusTracker } from '../status.js';
import type { MembershipChange, NodeAnswer, NodeRequest, NodeStatus } from '../protocol.js';
import { nodeProtocol } from '../protocol.js';
import type { RejoinOptions } from '../duties/rejoin.js';
import { Barriers, promoteNonVoters } from '../duties/rejoin.js';
import type { ReplicatedState } from '../state/replicated-state.js';
import type { SavedState, Snapshots } from '../state/snapshots.js';

interface NodeParts {
  readonly tracker: StatusTracker;
  readonly addresses: AddressBook;
  status(): NodeStatus;
}

export interface NodeRequestsOptions
  extends
    Pick<ForwardingOptions<NodeRequest, NodeAnswer>, 'id' | 'connect' | 'timeoutMs' | 'scheduler'>,
    Pick<MembershipOptions, 'askStatus'> {
  readonly application: Application;
  readonly stateMachine: Omit<
    StateMachine<unknown, LogItem, Uint8Array>,
    'adapter' | 'takeSnapshot'
  >;
  readonly state: Pick<ReplicatedState, 'addresses' | 'sessions' | 'notes'>;
  readonly saved: Pick<SavedState<unknown>, 'isLoading'>;
}

export class NodeRequests {
  /** Null until the node has opened its store. */
  snapshots: Pick<Snapshots<unknown, unknown>, 'take' | 'onFailed'> | null = null;
  private readonly forwarding: Forwarding<NodeRequest, NodeAnswer>;
  private readonly requestIds = new RequestIds();
  private readonly membership: MembershipChanger;
  private readonly barriers: Barriers;
  /** Makes non-voters voters while it is subscribed. */
  readonly promotions$: Observable<never>;

  constructor(
    private readonly node: NodeParts,
    private readonly options: NodeRequestsOptions,
  ) {
    const { id, connect, timeoutMs, scheduler, stateMachine, askStatus, state } = options;
    const { config$, leader$, sender$ } = node.tracker;
    const memberAddresses = (): ReadonlyMap<NodeId, string> => state.addresses;
    this.membership = new MembershipChanger({
      ...{ id, config$, leader$, sender$, askStatus, stateMachine, addresses: memberAddresses },
      addressOf: (each) => node.addresses.addressOf(each),
    });
    const rejoin: RejoinOptions = {
      ...options,
      memberAddresses,
      notes: () => state.notes,
      tracker: node.tracker,
      membership: this.membership,
    };
    this.promotions$ = promoteNonVoters(rejoin);
    this.barriers = new Barriers(rejoin);
    this.forwarding = forwarding({
      ...{ id, connect, leader$, scheduler, protocol: nodeProtocol() },
      ...(timeoutMs !== undefined && { timeoutMs }),
      answerLocally: (request) => this.answerLocally(request),
      answerAsLeader: (request, receiver) => this.answerAsLeader(request, receiver),
    });
  }

  /**
   * `isForwarded`: another node sent it. `who`: the client, if there is one. A command gets a
   * request id, so that it can be repeated when the leader is lost.
   */
  answer(
    request: NodeRequest,
    isForwarded: boolean,
    onAnswer: OnAnswer<NodeAnswer>,
    who?: Identity,
  ): void {
    if (isForwarded || request.type !== 'dispatch' || request.requestId !== null) {
      return this.forwarding.answer(request, isForwarded, onAnswer, who);
    }
    const number = this.requestIds.begin();
    const onEnd: OnAnswer<NodeAnswer> = (answer) => {
      this.requestIds.end(number);
      onAnswer(answer);
    };
    const requestId = this.requestIds.idOf(number);
    const { type, command } = request;
    this.forwarding.answer({ type, requestId, command }, false, onEnd, who);
  }

  close(): void {
    this.forwarding.close();
  }

  /** What any node answers by itself; null: only the leader can. */
  private answerLocally(
    request: NodeRequest,
  ): Promise<NodeAnswer | Failure> | NodeAnswer | Failure | null {
    if (request.type === 'status') return { type: 'status', status: this.node.status() };
    if (request.type === 'snapshot') return this.takeSnapshot();
    if (request.type !== 'query' || !request.stale) return null;
    if (!this.options.saved.isLoading) return this.query(request.query);
    // Use `noLeader`, because clients then try the next node.
    const text = `${this.options.id} has not loaded its state yet: ask another node, or try later`;
    return { type: 'refused', reason: 'noLeader', text };
  }

  /** Rejects as the state machine does. */
  private answerAsLeader(request: NodeRequest, receiver: Receiver<NodeAnswer>): void {
    const { stateMachine } = this.options;
    const { requests } = stateMachine;
    switch (request.type) {
      case 'dispatch':
        return this.dispatch(request, receiver);
      case 'add':
      case 'remove':
      case 'changeVoters':
        return settle(this.changeAsLeader(request), receiver);
      case 'transfer':
        return settle(this.transfer(request.to), receiver);
      case 'barrier':
        return settle(this.barriers.commit(request), receiver);
      case 'query':
        return requests.read(converting(receiver, () => this.query(request.query)));
      default:
        return requests.read(
          converting<unknown, NodeAnswer>(receiver, () => {
            return { type: 'readIndex', index: stateMachine.appliedIndex };
          }),
        );
    }
  }

  private dispatch(command: LoggedCommand, receiver: Receiver<NodeAnswer>): void {
    const { application, stateMachine } = this.options;
    const admitted = this.admit(command, receiver);
    if (admitted === null) return;
    const answer = converting(admitted, resultAnswer);
    if (application.versions?.logged === 0) this.logVersionThenDispatch(command, answer);
    else stateMachine.requests.dispatch(command, answer);
  }

  private admit<T>(
    { requestId, command }: LoggedCommand,
    receiver: Receiver<T>,
  ): Receiver<T> | null {
    const { application, state } = this.options;
    // A repetition needs no room: it only gets the first result again.
    const isRepeated = typeof requestId === 'string' && state.sessions.hasCustomId(requestId);
    return isRepeated || !application.admit ? receiver : application.admit(command, receiver);
  }

  private logVersionThenDispatch(command: LoggedCommand, receiver: Receiver<Uint8Array>): void {
    this.logVersion().then(
      () => this.options.stateMachine.requests.dispatch(command, receiver),
      (error: unknown) => receiver.reject(error),
    );
  }

  /**
   * Logs the oldest version of the reducer that this program has, before the first command. A new
   * log begins with version 1, which this program lacks.
   */
  private async logVersion(): Promise<void> {
    const { application, stateMachine } = this.options;
    // The log may have commands that are not applied yet.
    await stateMachine.read();
    const { versions } = application;
    if (versions?.logged === 0) await stateMachine.dispatch({ version: versions.oldest });
  }

  private query(query: Uint8Array): NodeAnswer {
    const { application } = this.options;
    if (application.query === undefined) throw new NotApplied('this program answers no queries');
    return { type: 'reply', reply: application.query(query) };
  }

  private async transfer(to: NodeId | null): Promise<NodeAnswer> {
    if (to === this.options.id) return { type: 'membersChanged' };
    try {
      await this.options.stateMachine.transferLeadership(to);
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
      await this.membership.change(change);
      return { type: 'membersChanged' };
    } catch (error) {
      if (!(error instanceof ChangeRefused)) throw error;
      return { type: 'changeRefused', reason: error.reason, text: error.message };
    }
  }

  private async takeSnapshot(): Promise<NodeAnswer | Failure> {
    try {
      if (this.snapshots === null) throw new NotApplied('the node is still starting');
      return { type: 'snapshotTaken', index: await this.snapshots.take() };
    } catch (error) {
      if (error instanceof NotApplied) {
        return { type: 'refused', reason: 'failed', text: error.message };
      }
      return { type: 'unknown', text: errorMessage(error) };
    }
  }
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
