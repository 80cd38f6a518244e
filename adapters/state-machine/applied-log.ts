/**
 * Applies committed entries to the state, each once and in the order of the log (§5.3, Figure 2).
 */
import type { BehaviorSubject, Observable, Subscriber } from 'rxjs';
import { asyncScheduler, Subject } from 'rxjs';
import type { LogReport, StateMachineAction } from '../../lib/action.js';
import type { LogEntries, PositionedEntry } from '../../lib/entries.js';
import { positionedEntries } from '../../lib/entries.js';
import type { StateMachineInput } from '../../lib/input.js';
import { ensure } from '../../lib/invariant.js';
import type { LogIndex, LogPosition } from '../../lib/position.js';
import { origin, samePosition } from '../../lib/position.js';
import type { Snapshot } from '../../lib/snapshot.js';
import { ContextScheduler } from '../clock/start-context.js';
import { currentScheduler } from '../clock/turn-scheduler.js';
import { isPromise } from '../codec/realms.js';
import { isRefusal } from '../codec/values.js';
import { CommandFailed, OutcomeUnknown, endsNode, warnOfUnsavedState } from '../errors.js';
import type { MeasuredBatch, StateMachineSettings } from './options.js';
import { byteLength, requireOutcome } from './options.js';
import type { Requests } from './requests.js';
import type { BatchProposal, PendingRequest } from './pending.js';
import { fail } from './pending.js';
import type { CoreLink } from './trial.js';

type Action<Batch, Data> = Exclude<StateMachineAction<Batch, Data>, LogReport>;

/** How long postponed actions may block the event loop at a time. */
const maxStepMs = 5;

/** Added to each command's size when the log is compared with the last snapshot. */
const commandBytes = 200;

/** An entry that this node has not proposed. */
const foreign: BatchProposal<never> = { type: 'batch', pending: [] };

/** A reducer throws it for a command that a later `restore` will have applied. */
export class Interrupted extends OutcomeUnknown {}

export class AppliedLog<State, Command, Result, Batch, Data> {
  applied: LogPosition = origin;
  /** While the state is hidden, the position of `state$`. */
  shown: LogPosition | null = null;
  readonly applied$ = new Subject<LogIndex>();
  private state: State;
  private entriesSinceSnapshot = 0;
  private commandsSinceSnapshot = 0;
  private bytesSinceSnapshot = 0;
  private snapshotAt: number;
  private isSaving = false;
  /** Of an unsavable state, since the last snapshot. */
  private hasWarned = false;
  private isSnapshotPostponed = false;
  private isLoading = false;
  private link: CoreLink | undefined;
  /** That of the last `termApplied`. */
  private shownTerm = 0;
  private hasHiddenChange = false;
  /** The state has commands that `applied` does not count yet. */
  private isWithinEntry = false;
  /** The last index of the entries that are being applied. */
  private lastIndex: LogIndex = 0;
  /** The state is that of the trial after this index, and must not be shown before it. */
  private keptUntil: LogIndex = 0;
  /** What waits until `state$` has the entries that are being applied. Null if there are none. */
  private afterEntries: (() => void)[] | null = null;
  private lastSnapshotBytes = 0;
  private restoredIndex: LogIndex = 0;
  private readonly eventLoop = new ContextScheduler(currentScheduler());
  /** Actions that wait for a load of entries or of a snapshot. Null if no action has to wait. */
  private postponed: Action<Batch, Data>[] | null = null;
  private nextPostponed = 0;
  /** Null while no node runs. */
  private subscriber: Subscriber<StateMachineInput<Batch, Data>> | null = null;

  constructor(
    private readonly settings: StateMachineSettings<State, Command, Result, Batch, Data>,
    private readonly requests: Requests<State, Command, Result, Batch, Data>,
    private readonly state$: BehaviorSubject<State>,
  ) {
    this.state = settings.initialState;
    this.snapshotAt = this.now();
  }

  run(
    action$: Observable<StateMachineAction<Batch, Data>>,
    subscriber: Subscriber<StateMachineInput<Batch, Data>>,
  ): void {
    this.requests.start((input) => subscriber.next(input));
    this.subscriber = subscriber;
    const end = (): void => {
      this.subscriber = null;
      this.endEntries();
      this.requests.end();
      this.settings.onEnd?.();
      this.state$.complete();
      this.applied$.complete();
    };
    subscriber.add(end);
    subscriber.add(
      action$.subscribe({
        next: (action) => {
          if (action.type === 'logReported') this.attempt(() => this.onLogReported(action));
          else if (this.postponed !== null) this.postpone(this.postponed, action);
          else this.attempt(() => this.onAction(action));
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => {
          end();
          subscriber.complete();
        },
      }),
    );
  }

  takeSnapshot(): LogIndex {
    if (this.subscriber !== null) this.attempt(() => this.snapshot());
    return this.applied.index;
  }

  /** Runs a step when the state has each command that has a result. */
  whenApplied(step: () => void): void {
    if (this.afterEntries === null) step();
    else this.afterEntries.push(step);
  }

  private endEntries(): void {
    const steps = this.afterEntries ?? [];
    this.afterEntries = null;
    for (const step of steps) step();
  }

  /** Runs a step. If it throws, the node ends with that error. */
  private attempt(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.subscriber?.error(error);
    }
  }

  private onAction(action: Action<Batch, Data>): void {
    const { proposals, trial } = this.requests;
    switch (action.type) {
      case 'apply':
        trial?.onApplying();
        for (const { config } of action.entries.configs) this.requests.onConfig(config);
        this.whenLoaded(this.settings.loadEntries(action.entries), (each) => this.onApply(each));
        break;
      case 'restore':
        trial?.onApplying();
        this.requests.onConfig(action.snapshot.config);
        this.onRestore(action.snapshot);
        break;
      case 'accepted':
        proposals.onAccepted(action.proposal, action.firstPosition);
        // A `restore` overtakes postponed actions.
        if (action.firstPosition.index <= this.restoredIndex)
          proposals.onRestored(this.restoredIndex);
        trial?.onAccepted(action.proposal, action.firstPosition);
        trial?.resume();
        break;
      case 'rejected':
        if (trial?.onRejected(action.proposal, action.reason)) proposals.withdraw(action.proposal);
        else proposals.onRejected(action.proposal, action.reason, action.leaderId);
        trial?.resume();
        break;
      case 'transferred':
        proposals.onTransferred(action.proposal, action.leaderId);
        break;
      case 'readReady':
        ensure(
          action.index <= this.applied.index,
          () => `a read at ${action.index} is not applied yet`,
        );
        this.requests.onReadReady(action.reads, this.state);
        break;
      case 'readRefused':
        this.requests.onReadRefused(action.reads, action.reason, action.leaderId);
        break;
      case 'roleChanged':
        proposals.onRoleChanged(action);
        // The state at the end of the log takes memory.
        if (action.role !== 'leader') trial?.reset();
        trial?.resume();
        this.requests.release();
        break;
    }
    if (action.type !== 'accepted') this.requests.turns.onProgress();
  }

  /** Without the first report of `raft`, no command can be tried. */
  private onLogReported({ start, ...log }: LogReport<Batch>): void {
    if (this.link) this.link.log = log;
    if (this.link || !start || this.applied.index > 0) return;
    const { onLink, beginTrial } = this.settings;
    const link = (this.link = { log });
    this.subscriber?.next({ type: 'termApplied', term: 0 });
    this.requests.maxEntries = start.uncommittedEntries;
    if (beginTrial) this.requests.beginTrials(link, beginTrial);
    const input = onLink?.(link, () => this.state, start);
    if (input) this.subscriber?.next(input);
  }

  private onApply(entries: LogEntries<Batch>): void {
    ensure(
      samePosition(entries.prevPosition, this.applied),
      () => `entries after ${format(entries.prevPosition)} do not follow ${format(this.applied)}`,
    );
    this.entriesSinceSnapshot += entries.length;
    this.lastIndex = this.applied.index + entries.length;
    if (this.settings.isHidden?.()) this.shown ??= this.applied;
    this.afterEntries = [];
    this.applyEntries(positionedEntries(entries), false);
  }

  private applyEntries(rest: Iterator<PositionedEntry<Batch>>, hasChanged: boolean): void {
    const { check } = this.settings;
    let changed = hasChanged;
    for (let next = rest.next(); next.done !== true; next = rest.next()) {
      if (!this.isWithinEntry && this.settings.isBatchFull?.()) {
        this.publish(changed);
        if (this.subscriber === null) return;
        this.afterEntries = [];
        changed = false;
      }
      const { position, entry } = next.value;
      if (entry.type === 'command') {
        this.applyBatch(entry.command, position);
        changed = true;
      } else {
        this.skipEntry(position);
      }
      this.isWithinEntry = position.index < this.keptUntil;
      const verified = check?.isPending === true ? check.verify(position.index) : undefined;
      if (verified !== undefined) {
        return this.whenLoaded(verified, () => {
          this.applied = position;
          this.applyEntries(rest, changed);
        });
      }
      this.applied = position;
    }
    this.publish(changed);
    if (this.isSnapshotPostponed || this.snapshotIsDue()) this.snapshot();
    this.onSettled();
  }

  private publish(hasChanged: boolean): void {
    this.settings.check?.onApplied(this.applied.index);
    this.hasHiddenChange ||= hasChanged;
    if (this.settings.isHidden?.() !== true) {
      const isNew = this.hasHiddenChange;
      this.hasHiddenChange = false;
      this.shown = null;
      if (isNew) this.state$.next(this.state);
      if (this.link && this.shownTerm !== this.applied.term) {
        this.subscriber?.next({ type: 'termApplied', term: (this.shownTerm = this.applied.term) });
      }
      this.applied$.next(this.applied.index);
    }
    this.endEntries();
  }

  private onSettled(): void {
    this.requests.trial?.onApplied(this.applied.index);
  }

  private applyBatch(batch: Batch, position: LogPosition): void {
    // Unpack first: if that throws after the requests were removed, their promises never settle.
    const kept = this.keptAt(position);
    const tried = kept?.unpacked as MeasuredBatch<Command> | undefined;
    const measured =
      tried && !this.settings.showsCommands?.() ? tried : this.settings.unpackMeasured?.(batch);
    const commands = measured?.commands ?? [...this.settings.unpack(batch)];
    const proposal = this.requests.proposals.take(position);
    const { pending, unlogged = [], onApplied } = proposal?.type === 'batch' ? proposal : foreign;
    let offset = 0;
    try {
      this.isWithinEntry = true;
      for (const command of commands) {
        this.applyCommand(command, position, offset, pending[offset], kept?.outcomes?.[offset]);
        offset += 1;
      }
    } catch (error) {
      const ended = new OutcomeUnknown('the node ended before it applied the command');
      fail([{ type: 'batch', pending: pending.slice(offset), unlogged }], ended);
      throw error;
    }
    onApplied?.();
    for (const [request, verdict] of unlogged) request.settle(verdict);
    for (const request of pending.slice(offset)) {
      request.reject(new CommandFailed('unpack returned fewer commands than pack was given'));
    }
    this.commandsSinceSnapshot += commands.length;
    const batchBytes = measured?.bytes ?? byteLength(batch);
    for (const each of batchBytes === 0 ? commands : []) {
      this.bytesSinceSnapshot += this.settings.sizeOf(each);
    }
    this.bytesSinceSnapshot += batchBytes;
  }

  /** The commands of a proposal that is committed only in part run again. */
  private keptAt(position: LogPosition): BatchProposal<Result> | undefined {
    const proposal = this.requests.proposals.at(position);
    const { keptUntil = Infinity } = proposal ?? foreign;
    if (keptUntil > (this.settings.check?.isPending ? position.index : this.lastIndex)) return;
    this.keptUntil = keptUntil;
    return proposal;
  }

  private applyCommand(
    command: Command,
    { term, index }: LogPosition,
    offset: number,
    request: PendingRequest<Result> | undefined,
    kept: unknown,
  ): void {
    try {
      const outcome = this.settings.reducer(this.state, command, { term, index, offset }, kept);
      requireOutcome(outcome, this.state);
      this.state = outcome.state;
      request?.resolve(outcome.result);
    } catch (error) {
      // Other nodes can apply the command, so this one must not go on without it.
      if (endsNode(error)) throw error;
      request?.reject(error instanceof Interrupted ? error : new CommandFailed(error));
    }
  }

  /** Entries without commands: the first of a term, or a configuration. */
  private skipEntry(position: LogPosition): void {
    const proposal = this.requests.proposals.take(position);
    if (proposal?.type !== 'config') return;
    for (const request of proposal.pending) request.resolve(position);
  }

  private onRestore({ position, data }: Snapshot<Data>): void {
    ensure(
      position.index >= this.applied.index,
      () => `a snapshot at ${position.index} is behind ${this.applied.index}`,
    );
    this.lastSnapshotBytes = this.settings.sizeOfSnapshot(data);
    this.whenLoaded(this.settings.load(data), (state) => this.onLoaded(position, state, data));
  }

  /** Postpones all actions until the value is loaded and used. */
  private whenLoaded<T>(loaded: T | Promise<T>, use: (value: T) => void): void {
    if (!isPromise(loaded)) return use(loaded);
    this.isLoading = true;
    this.postponed ??= [];
    loaded.then(
      (value) => {
        this.isLoading = false;
        if (this.subscriber === null) return;
        this.attempt(() => {
          use(value);
          this.resume();
        });
      },
      (error: unknown) => this.subscriber?.error(error),
    );
  }

  /** A snapshot replaces the entries and the snapshots before it, which may be deleted already. */
  private postpone(postponed: Action<Batch, Data>[], action: Action<Batch, Data>): void {
    if (action.type !== 'restore') return void postponed.push(action);
    const isOther = ({ type }: Action<Batch, Data>): boolean =>
      !['apply', 'restore'].includes(type);
    this.postponed = [action, ...postponed.slice(this.nextPostponed).filter(isOther)];
    this.nextPostponed = 0;
  }

  /** Handles the postponed actions, with turns of the event loop between them. */
  private resume(): void {
    const begin = performance.now();
    while (this.postponed !== null && !this.isLoading && this.subscriber !== null) {
      const action = this.postponed[this.nextPostponed];
      if (action === undefined) {
        this.postponed = null;
        this.nextPostponed = 0;
      } else if (performance.now() - begin > maxStepMs) {
        this.eventLoop.schedule(() => this.attempt(() => this.resume()), 1);
        return;
      } else {
        // Frees the entries now: the list may not become empty for a long time.
        Reflect.deleteProperty(this.postponed, this.nextPostponed++);
        this.onAction(action);
      }
    }
  }

  private onLoaded(position: LogPosition, state: State, data: Data): void {
    const { entries, bytes } = this.settings.backlogOf(data);
    this.state = state;
    this.applied = position;
    this.restoredIndex = position.index;
    this.entriesSinceSnapshot = this.commandsSinceSnapshot = entries;
    this.bytesSinceSnapshot = bytes;
    this.requests.proposals.onRestored(position.index);
    this.shown = null;
    this.hasHiddenChange = false;
    this.state$.next(state);
    this.settings.check?.onRestored(position.index);
    this.applied$.next(position.index);
    if (this.isSnapshotPostponed) this.snapshot();
    this.onSettled();
  }

  private snapshotIsDue(): boolean {
    const { entries, commands, bytes, ms } = this.settings.snapshotEvery;
    const { maxLog } = this.settings;
    if (this.entriesSinceSnapshot >= Math.max(entries, maxLog.entries)) return true;
    if (this.bytesSinceSnapshot >= Math.max(bytes, maxLog.bytes)) return true;
    const logBytes = this.bytesSinceSnapshot + this.commandsSinceSnapshot * commandBytes;
    const quarter = this.lastSnapshotBytes / 4;
    if (logBytes < quarter) return false;
    if (this.bytesSinceSnapshot >= bytes + quarter) return true;
    if (this.entriesSinceSnapshot >= entries || this.commandsSinceSnapshot >= commands) return true;
    return ms < Infinity && this.commandsSinceSnapshot > 0 && this.now() - this.snapshotAt >= ms;
  }

  private now(): number {
    return (this.settings.scheduler ?? asyncScheduler).now();
  }

  /** Takes one snapshot at a time. Entries applied meanwhile count towards the next one. */
  private snapshot(): void {
    const { check } = this.settings;
    this.isSnapshotPostponed = check?.isPending === true || this.isWithinEntry;
    if (this.isSaving || this.isSnapshotPostponed) return;
    this.entriesSinceSnapshot = this.commandsSinceSnapshot = this.bytesSinceSnapshot = 0;
    this.snapshotAt = this.now();
    const { index } = this.applied;
    const onSaved = (data: Data | undefined): void => {
      this.isSaving = false;
      if (data === undefined) return;
      this.hasWarned = false;
      this.lastSnapshotBytes = this.settings.sizeOfSnapshot(data);
      this.subscriber?.next({ type: 'snapshotTaken', index, data });
    };
    const onFailed = (error: unknown, isUnsavable = isRefusal(error)): void => {
      // All nodes reach this state, and reach it again at each start.
      if (!isUnsavable) return this.subscriber?.error(error);
      if (!this.hasWarned) warnOfUnsavedState(error);
      this.hasWarned = true;
      onSaved(undefined);
    };
    this.isSaving = true;
    check?.onSnapshot(index);
    let saved: ReturnType<typeof this.settings.save>;
    try {
      saved = this.settings.save(this.state);
    } catch (error) {
      return onFailed(error, isOfEncoder(error));
    }
    if (!isPromise(saved)) return onSaved(saved);
    saved.then(onSaved, onFailed);
  }
}

/** As `JSON.stringify` and `structuredClone` throw. A rejection may come from `fetch`. */
function isOfEncoder(error: unknown): boolean {
  const { name } = Object(error) as Partial<Error>;
  return name === 'TypeError' || name === 'RangeError' || name === 'DataCloneError';
}

function format({ term, index }: LogPosition): string {
  return `(index ${index}, term ${term})`;
}
