/** The requests that only the leader answers. */
import { first, merge } from 'rxjs';
import type { LogIndex, NodeId, Term } from '../../../lib/position.js';
import type { Receiver } from '../../clock/virtual-time.js';
import { converting } from '../../clock/virtual-time.js';
import { ChangeRefused, NotApplied, NotLeader, Refused } from '../../errors.js';
import type { LoggedCommand } from './command-log.js';
import type { MembershipChange, NodeAnswer, NodeRequest } from '../protocol.js';
import { Barriers } from '../duties/rejoin.js';
import type { NodeView } from '../node-view.js';

export class LeaderRequests<S> {
  private readonly barriers: Barriers;
  /** Commands that wait for the entries of earlier leaders. `Admission` limits them. */
  private readonly held: [LoggedCommand, Receiver<NodeAnswer>][] = [];
  /** All entries before this term are applied. */
  private caughtUpTerm: Term | null = null;

  constructor(private readonly node: NodeView<S>) {
    this.barriers = new Barriers({
      ...{ ...node, stateMachine: node.state.machine },
      memberAddresses: () => node.replicated.addresses,
      notes: () => node.replicated.notes,
    });
  }

  /** Rejects as the state machine does. */
  answer(request: NodeRequest, receiver: Receiver<NodeAnswer>): void {
    const { machine } = this.node.state;
    const { requests } = machine;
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
        return this.query(request, receiver);
      default:
        return requests.read(
          converting<unknown, NodeAnswer>(receiver, () => {
            return { type: 'readIndex', index: machine.appliedIndex };
          }),
        );
    }
  }

  private query(
    request: Extract<NodeRequest, { type: 'query' }>,
    receiver: Receiver<NodeAnswer>,
  ): void {
    const { gate } = this.node.options.application;
    const { requests } = this.node.state.machine;
    const replying = converting<unknown, NodeAnswer>(receiver, () => replyTo(request, this.node));
    if (gate === undefined) return requests.read(replying);
    const resolve = (): void => {
      try {
        // The node may have begun another term since the read was confirmed.
        if (this.isStateBehind()) this.query(request, receiver);
        else gate.read(request.query, request.isStructured === true, replying);
      } catch (error) {
        receiver.reject(error);
      }
    };
    requests.read({ resolve, reject: (error) => receiver.reject(error) });
  }

  private dispatch(command: LoggedCommand, receiver: Receiver<NodeAnswer>): void {
    const { application } = this.node.options;
    if (application.propose) {
      return application.propose(command.command, converting(receiver, resultAnswer));
    }
    if (this.held.length > 0 || this.isStateBehind()) return this.hold(command, receiver);
    if (application.gate === undefined) return this.log(command, receiver);
    application.gate.write(command.command, receiver, (passed) => this.log(command, passed));
  }

  private log(command: LoggedCommand, receiver: Receiver<NodeAnswer>): void {
    const { application } = this.node.options;
    const { machine } = this.node.state;
    const admitted = this.admit(command, receiver);
    if (admitted === null) return;
    const answer = converting(admitted, resultAnswer);
    if (application.versions?.logged === 0) this.logVersionThenDispatch(command, answer);
    else machine.requests.dispatch(command, answer);
  }

  /** The budget and the gate see the entries of earlier leaders only when they are applied. */
  private isStateBehind(): boolean {
    const { core, state, options, tracker } = this.node;
    if (this.caughtUpTerm === tracker.current.term) return false;
    const { log } = core.node;
    const next = state.machine.appliedIndex + 1;
    const { term, index } = log.lastPosition;
    if (next <= index && !log.contains({ term, index: next })) {
      const { gate, budget } = options.application;
      return (
        Number.isFinite(budget?.maxBytes) ||
        (gate !== undefined && this.mayHaveEarlierCommands(next))
      );
    }
    this.caughtUpTerm = term;
    return false;
  }

  /** Whether earlier leaders left more from this index on than starts of terms and the members. */
  private mayHaveEarlierCommands(from: LogIndex): boolean {
    const { log } = this.node.core.node;
    for (let index = from; ; index += 1) {
      const [before, own] = [log.positionAt(index - 1), log.positionAt(index)];
      if (before === null || own === null) return true;
      if (own.term === log.lastPosition.term) return false;
      if (own.term === before.term && log.configAt(index) === log.configAt(index - 1)) return true;
    }
  }

  private hold(command: LoggedCommand, receiver: Receiver<NodeAnswer>): void {
    if (this.held.push([command, receiver]) > 1) return;
    const { applied$, leader$ } = this.node.tracker;
    const leads = (): boolean => leader$.value === this.node.options.id;
    merge(applied$, leader$)
      .pipe(first(() => !leads() || !this.isStateBehind(), null))
      .subscribe(() => {
        for (const [each, waiting] of this.held.splice(0)) {
          try {
            if (leads()) this.dispatch(each, waiting);
            else waiting.reject(new NotLeader(leader$.value));
          } catch (error) {
            waiting.reject(error);
          }
        }
      });
  }

  private admit<T>(
    { requestId, command }: LoggedCommand,
    receiver: Receiver<T>,
  ): Receiver<T> | null {
    const { application, sessions } = this.node.replicated;
    // A repetition needs no room: it only gets the first result again.
    const isRepeated = typeof requestId === 'string' && sessions.hasCustomId(requestId);
    return isRepeated || !application.admit ? receiver : application.admit(command, receiver);
  }

  private logVersionThenDispatch(command: LoggedCommand, receiver: Receiver<Uint8Array>): void {
    this.logVersion().then(
      () => this.node.state.machine.requests.dispatch(command, receiver),
      (error: unknown) => receiver.reject(error),
    );
  }

  /**
   * Logs the oldest version of the reducer that this program has, before the first command. A new
   * log begins with version 1, which this program lacks.
   */
  private async logVersion(): Promise<void> {
    const { application } = this.node.options;
    const { machine } = this.node.state;
    // The log may have commands that are not applied yet.
    await machine.read();
    const { versions } = application;
    if (versions?.logged === 0) await machine.dispatch({ version: versions.oldest });
  }

  private async transfer(to: NodeId | null): Promise<NodeAnswer> {
    if (to === this.node.options.id) return { type: 'membersChanged' };
    try {
      await this.node.state.machine.transferLeadership(to);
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

export function replyTo<S>(
  { query, isStructured }: Extract<NodeRequest, { type: 'query' }>,
  { options: { application }, state }: NodeView<S>,
): NodeAnswer {
  const reply = isStructured
    ? application.read?.(query, state.machine.appliedIndex)
    : application.query?.(query);
  if (reply === undefined) throw new NotApplied('this program answers no queries');
  return { type: 'reply', reply };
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
