/** The way of all sessions of a node to the leader. */
import type { SchedulerLike, Subscription, TeardownLogic } from 'rxjs';
import {
  BehaviorSubject,
  defer,
  distinctUntilChanged,
  first,
  merge,
  race,
  Subject,
  takeUntil,
  timeout,
  timer,
} from 'rxjs';
import { promiseOf } from '../../../clock/internal.js';
import { Overloaded } from '../../../errors.js';
import type { Failure } from '../../../node/rpc/internal.js';
import type { NodeAnswer, ReplicaNode } from '../../../node/replica/internal.js';
import { ownProgram } from '../../../node/rpc/internal.js';
import { revisionAt, toKey } from '../../store/internal.js';
import { AppError, codes } from '../wire/errors.js';
import type { CommandFrame } from '../wire/frames.js';
import { Lanes } from '../wire/frames.js';
import { patienceMsFor } from '../leader/supervision/announcements.js';
import type { Batch, CallOutcome } from '../leader/commands/calls.js';
import { decodeOutcomes, encodeBatch } from '../leader/commands/calls.js';
import type { Runtime } from '../run/runtime.js';
import { commandTimes, nodeTimes, pageTimes } from '../wire/time-limits.js';
import type { Caller } from '../model/users.js';
import { userKeyOf } from '../model/users.js';
import { BatchSlots } from './batch-slots.js';
import type { StreamHost } from './command-stream.js';
import { aborted, CommandStream, overloaded } from './command-stream.js';
import { encodeInput } from './input.js';

export class Gateway implements StreamHost {
  readonly scheduler: SchedulerLike;
  /** Emits when this node could not confirm that it is up to date. */
  readonly stalled$ = new Subject<void>();
  readonly lanes = new Lanes();
  readonly slots: BatchSlots;
  readonly timeoutMs: number;
  readonly queueMs: number;
  loadedAt: number | null = null;
  /** Those that have commands. */
  private readonly streams = new Map<unknown, CommandStream>();
  private readonly waiting = new Set<() => void>();
  /** The commands of the server that have no outcome yet. */
  private readonly ownPending$ = new BehaviorSubject(0);
  private sweeping: Subscription | null = null;
  private isClosing = false;
  private isConfirming = false;

  constructor(
    readonly node: ReplicaNode,
    private readonly runtime: Runtime,
  ) {
    this.scheduler = node.upkeep;
    this.timeoutMs = node.timeoutMs;
    // With 0, a program only declines to wait for a leader.
    this.queueMs = node.options.timeoutMs ? node.timeoutMs : Infinity;
    this.slots = new BatchSlots(this.scheduler);
    const { leader$, phase$ } = node.tracker;
    merge(leader$.pipe(distinctUntilChanged()), phase$).subscribe(() => {
      for (const stream of this.streams.values()) stream.onLeaderChanged();
      if (this.hasEnded) this.sweeping?.unsubscribe();
    });
    this.runtime.state.store.isLoaded$.subscribe((isLoaded) => {
      this.loadedAt = isLoaded ? this.scheduler.now() : null;
    });
  }

  get hasLeader(): boolean {
    return this.node.tracker.leader$.value !== null;
  }

  get hasEnded(): boolean {
    return this.node.tracker.phase === 'ended';
  }

  get revision(): number {
    return revisionAt(this.node.appliedIndex);
  }

  /** Calls back when this node has all that is committed now. Returns a function that cancels. */
  confirm(onConfirmed: () => void): () => void {
    this.waiting.add(onConfirmed);
    this.confirmAfter(0);
    return () => void this.waiting.delete(onConfirmed);
  }

  /**
   * Appends a command to the stream of its connection. On the server, a user has one stream, and
   * one for tasks. Returns an error if the node has no room now. Throws an AppError for an input
   * that it never takes.
   */
  call(
    connection: object,
    caller: Caller,
    frame: CommandFrame,
    onOutcome: (outcome: CallOutcome) => void,
  ): AppError | null {
    const { admission, options } = this.node;
    if (this.isClosing && caller.isTrusted)
      throw new AppError(codes.unavailable, 'the node has stopped');
    const input = encodeInput(frame.input, !caller.isTrusted);
    const client = caller.isTrusted ? ownProgram : `user ${userKeyOf(caller)}`;
    const tooLong = admission.validate(input);
    if (tooLong !== null) throw new AppError(codes.limit, `limit reached: ${tooLong}`);
    const shortage = admission.take(client, input.length);
    if (shortage !== null) return new AppError(codes.limit, `limit reached: ${shortage}`);
    const measure = options.onRequest?.({ type: 'dispatch', requestId: null, command: input });
    const { ownPending$ } = this;
    if (caller.isTrusted) ownPending$.next(ownPending$.value + 1);
    this.streamOf(caller.isTrusted ? streamKeyOf(caller) : connection, caller).push({
      frame,
      input,
      onOutcome: (outcome) => {
        measure?.(measured(outcome));
        onOutcome(outcome);
        if (caller.isTrusted) ownPending$.next(ownPending$.value - 1);
      },
      release: () => admission.release(client, input.length),
    });
    return null;
  }

  /**
   * Calls back when the commands that the server has sent for this user so far have ended. A page
   * waits for its own commands, because only it knows which of them it will repeat. The program
   * itself and its tasks do not wait, because unrelated work shares their streams.
   */
  afterCommands(caller: Caller, onEnded: () => void): TeardownLogic {
    const isLocalUser = caller.isTrusted && caller.id !== '';
    const stream = isLocalUser ? this.streams.get(streamKeyOf(caller)) : undefined;
    return stream ? stream.afterCommands(onEnded) : onEnded();
  }

  /** Calls back when the commands of the server have ended. Pages repeat theirs on other nodes. */
  close(onClosed: () => void): void {
    const { ownPending$, scheduler } = this;
    this.isClosing = true;
    if (ownPending$.value === 0 || !this.hasLeader) return onClosed();
    race(ownPending$.pipe(first((count) => count === 0)), timer(nodeTimes.stopMs, scheduler))
      // The last outcome arrives while the node applies an entry.
      .subscribe(() => scheduler.schedule(onClosed));
  }

  send(batch: Batch, onEnd: (result: readonly CallOutcome[] | AppError) => void): void {
    this.node.requests.dispatchOnce(encodeBatch(batch), (answer) =>
      onEnd(answer.type === 'result' ? decodeOutcomes(answer.result) : this.failed(answer, batch)),
    );
  }

  private streamOf(key: unknown, caller: Caller): CommandStream {
    const { streams } = this;
    const stream = streams.get(key) ?? new CommandStream(this, caller, () => streams.delete(key));
    streams.set(key, stream);
    this.sweepLater();
    return stream;
  }

  private sweepLater(): void {
    if (this.sweeping !== null || this.streams.size === 0 || this.hasEnded) return;
    this.sweeping = this.scheduler.schedule(() => {
      this.sweeping = null;
      const now = this.scheduler.now();
      for (const stream of this.streams.values()) stream.sweep(now);
      this.sweepLater();
    }, commandTimes.sweepMs);
  }

  private failed(answer: NodeAnswer | Failure, { isTrusted }: Batch): AppError {
    const isRefused = answer.type === 'refused';
    if (isRefused && answer.reason === 'overloaded') return overloaded;
    const code = isRefused && answer.reason === 'tooLarge' ? codes.limit : codes.unavailable;
    const { id } = this.node.options;
    // A migrating leader without batches makes the forwarding wait, as if there were none.
    const isHeldUp =
      isRefused && answer.reason === 'noLeader' && (this.node.hasLeader || this.loadedAt === null);
    const obstacles = isHeldUp ? this.runtime.state.obstacles() : [];
    const cause =
      obstacles.length > 0 ? `${id} ${obstacles.join('; ')}` : 'text' in answer && answer.text;
    // The details name nodes and their addresses.
    const text = (isTrusted && cause) || "the server can't take this command now";
    return new AppError(code, text, isRefused ? 'notApplied' : 'unknown');
  }

  /** One read confirms all that waited at its start. */
  private confirmAfter(delayMs: number): void {
    const { node, scheduler, waiting } = this;
    if (this.isConfirming || waiting.size === 0 || node.tracker.phase !== 'open') return;
    this.isConfirming = true;
    const next = (afterMs: number): void => {
      this.isConfirming = false;
      this.confirmAfter(afterMs);
    };
    scheduler.schedule(() => {
      const asked = [...waiting];
      defer(() => promiseOf<null>((receiver) => node.client.confirm(receiver), node.scheduler))
        .pipe(timeout({ first: pageTimes.stallMs, scheduler }), takeUntil(node.stop$))
        .subscribe({
          next: () => {
            for (const each of asked) if (waiting.delete(each)) each();
            next(0);
          },
          error: (error: unknown) => {
            const patienceMs = patienceMsFor(this.runtime, node.tracker.current.term);
            const isBusy = this.hasLeader && patienceMs > pageTimes.stallMs;
            // Pages that reconnect would add to the load.
            if (!isBusy && !(error instanceof Overloaded)) this.stalled$.next();
            next(nodeTimes.retryMs);
          },
        });
    }, delayMs);
  }
}

function streamKeyOf({ id, encodedUser }: Caller): string {
  return id + toKey(encodedUser);
}

const answered: NodeAnswer = { type: 'result', result: new Uint8Array() };

/** An outcome, as the metrics of requests count it. */
function measured({ answer, revision }: CallOutcome): NodeAnswer | Failure {
  if (revision > 0 || answer.type !== 'error') return answered;
  const { code, outcome, message: text } = answer.error;
  if (code !== codes.unavailable) return answered;
  const reason =
    text === overloaded.message || text === aborted.message ? 'overloaded' : 'noLeader';
  return outcome === 'unknown' ? { type: outcome, text } : { type: 'refused', reason, text };
}
