/**
 * A leader tries each command before it logs it, on the state that the end of its log will have. So
 * it can refuse what would make the nodes differ, and a node on which a tried command fails knows
 * that the fault is its own. The leader reuses the outcome when it applies the entry.
 *
 *     dispatch     -a-b--------      b throws
 *     trial        -a-b--------      on the state after a, which is not committed yet
 *     applied      ------a-b---      b's caller gets the failure only now: a might have been lost
 *
 * A new leader waits until it has applied the commands of earlier leaders.
 */
import type { LogReport, Refusal } from '../../lib/action.js';
import type { Trial as TrialPlace } from '../../lib/input.js';
import type { LogIndex, LogPosition } from '../../lib/position.js';
import { origin } from '../../lib/position.js';
import type { RequestError } from '../errors.js';
import { whileCounting } from './checks/other-world.js';
import type { BatchProposal, PendingRequest, Verdict } from './pending.js';

/** What the state machine knows about its core. */
export interface CoreLink {
  /** The latest report, without its `start`. */
  log: LogReport;
}

export interface PackedCommands<Command, Batch> {
  readonly commands: readonly Command[];
  readonly batch: Batch;
}

/** The state at the end of the log. */
export interface Tip<Command, Result, Batch> {
  /**
   * Runs the commands of an entry, and moves on to the state after them. Must not throw.
   * `isJoined`: it continues a proposal, whose outcomes need only the last state.
   */
  run(
    given: PackedCommands<Command, Batch>,
    position: LogPosition,
    isJoined: boolean,
  ): Tried<Result, Batch>;
  /** All its commands are applied. It takes the applied state, so that memory holds only one. */
  onCaughtUp(): void;
  /** The state itself, so that its size can be measured. */
  readState?(): unknown;
  /** Asked right before each proposal. After false, the commands wait for the next `resume`. */
  isReady?(entries: readonly PackedCommands<Command, Batch>[]): boolean;
}

export interface Tried<Result, Batch> extends Pick<
  BatchProposal<Result>,
  'outcomes' | 'unpacked' | 'onApplied'
> {
  /** What to log. Null: no command is left, and there is no batch for that. */
  readonly batch: Batch | null;
  /** The commands that the batch lacks, by their offset in the given one. */
  readonly verdicts: ReadonlyMap<number, Verdict<Result>>;
  /** A result may be as large as the state. */
  readonly isLarge?: boolean;
}

export interface NewEntry<Command, Result, Batch> extends PackedCommands<Command, Batch> {
  readonly pending: readonly PendingRequest<Result>[];
}

/** Those of one proposal. */
type Entries<Command, Result, Batch> = readonly NewEntry<Command, Result, Batch>[];

/** A proposal, or a large result, may keep a copy of the state. Further commands run again. */
const maxKeptStates = 64;

export interface Proposer<Result, Batch> {
  nextNumber(): number;
  send(
    number: number,
    batches: readonly Batch[],
    entries: readonly BatchProposal<Result>[],
    trial: TrialPlace,
  ): void;
}

export class Trial<Command, Result, Batch> {
  private end: (TrialPlace & { readonly tip: Tip<Command, Result, Batch> }) | null = null;
  private queue: Entries<Command, Result, Batch>[] = [];
  private next = 0;
  /** The proposals that the core has yet to answer, and those that must be tried again. */
  private readonly sent = new Map<number, Entries<Command, Result, Batch>>();
  private readonly refused: Entries<Command, Result, Batch>[] = [];
  private readonly kept: LogIndex[] = [];
  private appliedIndex: LogIndex = 0;
  /** False while the state machine is within an entry, loads a snapshot, or checks its replay. */
  private isSettled = true;
  private isSending = false;
  /** Of the last command that the core has accepted. It sends no report for that. */
  private accepted = origin;

  constructor(
    private readonly link: CoreLink,
    /** Begins at the applied state. */
    private readonly begin: () => Tip<Command, Result, Batch>,
    private readonly proposer: Proposer<Result, Batch>,
  ) {}

  /** Undefined while no trial is under way. */
  get tip(): Tip<Command, Result, Batch> | undefined {
    return this.end?.tip;
  }

  add(entries: Entries<Command, Result, Batch>): void {
    this.queue.push(entries);
    this.resume();
  }

  /** The state changes. Call `onApplied` when it is ready. */
  onApplying(): void {
    this.isSettled = false;
  }

  onApplied(index: LogIndex): void {
    this.appliedIndex = index;
    this.isSettled = true;
    while ((this.kept[0] ?? Infinity) <= index) this.kept.shift();
    if (this.end?.position.index === index + 1 && this.sent.size === 0) this.end.tip.onCaughtUp();
    this.resume();
  }

  onAccepted(number: number, { term, index }: LogPosition): void {
    const entries = this.sent.get(number);
    if (entries) this.accepted = { term, index: index + entries.length - 1 };
    this.sent.delete(number);
  }

  /** Returns true if the proposal will be tried again, so that its requests must stay pending. */
  onRejected(number: number, refusal: Refusal): boolean {
    const entries = this.sent.get(number);
    if (entries === undefined) return false;
    this.sent.delete(number);
    this.reset();
    if (refusal === 'logChanged') this.refused.push(entries);
    return refusal === 'logChanged';
  }

  /** The log may get another entry than the next command. */
  reset(): void {
    this.end = null;
    this.kept.length = 0;
  }

  /** Rejects the commands that the core has not got. */
  stop(error: RequestError): void {
    const rest = [...this.refused.splice(0), ...this.queue.splice(0).slice(this.next)].flat();
    this.next = 0;
    this.reset();
    for (const { pending } of rest) for (const request of pending) request.reject(error);
  }

  /** Sends what can be sent. The core may answer, and a caller dispatch again, within this loop. */
  resume(): void {
    if (this.isSending) return;
    this.isSending = true;
    try {
      while (this.sendNext());
    } finally {
      this.isSending = false;
    }
  }

  private sendNext(): boolean {
    const { log } = this.link;
    if (this.refused.length > 0) {
      if (this.sent.size > 0) return false;
      this.queue = [...this.refused.splice(0), ...this.queue.slice(this.next)];
      this.next = 0;
    }
    const entries = this.queue[this.next];
    if (entries === undefined) return false;
    if (this.end?.position.term !== log.currentTerm || log.role !== 'leader') this.reset();
    if (log.role === 'leader') this.end ??= this.restart(log);
    if (log.role === 'leader' && this.end === null) return false;
    if (this.end?.tip.isReady?.(entries) === false) return false;
    Reflect.deleteProperty(this.queue, this.next++);
    if (this.next === this.queue.length) this.queue.length = this.next = 0;
    if (this.end === null) this.sendUntried(entries);
    else this.propose(entries, this.end);
    return true;
  }

  /** Null while the log has, or may get, commands that are not applied. */
  private restart({ currentTerm: term, lastIndex, lastCommandIndex }: LogReport): typeof this.end {
    const accepted = this.accepted.term === term ? this.accepted.index : 0;
    const isApplied = this.appliedIndex >= Math.max(lastCommandIndex, accepted);
    if (this.sent.size > 0 || !this.isSettled || !isApplied) return null;
    const index = Math.max(lastIndex, accepted);
    return { tip: this.begin(), position: { term, index: index + 1 } };
  }

  private propose(
    entries: Entries<Command, Result, Batch>,
    end: NonNullable<typeof this.end>,
  ): void {
    const { tip, position, follows } = end;
    const { term } = position;
    const all: Tried<Result, Batch>[] = [];
    let states = 0;
    const stop = whileCounting(() => {
      for (const entry of entries) {
        const tried = tip.run(entry, { term, index: position.index + all.length }, all.length > 0);
        if (tried.batch === null) return tried;
        all.push(tried);
        if (tried.isLarge) states += 1;
        if (states === maxKeptStates) break;
      }
      return null;
    });
    if (stop !== null) this.onUnloggable(entries, all.length, stop, follows);
    else if (all.length < entries.length)
      this.queue.splice(this.next, 0, entries.slice(all.length));
    if (all.length === 0) return;
    const last = position.index + all.length - 1;
    const isKept = this.kept.length < maxKeptStates;
    if (isKept) this.kept.push(...Array.from({ length: states || 1 }, () => last));
    const logged = entries.slice(0, all.length);
    const proposals = logged.map((entry, at) =>
      proposalOf(entry, all[at] as Tried<Result, Batch>, isKept ? last : undefined),
    );
    const number = this.proposer.nextNumber();
    if (stop === null) this.end = { tip, position: { term, index: last + 1 }, follows: number };
    this.sent.set(number, logged);
    const place = follows === undefined ? { position } : { position, follows };
    this.proposer.send(
      number,
      all.map(({ batch }) => batch as Batch),
      proposals,
      place,
    );
  }

  /** No entry will carry the verdicts, so they must not depend on one that may be lost. */
  private onUnloggable(
    entries: Entries<Command, Result, Batch>,
    offset: number,
    { verdicts }: Tried<Result, Batch>,
    follows: number | undefined,
  ): void {
    this.reset();
    if (entries.length > 1 || follows !== undefined) {
      this.queue.splice(this.next, 0, ...entries.slice(offset).map((entry) => [entry]));
    } else {
      entries[0]?.pending.forEach((request, at) =>
        request.settle(verdicts.get(at) as Verdict<Result>),
      );
    }
  }

  /** The core gives the refusal of a node that does not lead. */
  private sendUntried(entries: Entries<Command, Result, Batch>): void {
    const number = this.proposer.nextNumber();
    this.sent.set(number, entries);
    this.proposer.send(
      number,
      entries.map(({ batch }) => batch),
      entries.map(({ pending }) => ({ type: 'batch', pending })),
      { position: origin },
    );
  }
}

function proposalOf<Result>(
  entry: NewEntry<unknown, Result, unknown>,
  { verdicts, outcomes, unpacked, onApplied }: Tried<Result, unknown>,
  keptUntil: LogIndex | undefined,
): BatchProposal<Result> {
  let { pending } = entry;
  let unlogged: BatchProposal<Result>['unlogged'];
  if (verdicts.size > 0) {
    // A command that `pack` has added has no request.
    unlogged = [...verdicts].flatMap(([at, verdict]) => {
      const request = entry.pending[at];
      return request === undefined ? [] : [[request, verdict] as const];
    });
    pending = pending.filter((_, at) => !verdicts.has(at));
  }
  return keptUntil === undefined
    ? { type: 'batch', pending, unlogged, onApplied }
    : { type: 'batch', pending, unlogged, onApplied, keptUntil, outcomes, unpacked };
}
