/**
 * The table of pending proposals, and the limit on pending requests.
 *
 * A proposal is identified by its number until the core accepts it, and then by index *and term*:
 * an entry of another leader can have the same index. It ends when an entry with its index is
 * applied, or when the leadership that accepted it ends. Then its outcome is unknown, because the
 * next leader may still commit it.
 */
import type { StateMachineAction, Refusal, Role } from '../../lib/action.js';
import type { LogIndex, LogPosition, NodeId, Term } from '../../lib/position.js';
import type { Receiver } from '../clock/virtual-time.js';
import type { RequestError } from '../errors.js';
import type { MeasuredBatch } from './options.js';
import { PendingMap } from '../pending-map.js';
import { NotApplied, OutcomeUnknown, Overloaded, refusalError } from '../errors.js';

/** The outcome of a command that the leader's trial has kept out of the log. */
export type Verdict<Result> =
  { readonly error: RequestError } | { readonly result: Result; readonly error?: never };

/** A request that counts towards the limits until its outcome is known. */
export class PendingRequest<Result> {
  constructor(
    private readonly limit: Pick<AdmissionLimit, 'release'>,
    private readonly bytes: number,
    private readonly receiver: Receiver<Result>,
  ) {}

  resolve(result: Result): void {
    this.limit.release(this.bytes);
    this.receiver.resolve(result);
  }

  reject(error: RequestError): void {
    this.limit.release(this.bytes);
    this.receiver.reject(error);
  }

  settle(verdict: Verdict<Result>): void {
    if ('result' in verdict) this.resolve(verdict.result);
    else this.reject(verdict.error);
  }
}

/** Limits the number and the bytes of pending requests. */
export class AdmissionLimit {
  count = 0;
  private bytes = 0;

  constructor(
    private readonly limits: { readonly maxPending: number; readonly maxPendingBytes: number },
  ) {}

  /** Returns a new request. At a limit, rejects `receiver` with Overloaded and returns null. */
  admit<Result>(bytes: number, receiver: Receiver<Result>): PendingRequest<Result> | null {
    const { maxPending, maxPendingBytes } = this.limits;
    if (this.count >= maxPending) {
      receiver.reject(new Overloaded(`${maxPending} pending requests`));
      return null;
    }
    // Negated, so that NaN is refused as well.
    if (!(this.bytes + bytes <= maxPendingBytes)) {
      receiver.reject(new Overloaded(`${maxPendingBytes} bytes of pending requests`));
      return null;
    }
    this.count += 1;
    this.bytes += bytes;
    return new PendingRequest(this, bytes, receiver);
  }

  release(bytes: number): void {
    this.count -= 1;
    this.bytes -= bytes;
  }
}

export interface BatchProposal<Result> {
  readonly type: 'batch';
  /** One for each command of the batch. */
  readonly pending: readonly PendingRequest<Result>[];
  /** They are settled when the entry is applied. */
  readonly unlogged?: readonly (readonly [PendingRequest<Result>, Verdict<Result>])[] | undefined;
  /** `outcomes` have the state after this index, so no earlier state may be shown with them. */
  readonly keptUntil?: LogIndex | undefined;
  /** What the trial has made of each command. The reducer of the settings gets it. */
  readonly outcomes?: readonly unknown[] | undefined;
  /** The commands that the trial has run. The reducer may have changed them. */
  readonly unpacked?: MeasuredBatch<unknown> | undefined;
  readonly onApplied?: (() => void) | undefined;
}

/** One entry with a batch of commands, or one configuration or transfer. */
export type Proposal<Result> =
  | BatchProposal<Result>
  | { readonly type: 'config'; readonly pending: readonly PendingRequest<LogPosition>[] }
  | { readonly type: 'transfer'; readonly pending: readonly PendingRequest<NodeId>[] };

interface Accepted<Result> {
  readonly term: Term;
  readonly proposal: Proposal<Result>;
}

export class Proposals<Result> {
  /** Proposals without an answer of the core, by number. */
  private readonly proposed = new Map<number, readonly Proposal<Result>[]>();
  private readonly accepted = new PendingMap<LogIndex, Accepted<Result>>();
  private role: Role = 'follower';
  private currentTerm: Term = 0;

  add(number: number, entries: readonly Proposal<Result>[]): void {
    this.proposed.set(number, entries);
  }

  /** Ignores unknown numbers: the core may have other users. */
  onAccepted(number: number, { term, index: first }: LogPosition): void {
    this.withdraw(number).forEach((proposal, at) => {
      const index = first + at;
      const earlier = this.accepted.get(index);
      if (earlier !== undefined) {
        this.accepted.delete(index);
        fail([earlier.proposal], lostLeadership(earlier.term));
      }
      if (this.isOver(term)) fail([proposal], lostLeadership(term));
      else this.accepted.set(index, { term, proposal });
    });
  }

  onRejected(number: number, reason: Refusal, leaderId: NodeId | null): void {
    fail(this.withdraw(number), refusalError(reason, leaderId));
  }

  /** Removes a proposal that the core has not accepted, and leaves its requests pending. */
  withdraw(number: number): readonly Proposal<Result>[] {
    const entries = this.proposed.get(number) ?? [];
    this.proposed.delete(number);
    return entries;
  }

  onTransferred(number: number, leaderId: NodeId): void {
    const proposal = this.proposed.get(number)?.[0];
    if (proposal?.type !== 'transfer') return;
    this.proposed.delete(number);
    for (const request of proposal.pending) request.resolve(leaderId);
  }

  onRoleChanged({ role, currentTerm }: Extract<StateMachineAction, { type: 'roleChanged' }>): void {
    this.role = role;
    this.currentTerm = currentTerm;
    for (const [index, { term, proposal }] of this.accepted.entries()) {
      if (!this.isOver(term) || this.accepted.get(index)?.proposal !== proposal) continue;
      this.accepted.delete(index);
      fail([proposal], lostLeadership(term));
    }
  }

  /** The batch that this node has proposed at a position. */
  at({ term, index }: LogPosition): BatchProposal<Result> | undefined {
    const accepted = this.accepted.get(index);
    return accepted?.term === term && accepted.proposal.type === 'batch'
      ? accepted.proposal
      : undefined;
  }

  /** Removes the proposal at an applied position. Rejects one of another term at the same index. */
  take({ term, index }: LogPosition): Proposal<Result> | null {
    const accepted = this.accepted.get(index);
    if (accepted === undefined) return null;
    this.accepted.delete(index);
    if (accepted.term === term) return accepted.proposal;
    fail(
      [accepted.proposal],
      new NotApplied(`index ${index} has an entry of term ${term} instead`),
    );
    return null;
  }

  /** A snapshot replaced the entries up to `index`. */
  onRestored(index: LogIndex): void {
    for (const [each, { proposal }] of this.accepted.entries()) {
      if (each > index || this.accepted.get(each)?.proposal !== proposal) continue;
      this.accepted.delete(each);
      fail([proposal], new OutcomeUnknown('a snapshot replaced the entry'));
    }
  }

  end(): void {
    const rest = [...this.proposed.values()].flat();
    for (const [, { proposal }] of this.accepted.takeAll()) rest.push(proposal);
    this.proposed.clear();
    fail(rest, new OutcomeUnknown('the node stopped before the entry was committed'));
  }

  /**
   * Has the leadership of this node in a term ended? A new leader can accept proposals before
   * `roleChanged` is emitted, while `role` is still candidate. In term 0 there is no leader: the
   * only proposal accepted there creates a cluster, and waits for its first leader.
   */
  private isOver(term: Term): boolean {
    if (term === 0 || term > this.currentTerm) return false;
    return term < this.currentTerm || this.role === 'follower';
  }
}

function lostLeadership(term: Term): OutcomeUnknown {
  return new OutcomeUnknown(`the leadership of term ${term} ended before the entry was committed`);
}

export function fail<Result>(entries: readonly Proposal<Result>[], error: RequestError): void {
  for (const proposal of entries) {
    for (const request of proposal.pending) request.reject(error);
    if (proposal.type !== 'batch') continue;
    for (const [request, verdict] of proposal.unlogged ?? []) {
      request.reject(verdict.error?.outcome === 'notApplied' ? verdict.error : error);
    }
  }
}
