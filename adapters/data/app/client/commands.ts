/**
 * The commands of a page, in their order. After a lost connection or a passing refusal, it sends
 * them again from the oldest. A command that is given up with an unknown outcome leaves a
 * cancellation in its place, so that it can't be applied after a later one.
 */
import { Subscription } from 'rxjs';
import type { Receiver } from '../../../clock/internal.js';
import { AppError, codes, errorOf } from '../wire/errors.js';
import type { Lane, Pong, ServerFrame } from '../wire/frames.js';
import { cancelCall, Lanes } from '../wire/frames.js';
import type { ClientSettings } from './client.js';
import type { Connection } from './connection.js';
import { lengthError, textOf } from './frame-text.js';
import type { Screen } from './screen.js';

interface Command {
  readonly id: number;
  readonly timer: Subscription;
  readonly deadline: number;
  /** Its frame, without the fields of a sending. */
  text: string;
  lane: Lane | null;
  /** Null: it is a cancellation. */
  receiver: Receiver<unknown> | null;
  /** The sendings that may have been applied. */
  unanswered: number;
  isCancelSent?: boolean;
  /** From this time on, the node returns the last sending instead of beginning it. */
  returnsAt?: number;
  /** See `Calls`. */
  readonly onShown: (() => void) | undefined;
}

const maxPending = 10_000;
/** Covers the queue of the leader, and the way of an answer. */
const maxReserveMs = 1500;
const pauseMs = { minimum: 25, maximum: 500 };

export class Commands {
  /** The revision of the last frame that had one. */
  seen = 0;
  /** The id of the last command that was added. */
  newestId = 0;
  private readonly pending = new Map<unknown, Command>();
  private unsent = new Set<Command>();
  /** On this connection, and without an answer. */
  private readonly sent = new Set<Command>();
  private readonly lanes = new Lanes();
  /** Null while the page is not live. */
  private server: Pong | null = null;
  /** It begins at 1 after a refusal, and grows with each outcome. */
  private window = Infinity;
  private isPaused = false;
  private pause = Subscription.EMPTY;
  private refusals = 0;
  /** A command has used up its time in the queues of the server. */
  private isOverloaded = false;
  /** Why the commands wait. */
  private cause = '';

  constructor(
    private readonly settings: ClientSettings,
    private readonly connection: Pick<Connection, 'send'>,
    private readonly screen: Screen,
    private readonly onEnded: () => void,
  ) {}

  /** Returns an error if it does not take the command. */
  add(
    id: number,
    name: string,
    input: unknown,
    caller: Pick<Command, 'receiver' | 'onShown'>,
  ): AppError | null {
    const { scheduler, timeoutMs, now } = this.settings;
    if (this.pending.size >= maxPending) {
      return new AppError(codes.limit, `${maxPending} commands are pending`);
    }
    const text = textOf({ id, type: 'command', name, input });
    if (text instanceof AppError) return text;
    const timer = scheduler.schedule(() => this.giveUp(command, this.timeoutError()), timeoutMs);
    const command: Command = {
      id,
      lane: null,
      timer,
      deadline: now() + timeoutMs,
      text,
      unanswered: 0,
      ...caller,
    };
    this.newestId = id;
    this.pending.set(id, command);
    this.unsent.add(command);
    this.sendMore();
    return null;
  }

  /** Whether each command up to this id has its outcome, or was given up. */
  haveEnded(lastId: number): boolean {
    for (const { id, receiver } of this.pending.values()) if (receiver) return id > lastId;
    return true;
  }

  greeting(): string[] {
    return [...this.pending.values()].flatMap(trackTexts);
  }

  onLive(server: Pong): void {
    this.server = server;
    this.seen = server.revision;
    this.cause = '';
    this.sendAgain(Infinity);
  }

  onLost(reason: string): void {
    this.server = null;
    this.cause = reason;
    this.sent.clear();
    this.pause.unsubscribe();
  }

  onAnswer(frame: Exclude<ServerFrame, Pong>): void {
    if (frame.type === 'result') this.pending.get(-Number(frame.id))?.onShown?.();
    const command = this.pending.get(frame.id);
    if (command === undefined) return;
    this.sent.delete(command);
    const error = frame.type === 'error' ? errorOf(frame.error) : null;
    if (error?.outcome !== 'unknown') command.unanswered -= 1;
    // An answer with a revision is stored, and so covers all sendings.
    if (frame.revision === 0 && error?.code === codes.unavailable) {
      this.isOverloaded ||= this.settings.now() >= (command.returnsAt ?? Infinity);
      if (!this.isPaused) this.onHeldUp(command, error);
      this.isPaused = true;
    } else if (frame.revision === 0 && command.unanswered > 0 && !command.isCancelSent) {
      this.giveUp(command, error ?? new AppError(codes.full, 'the store is full'));
      this.isPaused = true;
    } else {
      this.remove(command);
      this.onEnded();
      command.onShown?.();
      this.window += 1;
      this.refusals = 0;
      if (!this.isPaused) this.cause = '';
      if (frame.type === 'error') command.receiver?.reject(error);
      else command.receiver?.resolve(frame.value);
    }
    if (!this.isPaused) this.sendMore();
    else if (this.sent.size === 0 && this.server !== null) this.sendAgainLater();
  }

  /** `keepsUnsent`: those that no node may have applied go on. */
  failAll(error: AppError, keepsUnsent = false): void {
    this.onLost('');
    this.screen.step(() => {
      for (const command of this.pending.values()) {
        if (keepsUnsent && command.unanswered === 0) continue;
        this.giveUp(command, error);
        this.remove(command);
      }
    });
  }

  /** Gives it up a little early, so that the commands behind it still have time. */
  private onHeldUp(command: Command, { message }: AppError): void {
    this.cause = message;
    const isLate = command.deadline - this.settings.now() < 4 * this.longestPauseMs;
    if (isLate && this.pending.size > 1 && this.window === 1) {
      this.giveUp(command, this.timeoutError());
      if (!this.pending.has(command.id)) this.refusals = 0;
    }
  }

  private get longestPauseMs(): number {
    return Math.min(pauseMs.maximum, this.settings.timeoutMs / 16);
  }

  /** The node returns a command this long before its timeout, so that its outcome is known. */
  private get reserveMs(): number {
    return Math.min(maxReserveMs, this.settings.timeoutMs / 4);
  }

  /** Ends the commands whose timeout would pass while they are under way. */
  private giveUpLate(): void {
    const limit = this.settings.now() + 2 * this.reserveMs;
    this.isOverloaded = false;
    this.screen.step(() => {
      for (const command of this.pending.values()) {
        if (command.deadline > limit) return;
        if (command.unanswered === 0) this.giveUp(command, this.timeoutError());
      }
    });
  }

  private sendAgainLater(): void {
    if (this.isOverloaded) this.giveUpLate();
    const delayMs = Math.min(pauseMs.minimum * (2 ** this.refusals++ - 1), this.longestPauseMs);
    // The pong renews `seen`.
    if (delayMs > 0) this.connection.send('{"id":0,"type":"ping"}');
    this.pause = this.settings.scheduler.schedule(() => this.sendAgain(1), delayMs);
  }

  private sendAgain(window: number): void {
    this.isPaused = false;
    this.window = window;
    this.unsent = new Set(this.pending.values());
    this.sendMore();
  }

  private sendMore(): void {
    const { server, sent, unsent } = this;
    if (server === null || this.isPaused || unsent.size === 0) return;
    const room = Math.min(this.window, server.pendingCommands);
    for (const command of unsent) {
      if (sent.size >= room) return;
      // Timers stand still while the device sleeps.
      if (this.settings.now() > command.deadline) this.giveUp(command, this.timeoutError());
      if (unsent.delete(command)) this.send(command, server);
    }
  }

  private send(command: Command, server: Pong): void {
    const { requestId, sequence } = (command.lane ??= this.lanes.take());
    const [oldest = command] = this.sent;
    const again = command.unanswered > 0 ? ',"again":true' : '';
    const leftMs = Math.max(Math.ceil(command.deadline - this.settings.now()), 0);
    const withinMs = Math.ceil(Math.max(leftMs - this.reserveMs, leftMs / 2));
    const within = command.receiver ? `,"withinMs":${withinMs}` : '';
    command.returnsAt = command.receiver ? this.settings.now() + withinMs : Infinity;
    const text =
      `${command.text.slice(0, -1)},"requestId":"${requestId}","sequence":${sequence},` +
      `"oldest":${oldest.id},"seen":${this.seen}${within}${again}}`;
    const tooLong = command.receiver && lengthError(text, server.frameBytes);
    if (tooLong !== null) {
      // A subscriber may send a command, which must not pass the cancellation.
      return this.screen.step(() => {
        this.giveUp(command, tooLong);
        if (command.unanswered > 0) this.send(command, server);
      });
    }
    command.unanswered += 1;
    command.isCancelSent = command.receiver === null;
    this.sent.add(command);
    for (const each of [...trackTexts(command), text]) this.connection.send(each);
  }

  private giveUp(command: Command, { code, message }: AppError): void {
    const { id, lane, receiver, unanswered, onShown } = command;
    if (receiver === null) return;
    command.receiver = null;
    command.text = JSON.stringify({ id, type: 'command', name: cancelCall });
    if (lane !== null && unanswered > 0) lane.sequence += 1;
    else this.remove(command);
    this.onEnded();
    onShown?.();
    receiver.reject(new AppError(code, message, unanswered > 0 ? 'unknown' : 'notApplied'));
  }

  private remove(command: Command): void {
    if (!this.pending.delete(command.id)) return;
    this.unsent.delete(command);
    command.timer.unsubscribe();
    if (command.lane !== null) this.lanes.release(command.lane);
  }

  private timeoutError(): AppError {
    const text = `no answer within ${this.settings.timeoutMs} ms`;
    return new AppError(codes.unavailable, this.cause ? `${text}: ${this.cause}` : text);
  }
}

/** The negative id tells the answer to `track` from the outcome of the command. */
function trackTexts({ id, lane, onShown }: Command): string[] {
  return lane && onShown ? [JSON.stringify({ id: -id, type: 'track', ...lane })] : [];
}
