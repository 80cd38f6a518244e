/** One node of the lab: the real core, with a simulated clock, disk and state machine. */
import type {
  Action,
  Input,
  LogEntries,
  LogIndex,
  LogPosition,
  Node,
  Role,
} from '../../../../lib/index.js';
import { contains, isVoter, positionedEntries } from '../../../../lib/index.js';
import { MemoryDisk } from '../../../storage/memory-store.js';
import type { Job, VirtualTime } from '../../testing/simulation/node-time.js';
import type { LogCell, NodeView, TimerStart } from '../../../node/views/internal.js';
import { cellOf, cellsOf, replacedCells } from './cells.js';
import type { Change } from './history.js';
import type { Rule } from './plan.js';
import { PlainNode, RuleBreakingNode } from './rules.js';
import type { LabStateMachine } from './state-machine.js';

export type LabInput = Input<string, string>;
export type LabAction = Action<string, string>;

/** A node of the lab waits 150 to 300 ms for a leader, the range of the paper's example (§5.2). */
const electionTimeoutMs = { minimum: 150, jitter: 150 };
const heartbeatMs = 60;
/**
 * One entry travels at a time, so that each can be seen, and be lost, on its own. A node that is
 * behind a snapshot gets the snapshot.
 */
const coreLimits = { entriesPerMessage: 1, entriesInFlight: 1, trailingEntries: 0 };

export interface NodeOptions {
  readonly id: string;
  readonly stateMachine: LabStateMachine;
  readonly initialVoters: readonly string[] | null;
  readonly broken: readonly Rule[];
  readonly time: VirtualTime;
  /** From 0 to 1. The same for the same purpose and numbers. */
  readonly random: (purpose: 'timeout' | 'disk', number: number) => number;
  /** Called with each action that does not concern clock, disk or log. */
  readonly onAction: (node: LabNode, action: LabAction) => void;
  readonly onApply: (node: LabNode, index: LogIndex, cell: LogCell, change?: Change) => void;
  /** The log has another entry at the place of a command. */
  readonly onReplaced: (node: LabNode, command: LogCell, index: LogIndex) => void;
  readonly onError: (node: LabNode, error: Error) => void;
}

export class LabNode {
  readonly id: string;
  readonly views: NodeView[] = [];
  readonly timers: TimerStart[] = [];
  core: Node<string, string> | null = null;
  diskMs = 0;
  isPaused = false;
  isSavingSnapshot = false;
  readonly stateMachine: LabStateMachine;
  private appliedIndex = 0;
  /** The entry that has removed this node. A removed follower gets only a notice of it. */
  private removalIndex = 0;
  private backlog: LabInput[] = [];
  private readonly disk = new MemoryDisk<string, string>();
  /** What the election timer does next, and when. */
  private timer: { due: 'minimumElapsed' | 'timedOut'; at: number; timeoutAt: number } | null =
    null;
  private alarm: Job | null = null;
  private diskFreeAt = 0;

  constructor(private readonly options: NodeOptions) {
    this.id = options.id;
    this.stateMachine = options.stateMachine;
  }

  get isUp(): boolean {
    return this.core !== null;
  }

  /** It has applied entries that its snapshot lacks. */
  get hasNewState(): boolean {
    return this.appliedIndex > (this.disk.recovered.snapshot?.position.index ?? 0);
  }

  start(): void {
    if (this.core !== null) return;
    this.disk.open();
    const { id, initialVoters, broken } = this.options;
    const config = {
      ...this.disk.recovered,
      id,
      limits: coreLimits,
      ...(initialVoters === null ? {} : { initialVoters }),
    };
    this.core = broken.length === 0 ? new PlainNode(config) : new RuleBreakingNode(config, broken);
    this.stateMachine.restore();
    this.appliedIndex = 0;
    this.act(true);
  }

  kill(): void {
    this.core = null;
    this.timer = null;
    this.isPaused = false;
    this.isSavingSnapshot = false;
    this.backlog = [];
    this.diskFreeAt = 0;
    this.record(false);
  }

  pause(): void {
    this.isPaused = this.isUp;
    this.record(false);
  }

  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.record(false);
    // Messages first, then the timer: some of them may be of a leader.
    for (const input of this.backlog.splice(0)) this.handle(input);
    this.onAlarm();
  }

  /** Handles an input now, or when the node resumes. Not at all if it is down. */
  handle(input: LabInput): void {
    if (this.isPaused) {
      this.backlog.push(input);
      return;
    }
    const isRemoval = input.type === 'received' && input.message.type === 'removalNotice';
    if (isRemoval) this.removalIndex = input.message.position.index;
    try {
      this.core?.handle(input);
      // A snapshot compacts the log when it is on disk.
      this.act(isRemoval || input.type === 'persisted');
    } catch (error) {
      this.options.onError(this, error as Error);
    }
  }

  /** Lets the election timer elapse now. */
  timeOut(): void {
    this.handle({ type: 'minimumElapsed' });
    this.handle({ type: 'timedOut' });
  }

  /** The state machine gives its state, and the core compacts its log (§7). */
  takeSnapshot(): void {
    const data = this.stateMachine.snapshot();
    this.handle({ type: 'snapshotTaken', index: this.appliedIndex, data });
  }

  /** The term of an entry, 0 if a snapshot has replaced it, or null beyond the log. */
  termAt(index: LogIndex): number | null {
    const log = this.core?.log;
    if (log === undefined) return null;
    return log.positionAt(index)?.term ?? (index < log.snapshotPosition.index ? 0 : null);
  }

  hasOnDisk({ term, index }: LogPosition): boolean {
    const { entries, snapshot } = this.disk.recovered;
    if (snapshot !== null && index <= snapshot.position.index) return true;
    return entries !== null && contains(entries, { term, index });
  }

  /** Carries out the actions of the core, until there are no more. */
  private act(isLogChanged: boolean): void {
    const { core } = this;
    if (core === null) return;
    for (let actions = core.take(); actions.length > 0; actions = core.take()) {
      for (const action of actions) {
        isLogChanged ||= action.type === 'persist';
        this.perform(action);
        if (this.core !== core) return;
      }
      // A node that breaks rules gives itself inputs.
      if (!core.isMoreDue && this.options.broken.length === 0) break;
    }
    this.record(isLogChanged);
  }

  private perform(action: LabAction): void {
    switch (action.type) {
      case 'setElectionTimeout':
        this.setTimer(action.role);
        return;
      case 'persist':
        this.write(action);
        return;
      case 'apply':
        this.apply(action.entries);
        return;
      case 'restore':
        this.stateMachine.restore(action.snapshot.data);
        this.appliedIndex = action.snapshot.position.index;
        break;
      default:
    }
    this.options.onAction(this, action);
  }

  /** The disk does one write after another. */
  private write(action: Extract<LabAction, { type: 'persist' }>): void {
    const { time, random } = this.options;
    const { core } = this;
    const writeMs = this.diskMs > 0 ? this.diskMs : 2 + 3 * random('disk', action.sequence);
    this.diskFreeAt = Math.max(this.diskFreeAt, time.now) + writeMs;
    if (action.snapshot !== null) this.isSavingSnapshot = true;
    time.after(this.diskFreeAt - time.now, () => {
      if (core === null || this.core !== core) return;
      this.disk.write(action);
      if (action.snapshot !== null) this.isSavingSnapshot = false;
      this.handle({ type: 'persisted', sequence: action.sequence });
    });
  }

  private apply(entries: LogEntries<string>): void {
    for (const { position, entry } of positionedEntries(entries)) {
      if (position.index <= this.appliedIndex) continue;
      this.appliedIndex = position.index;
      const change = entry.type === 'command' ? this.stateMachine.apply(entry.command) : undefined;
      this.options.onApply(this, position.index, cellOf(position.term, entry), change);
    }
  }

  private setTimer(role: Role): void {
    const { time, random } = this.options;
    const { now } = time;
    const { minimum, jitter } = electionTimeoutMs;
    const term = this.core?.currentTerm ?? 0;
    const ms = role === 'leader' ? heartbeatMs : minimum + jitter * random('timeout', term);
    const timeoutAt = now + ms;
    this.timer =
      role === 'leader'
        ? { due: 'timedOut', at: timeoutAt, timeoutAt }
        : { due: 'minimumElapsed', at: now + minimum, timeoutAt };
    if (role !== 'leader') this.timers.push({ at: now, until: timeoutAt });
    this.setAlarm();
  }

  /** A timer that is set again and again needs only one event: it waits for the rest. */
  private setAlarm(): void {
    const { timer, alarm } = this;
    if (timer === null || (alarm?.work && alarm.at <= timer.at)) return;
    if (alarm !== null) alarm.work = null;
    const { time } = this.options;
    this.alarm = time.after(timer.at - time.now, () => this.onAlarm());
  }

  private onAlarm(): void {
    const { timer } = this;
    if (timer === null || this.isPaused) return;
    // Virtual time is rounded to microseconds.
    if (timer.at - this.options.time.now > 0.001) {
      this.setAlarm();
      return;
    }
    const isMinimum = timer.due === 'minimumElapsed';
    this.timer = isMinimum ? { ...timer, due: 'timedOut', at: timer.timeoutAt } : null;
    this.handle({ type: timer.due });
    this.setAlarm();
  }

  /** Adds a view if something has changed. */
  private record(isLogChanged: boolean): void {
    const { core, isPaused } = this;
    const { values } = this.stateMachine;
    const last = this.views.at(-1);
    const state = core === null ? 'down' : isPaused ? 'paused' : 'up';
    if (core === null) {
      if (last !== undefined) this.views.push({ ...last, at: this.options.time.now, state });
      return;
    }
    const log = isLogChanged || last === undefined ? cellsOf(core.log, last) : last.log;
    const { role, currentTerm: term, durableIndex } = core;
    // A node that breaks a rule applies entries that its core has not committed.
    const commitIndex = Math.max(core.commitIndex, this.appliedIndex);
    const isSame =
      !isLogChanged &&
      last?.role === role &&
      last.term === term &&
      last.commitIndex === commitIndex &&
      last.durableIndex === durableIndex &&
      last.state === state &&
      last.values === values;
    // Heartbeats change nothing, and are most of a run.
    if (isSame) return;
    const { snapshotPosition, lastPosition } = core.log;
    const view: NodeView = {
      at: this.options.time.now,
      state,
      role,
      term,
      commitIndex,
      durableIndex,
      log,
      values,
      snapshotIndex: snapshotPosition.index,
      config: core.config,
      isVoter: isVoter(core.config, this.id) && lastPosition.index >= this.removalIndex,
    };
    this.views.push(view);
    if (last === undefined) return;
    for (const cell of replacedCells(last, view)) {
      this.options.onReplaced(this, cell, last.snapshotIndex + last.log.indexOf(cell) + 1);
    }
  }
}
