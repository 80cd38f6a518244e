/**
 * Gathers the requests of a turn: all commands become one proposal, and all reads become one
 * `readRequested`. Each command has its own entry, unless a scheduler or `hold` has gathered them.
 */
import type { Refusal } from '../../lib/action.js';
import type { ClusterConfig } from '../../lib/cluster-config.js';
import type { StateMachineInput } from '../../lib/input.js';
import type { LogPosition, NodeId } from '../../lib/position.js';
import type { Receiver } from '../clock/virtual-time.js';
import { CommandTooLarge, RequestError, NotApplied, refusalError } from '../errors.js';
import type { PreparedCommand, StateMachineSettings } from './options.js';
import { byteLength } from './options.js';
import type { Proposal, PendingRequest } from './pending.js';
import { AdmissionLimit, fail, Proposals } from './pending.js';
import type { CoreLink, NewEntry, Tip } from './trial.js';
import { Trial } from './trial.js';
import { Turns } from './turns.js';

export class Requests<State, Command, Result, Batch, Data> {
  readonly proposals = new Proposals<Result>();
  private readonly reads = new Map<number, readonly PendingRequest<State>[]>();
  /**
   * A spread and `toJointConsensus` keep the array `voters`. So it shows which configuration a
   * change was built on.
   */
  private readonly configs = new WeakMap<ClusterConfig['voters'], ClusterConfig>();
  /** Null: commands are logged without a trial. */
  trial: Trial<Command, Result, Batch> | null = null;
  readonly turns: Turns;
  /** Beyond this many pending requests, commands go alone: the core refuses a whole proposal. */
  maxEntries = Infinity;
  private readonly admission: AdmissionLimit;
  private send: ((input: StateMachineInput<Batch, Data>) => void) | null = null;
  private stoppedReason = 'the node has not started';
  private number = 0;

  // The requests of the current turn.
  private commands: Command[] = [];
  private pendingCommands: PendingRequest<Result>[] = [];
  private bytes = 0;
  private arePlain = true;
  private pendingReads: PendingRequest<State>[] = [];
  private isHeld = false;
  private sharesEntry = false;

  constructor(
    private readonly settings: StateMachineSettings<State, Command, Result, Batch, Data>,
  ) {
    this.admission = new AdmissionLimit(settings.limits);
    this.turns = new Turns(settings.scheduler, this.admission, () => this.flush());
  }

  start(send: (input: StateMachineInput<Batch, Data>) => void): void {
    this.send = send;
    this.turns.start();
  }

  beginTrials(link: CoreLink, begin: () => Tip<Command, Result, Batch>): void {
    this.trial = new Trial(link, begin, {
      nextNumber: () => (this.number += 1),
      send: (number, commands, entries, trial) =>
        this.sendProposal(
          entries,
          () => ({ type: 'proposed', proposal: number, commands, trial }),
          number,
        ),
    });
  }

  dispatch(command: Command, receiver: Receiver<Result>): void {
    if (this.send === null) return receiver.reject(new NotApplied(this.stoppedReason));
    const prepared = this.prepare(command);
    if (prepared instanceof Error) return receiver.reject(prepared);
    const { bytes } = prepared;
    const request = this.admission.admit(bytes, receiver);
    if (request === null) return;
    const { limits, scheduler } = this.settings;
    const sharesEntry = scheduler !== null || this.isHeld;
    const room =
      sharesEntry || this.admission.count <= this.maxEntries ? limits.maxBatchCommands : 1;
    if (this.bytes + bytes > limits.maxBatchBytes || this.commands.length >= room) this.propose();
    this.sharesEntry = sharesEntry;
    this.commands.push(prepared.command);
    this.pendingCommands.push(request);
    this.bytes += bytes;
    this.arePlain &&= prepared.isPlain === true;
    if (prepared.endsBatch) this.propose();
    this.turns.onRequest();
  }

  read(receiver: Receiver<State>): void {
    if (this.send === null) return receiver.reject(new NotApplied(this.stoppedReason));
    const request = this.admission.admit(0, receiver);
    if (request === null) return;
    this.pendingReads.push(request);
    this.turns.onRequest();
  }

  /** Collects commands for one entry until `release`, a full batch, or a change of the role. */
  hold(): void {
    this.turns.sendEarly();
    this.isHeld = true;
  }

  release(): void {
    this.isHeld = false;
    this.propose();
  }

  changeConfig(config: ClusterConfig, receiver: Receiver<LogPosition>): void {
    const basedOn = this.configs.get(config.voters);
    const change = { config, ...(basedOn && { basedOn }) };
    this.proposeConfig(receiver, (proposal) => ({ type: 'configProposed', proposal, ...change }));
  }

  /** A configuration was applied or restored. */
  onConfig(config: ClusterConfig): void {
    this.configs.set(config.voters, config);
  }

  createCluster(voters: readonly NodeId[], receiver: Receiver<LogPosition>): void {
    this.proposeConfig(receiver, (proposal) => ({ type: 'clusterProposed', proposal, voters }));
  }

  transferLeadership(target: NodeId | null, receiver: Receiver<NodeId>): void {
    this.turns.sendEarly();
    if (this.send === null) return receiver.reject(new NotApplied(this.stoppedReason));
    const request = this.admission.admit(0, receiver);
    if (request === null) return;
    this.sendProposal([{ type: 'transfer', pending: [request] }], (proposal) => ({
      type: 'transferLeadership',
      proposal,
      target,
    }));
  }

  onReadReady(numbers: readonly number[], state: State): void {
    for (const request of this.takeReads(numbers)) request.resolve(state);
  }

  onReadRefused(numbers: readonly number[], reason: Refusal, leaderId: NodeId | null): void {
    for (const request of this.takeReads(numbers)) request.reject(refusalError(reason, leaderId));
  }

  /** Rejects all pending requests, and all later ones. */
  end(): void {
    if (this.send === null) return;
    this.send = null;
    this.stoppedReason = 'the node has stopped';
    this.turns.stop();
    const stopped = new NotApplied(this.stoppedReason);
    for (const request of [...this.pendingCommands, ...this.pendingReads]) request.reject(stopped);
    for (const request of this.takeReads([...this.reads.keys()])) request.reject(stopped);
    this.pendingCommands = [];
    this.pendingReads = [];
    this.commands = [];
    this.trial?.stop(stopped);
    this.proposals.end();
  }

  private proposeConfig(
    receiver: Receiver<LogPosition>,
    input: (proposal: number) => StateMachineInput<Batch, Data>,
  ): void {
    this.turns.sendEarly();
    if (this.send === null) return receiver.reject(new NotApplied(this.stoppedReason));
    const request = this.admission.admit(0, receiver);
    this.trial?.reset();
    if (request !== null) this.sendProposal([{ type: 'config', pending: [request] }], input);
  }

  private flush(): void {
    if (!this.isHeld) this.propose();
    if (this.pendingReads.length === 0) return;
    const pending = this.pendingReads;
    this.pendingReads = [];
    const reads = (this.number += 1);
    this.reads.set(reads, pending);
    this.send?.({ type: 'readRequested', reads });
  }

  private propose(): void {
    const { commands, pendingCommands, arePlain } = this;
    if (commands.length === 0) return;
    this.commands = [];
    this.pendingCommands = [];
    this.bytes = 0;
    this.arePlain = true;
    if (this.sharesEntry) this.proposeBatch(commands, pendingCommands, arePlain);
    else this.proposeEach(commands, pendingCommands, arePlain);
  }

  private prepare(command: Command): PreparedCommand<Command> | RequestError {
    const { prepare, sizeOf, limits } = this.settings;
    try {
      const prepared = prepare?.(command) ?? { command, bytes: sizeOf(command) };
      return prepared.bytes > limits.maxCommandBytes
        ? new CommandTooLarge(prepared.bytes, limits.maxCommandBytes)
        : prepared;
    } catch (cause) {
      if (cause instanceof NotApplied) return cause;
      return new NotApplied("sizeOf can't measure the command", { cause });
    }
  }

  private proposeEach(
    all: readonly Command[],
    requests: readonly PendingRequest<Result>[],
    arePlain: boolean,
  ): void {
    const entries: NewEntry<Command, Result, Batch>[] = [];
    const refused: [PendingRequest<Result>, RequestError][] = [];
    requests.forEach((request, at) => {
      const commands = [all[at] as Command];
      const batch = this.pack(commands, arePlain);
      if (batch instanceof RequestError) refused.push([request, batch]);
      else entries.push({ commands, batch, pending: [request] });
    });
    if (entries.length > 0) this.proposeEntries(entries);
    for (const [request, error] of refused) request.reject(error);
  }

  /** If the batch can't be packed, proposes each command alone: only the invalid ones fail. */
  private proposeBatch(
    commands: readonly Command[],
    pending: readonly PendingRequest<Result>[],
    arePlain = false,
  ): void {
    const batch = this.pack(commands, arePlain);
    if (!(batch instanceof RequestError)) {
      this.proposeEntries([{ commands, batch, pending }]);
    } else if (pending.length === 1) {
      pending[0]?.reject(batch);
    } else {
      pending.forEach((request, i) => this.proposeBatch(commands.slice(i, i + 1), [request]));
    }
  }

  private proposeEntries(entries: readonly NewEntry<Command, Result, Batch>[]): void {
    if (this.trial !== null && this.send !== null) return this.trial.add(entries);
    this.sendProposal(
      entries.map(({ pending }) => ({ type: 'batch', pending })),
      (proposal) => ({ type: 'proposed', proposal, commands: entries.map(({ batch }) => batch) }),
    );
  }

  private pack(commands: readonly Command[], arePlain: boolean): Batch | RequestError {
    const { pack, limits, trailerBytes } = this.settings;
    let batch: Batch;
    try {
      batch = pack(commands, arePlain);
    } catch (cause) {
      if (cause instanceof NotApplied) return cause;
      return new NotApplied("the command can't be packed", { cause });
    }
    const bytes = byteLength(batch);
    const limit = Math.max(limits.maxCommandBytes, limits.maxBatchBytes);
    return bytes > limit + trailerBytes ? new CommandTooLarge(bytes, limit) : batch;
  }

  /**
   * Adds the proposal to the table before sending it, because the core can answer synchronously.
   * The node can also stop synchronously; then the rest of the turn is rejected.
   */
  private sendProposal(
    entries: readonly Proposal<Result>[],
    input: (proposal: number) => StateMachineInput<Batch, Data>,
    number = (this.number += 1),
  ): void {
    if (this.send === null) return fail(entries, new NotApplied(this.stoppedReason));
    this.proposals.add(number, entries);
    this.send(input(number));
  }

  private takeReads(numbers: readonly number[]): PendingRequest<State>[] {
    return numbers.flatMap((number) => {
      const pending = this.reads.get(number) ?? [];
      this.reads.delete(number);
      return pending;
    });
  }
}
