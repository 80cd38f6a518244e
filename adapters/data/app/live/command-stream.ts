/**
 * Brings the commands of one client to the leader, in order.
 *
 * One batch is under way at a time, and it begins with the oldest command that has no outcome. So a
 * batch that arrives late, or through another node, has only stored outcomes before its next run. A
 * command that is given up with an unknown outcome leaves a cancellation in its place.
 *
 * A command that is past its deadline is not sent again. If it is under way, its answer is awaited,
 * so that its outcome is known: a busy leader soon returns the batch.
 *
 * Only this node knows the deadline and the signal of a command. So the leader returns a batch that
 * has waited behind others (`leaderQueueMs`), and this node sends those calls again that are still
 * wanted. The leader keeps no state for a stream.
 */
import type { SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';
import type { Answer } from '../wire/answer.js';
import { failure } from '../wire/answer.js';
import { AppError, codes } from '../wire/errors.js';
import type { CommandFrame, Lane, Lanes } from '../wire/frames.js';
import { cancelCall } from '../wire/frames.js';
import type { Batch, Call, CallOutcome } from '../leader/commands/calls.js';
import { encodedNull, maxCalls } from '../leader/commands/calls.js';
import { commandTimes } from '../wire/time-limits.js';
import type { Caller } from '../model/users.js';
import type { BatchSlots } from './batch-slots.js';

export interface StreamHost {
  readonly scheduler: SchedulerLike;
  readonly timeoutMs: number;
  /** How long a command may wait in all queues, unless its frame says so. May be Infinity. */
  readonly queueMs: number;
  readonly lanes: Lanes;
  readonly slots: BatchSlots;
  readonly hasLeader: boolean;
  /** Null while the node loads its data. It begins no election meanwhile. */
  readonly loadedAt: number | null;
  readonly hasEnded: boolean;
  /** One attempt. */
  send(batch: Batch, onEnd: (result: readonly CallOutcome[] | AppError) => void): void;
}

export interface StreamedCommand {
  readonly frame: CommandFrame;
  readonly input: Uint8Array;
  readonly onOutcome: (outcome: CallOutcome) => void;
  /** Called when it leaves the stream, which may be after its outcome. */
  readonly release: () => void;
}

interface Entry {
  readonly command: StreamedCommand;
  /** Counts the commands of the stream. */
  readonly position: number;
  readonly since: number;
  deadline: number;
  aborting: Subscription | undefined;
  /** Its caller has an outcome. */
  isAnswered: boolean;
  /** Of this node, for a frame without a request id. */
  lane: Lane | null;
  /** The attempts that may have been applied. */
  lost: number;
  isCancelled: boolean;
}

const maxBatchBytes = 256 << 10;

/** A lost attempt may have been slow code, so the timeout begins anew, this often. */
const maxRenewals = 3;

export const overloaded = new AppError(
  codes.unavailable,
  'the server is overloaded: the command has waited behind others until its timeoutMs. ' +
    'Try again later, or send fewer commands at once',
);

const overloadAnswer = failure(overloaded);

export const aborted = new AppError(codes.unavailable, 'the signal was aborted');

export const afterRefusal = new AppError(codes.unavailable, 'an earlier command must come first');

export class CommandStream {
  private entries: Entry[] = [];
  private sent: { readonly entries: readonly Entry[]; readonly at: number } | null = null;
  private timer = Subscription.EMPTY;
  private batchSize = maxCalls;
  /** Why the commands wait. */
  private cause: Answer = overloadAnswer;
  private hasAborted = false;
  /** Of all commands so far. Most streams end before it, and so cost a sweep nothing. */
  private firstDeadline = Infinity;
  /** The wait for a leader counts from here. */
  private failingSince = -Infinity;
  private isFailing = false;
  private pushed = 0;
  /** The callbacks of `afterCommands`, each with the position that it waits for. */
  private readonly waiting = new Map<() => void, number>();

  /** `onIdle`: it has no commands left, and is not used again. */
  constructor(
    private readonly host: StreamHost,
    private readonly caller: Caller,
    private readonly onIdle: () => void,
  ) {}

  push(command: StreamedCommand): void {
    const since = this.host.scheduler.now();
    const position = (this.pushed += 1);
    const { withinMs = this.host.queueMs, local } = command.frame;
    const entry: Entry = {
      command,
      position,
      since,
      deadline: since + withinMs,
      aborting: local?.aborted$?.subscribe(() => this.onAborted(entry)),
      isAnswered: false,
      lane: null,
      lost: 0,
      isCancelled: false,
    };
    this.firstDeadline = Math.min(this.firstDeadline, entry.deadline);
    if (this.entries.push(entry) === 1) this.sendAfter(0);
  }

  /** Ends the commands that are late or aborted, and not under way. */
  sweep(now: number): void {
    if (now > this.firstDeadline || this.hasAborted) this.endOverdue(now);
  }

  /** Calls back when the commands up to now have outcomes. Returns a function that cancels. */
  afterCommands(onEnded: () => void): () => void {
    this.waiting.set(onEnded, this.pushed);
    this.notifyWaiting();
    return () => void this.waiting.delete(onEnded);
  }

  onLeaderChanged(): void {
    if (this.sent === null) return this.sendAfter(0);
    const lost = new AppError(codes.unavailable, 'the leader was lost', 'unknown');
    this.after(this.host.hasEnded ? 0 : commandTimes.lastAnswersMs, () => this.onEnd(lost));
  }

  private endOverdue(now: number): void {
    const isOver = (entry: Entry): boolean =>
      !entry.isCancelled && !this.isUnderWay(entry) && (entry.isAnswered || now > entry.deadline);
    // Deadlines grow along the stream, except for those that a lost attempt has renewed.
    const first = this.entries.find(
      (entry) => isOver(entry) || (entry.lost === 0 && !this.isUnderWay(entry)),
    );
    if (!this.hasAborted && !(first && isOver(first))) return;
    this.hasAborted &&= this.sent !== null;
    this.giveUp(this.cause, isOver);
    this.notifyWaiting();
    if (this.entries.length > 0) return;
    this.timer.unsubscribe();
    this.host.slots.release(this.send);
    this.onIdle();
  }

  private isUnderWay({ position }: Entry): boolean {
    return position <= (this.sent?.entries.at(-1)?.position ?? 0);
  }

  private onAborted(entry: Entry): void {
    const mayBeApplied = entry.lost > 0 || this.isUnderWay(entry);
    this.hasAborted = true;
    this.answer(entry, unstored(entry.command.frame, failure(aborted), mayBeApplied));
  }

  private answer(entry: Entry, outcome: CallOutcome): void {
    if (entry.isAnswered) return;
    entry.isAnswered = true;
    entry.aborting?.unsubscribe();
    entry.command.onOutcome(outcome);
  }

  private notifyWaiting(): void {
    for (const [onEnded, position] of this.waiting) {
      const oldest = this.entries.find((entry) => !entry.isCancelled);
      if (oldest && oldest.position <= position) return;
      this.waiting.delete(onEnded);
      onEnded();
    }
  }

  private after(delayMs: number, work: () => void): void {
    this.timer.unsubscribe();
    this.timer = this.host.scheduler.schedule(work, delayMs);
  }

  private sendAfter(delayMs: number): void {
    this.after(delayMs, () => this.host.slots.request(this.send));
  }

  private readonly send = (): void => {
    this.timer.unsubscribe();
    const now = this.host.scheduler.now();
    this.sweep(now);
    if (this.entries.length === 0) return;
    const { encodedUser: user, isTrusted } = this.caller;
    const entries: Entry[] = [];
    let bytes = 0;
    for (const entry of this.entries) {
      bytes += entry.command.input.length + this.caller.id.length;
      if (entries.length === this.batchSize || (entries.length > 0 && bytes > maxBatchBytes)) break;
      entries.push(entry);
    }
    const sent = (this.sent = { entries, at: now });
    const calls = entries.map((entry) => this.callOf(entry));
    const seen = entries[0]?.command.frame.seen ?? 0;
    this.host.send({ user, isTrusted, seen, calls }, (result) => {
      if (this.sent === sent) this.onEnd(result);
    });
  };

  private callOf(entry: Entry): Call {
    const { frame, input } = entry.command;
    if (frame.requestId !== undefined) {
      const { name, requestId, sequence = 0, oldest, again = false, local } = frame;
      const isRepeated = entry.lost > 0 || (oldest === undefined && !local ? null : again);
      return {
        name,
        input,
        owner: local?.owner ?? this.caller.id,
        requestId,
        sequence,
        isRepeated,
      };
    }
    const { requestId, sequence } = (entry.lane ??= this.host.lanes.take());
    const call = {
      name: frame.name,
      input,
      owner: '',
      requestId,
      sequence,
      isRepeated: entry.lost > 0,
    };
    return entry.isCancelled ? { ...call, name: cancelCall, input: encodedNull } : call;
  }

  private onEnd(result: readonly CallOutcome[] | AppError): void {
    const { entries = [], at = 0 } = this.sent ?? {};
    this.sent = null;
    this.cause = overloadAnswer;
    this.host.slots.onAnswer(result === overloaded);
    this.host.slots.release(this.send);
    this.timer.unsubscribe();
    const delayMs =
      result instanceof AppError ? this.onFailure(entries, at, result) : this.onOutcomes(result);
    this.notifyWaiting();
    if (this.entries.length === 0) this.onIdle();
    else this.sendAfter(delayMs);
  }

  /** Returns the time until the next batch. */
  private onOutcomes(outcomes: readonly CallOutcome[]): number {
    const { scheduler, timeoutMs, queueMs } = this.host;
    const now = scheduler.now();
    const open = new Map<Entry, Answer>();
    // What the leader does not run is sent in vain.
    this.batchSize = Math.min(Math.max(2 * outcomes.length, this.batchSize >> 1), maxCalls);
    this.isFailing = false;
    this.entries.splice(0, outcomes.length).forEach((entry, at) => {
      const outcome = outcomes[at] as CallOutcome;
      if (outcome.revision === 0) return void open.set(entry, outcome.answer);
      this.release(entry);
      this.answer(entry, outcome);
    });
    // A held command ends a little early, so that those behind it still have time.
    const earlyMs = Math.min(0.9 * queueMs, queueMs - 2 * commandTimes.retryMs);
    const holdMs = Math.min(timeoutMs, this.entries.length > 0 ? earlyMs : queueMs);
    this.entries.unshift(...open.keys());
    let delayMs = open.size > 0 ? commandTimes.retryMs : 0;
    for (const [entry, answer] of open) {
      const isHeldUp = answer.type === 'error' && answer.error.code === codes.unavailable;
      const isRepeatedByPage = entry.command.frame.oldest !== undefined;
      if (isHeldUp) this.cause = answer;
      if (isHeldUp && !isRepeatedByPage && now < entry.since + holdMs) continue;
      this.giveUp(answer, (each) => each === entry);
      delayMs = 0;
    }
    return delayMs;
  }

  private onFailure(sent: readonly Entry[], sentAt: number, error: AppError): number {
    const { scheduler, hasLeader, hasEnded, timeoutMs, queueMs } = this.host;
    const now = scheduler.now();
    if (error === overloaded && !hasEnded) {
      this.isFailing = false;
      return Math.max(sentAt + commandTimes.retryMs - now, 0);
    }
    if (error.code !== codes.unavailable) {
      // Find the command that is too large for the log.
      this.batchSize = 1;
      return sent.length > 1 ? 0 : this.endFirst(failure(error));
    }
    const isLost = error.outcome === 'unknown';
    if (isLost) for (const entry of sent) entry.lost += 1;
    const isRenewed = !this.isFailing || (isLost && (sent[0]?.lost ?? 0) <= maxRenewals);
    if (isRenewed && now - sentAt < commandTimes.renewableMs) {
      this.failingSince = now;
      for (const entry of isLost ? sent : []) {
        if (entry.command.frame.withinMs === undefined) entry.deadline = now + queueMs;
      }
    }
    this.isFailing = true;
    const answer = (this.cause = failure(new AppError(error.code, error.message)));
    this.giveUp(answer, (entry) => hasEnded || (!entry.isCancelled && this.timeLeft(entry) <= 0));
    const next = this.entries.find((entry) => !entry.isCancelled);
    if (hasLeader) return commandTimes.retryMs;
    return next === undefined ? Math.max(timeoutMs, commandTimes.retryMs) : this.timeLeft(next);
  }

  private endFirst(answer: Answer): number {
    const [first] = this.entries;
    this.giveUp(answer, (entry) => entry === first);
    return 0;
  }

  private timeLeft({ since }: Entry): number {
    const { scheduler, loadedAt, timeoutMs } = this.host;
    const now = scheduler.now();
    return Math.max(since, this.failingSince, loadedAt ?? now) + timeoutMs - now;
  }

  /** Ends commands with an answer that is not stored. */
  private giveUp(answer: Answer, isOver: (entry: Entry) => boolean): void {
    let isInterrupted = false;
    this.entries = this.entries.filter((entry) => {
      if (!isInterrupted && !isOver(entry)) return true;
      const { command, lane, lost, isCancelled } = entry;
      const own = isInterrupted ? failure(afterRefusal) : answer;
      this.answer(entry, unstored(command.frame, own, lost > 0));
      // `connect` may send this command again, so the later ones must not run.
      isInterrupted ||= command.frame.sequence !== undefined;
      entry.isCancelled = lane !== null && lost > 0 && !isCancelled && !this.host.hasEnded;
      if (lane !== null && entry.isCancelled) lane.sequence += 1;
      else this.release(entry);
      return entry.isCancelled;
    });
  }

  private release({ lane, command }: Entry): void {
    if (lane !== null) this.host.lanes.release(lane);
    command.release();
  }
}

/**
 * Such an answer covers only one sending. `connect` counts its sendings, but other clients that
 * choose a request id may have sent the command before. `wasLost`: this node has. For the
 * request ids of the program, `localCalls` decides.
 */
export function unstored(frame: CommandFrame, answer: Answer, wasLost = false): CallOutcome {
  if (answer.type !== 'error') {
    const error = wasLost && new AppError(codes.full, 'the store is full', 'unknown');
    return { answer: error ? failure(error) : answer, revision: 0 };
  }
  const { requestId, sequence, local } = frame;
  const isUnknown = wasLost || (requestId !== undefined && sequence === undefined && !local);
  const outcome = isUnknown ? 'unknown' : answer.error.outcome;
  return { answer: { type: 'error', error: { ...answer.error, outcome } }, revision: 0 };
}
