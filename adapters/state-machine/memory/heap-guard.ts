/**
 * Keeps the state of a bare `stateMachine` within the budget that it shares with the other states
 * of its process. The leader checks it once for each proposal, before the trial. While the state
 * may be full, commands wait for its measurement, so that a state that fits refuses nothing.
 */
import type { SchedulerLike } from 'rxjs';
import { Subscription } from 'rxjs';
import type { Term } from '../../../lib/position.js';
import { currentScheduler, isInDiagram } from '../../clock/turn-scheduler.js';
import type { RequestError } from '../../errors.js';
import type { StateMachineSettings } from '../options.js';
import type { Verdict } from '../pending.js';
import type { PackedCommands, Tip, Tried } from '../trial.js';
import { fits } from './budget.js';
import { hasRoom, isShrinking, noRoomError } from './heap-admission.js';
import { hasHeapLimit, sharedStateSize } from './heap.js';
import type { StateSize } from './state-size.js';

/** Counting each command would slow a busy node by a tenth. The count only paces measurements. */
const commandsPerSample = 16;

/** Other states of the process may keep changing, so the wait for a measurement has a limit. */
const waitMs = { step: 2, longest: 30_000 };

type Settings<Command, Batch> = Pick<
  StateMachineSettings<unknown, Command, unknown, Batch, unknown>,
  'pack' | 'unpack' | 'shrinksState'
>;

/** What the guard needs of its state machine. */
export interface Guarded {
  /** On a leader, the state at the end of its log. */
  readState(): unknown;
  term(): Term;
  /** Asks again for the batch that waits. */
  resume(): void;
}

export class HeapGuard<Command, Result, Batch> {
  /** Null unless the node runs in real time on a heap with a known limit. */
  private heap: StateSize | null = null;
  private readonly scheduler: SchedulerLike = currentScheduler();
  private timer = Subscription.EMPTY;
  /** When batches began to wait. It counts only in that term. */
  private wait: { readonly since: number; readonly term: Term } | null = null;
  /** What `isReady` has found. Null: there is room. */
  private refusal: RequestError | null = null;

  constructor(
    private readonly settings: Settings<Command, Batch>,
    private readonly machine: Guarded,
  ) {}

  /** For `StateSize`. */
  get versions(): { readonly state: unknown } {
    return { state: this.machine.readState() };
  }

  /** A measurement needs turns of the event loop, which a marble diagram does not have. */
  start(): void {
    if (isInDiagram() || !hasHeapLimit()) return;
    this.heap = sharedStateSize();
    this.heap.track(this);
  }

  stop(): void {
    this.timer.unsubscribe();
    this.heap?.untrack(this);
    this.heap = null;
  }

  /** Reports an applied command, and how many of those that are applied with it came before it. */
  onCommand(command: Command, offset: number): void {
    if (offset % commandsPerSample !== 0) return;
    this.heap?.onCommand(command, offset === 0 ? 1 : commandsPerSample);
  }

  /** Returns a tip that runs only the commands for which there is room. */
  around(tip: Tip<Command, Result, Batch>): Tip<Command, Result, Batch> {
    return {
      ...tip,
      isReady: (entries) => this.isReady(entries),
      run: (given, position, isJoined) =>
        this.refusal === null
          ? tip.run(given, position, isJoined)
          : this.runShrinking(given, this.refusal, (rest) => tip.run(rest, position, isJoined)),
    };
  }

  warn(text: string): void {
    console.warn(`rxraft: ${text}`);
  }

  private isReady(entries: readonly PackedCommands<Command, Batch>[]): boolean {
    const { heap, scheduler } = this;
    this.refusal = null;
    if (heap === null) return true;
    const budget = heap.budget();
    const isFree = hasRoom(heap, budget, 0);
    const isCertain = isFree || (!fits(budget) && heap.isMeasured);
    const term = this.machine.term();
    if (isCertain || this.wait?.term !== term) this.wait = null;
    const shrinks = (command: Command): boolean => this.shrinks(command);
    if (isFree || entries.every(({ commands }) => commands.every(shrinks))) return true;
    if (!isCertain) this.wait ??= { since: scheduler.now(), term };
    if (this.wait !== null && scheduler.now() < this.wait.since + waitMs.longest) {
      this.timer.unsubscribe();
      this.timer = scheduler.schedule(() => this.machine.resume(), waitMs.step);
      return false;
    }
    this.refusal = noRoomError(budget);
    return true;
  }

  private shrinks(command: Command): boolean {
    const { shrinksState } = this.settings;
    return !!shrinksState && isShrinking(shrinksState, command, (text) => this.warn(text));
  }

  private runShrinking(
    given: PackedCommands<Command, Batch>,
    error: RequestError,
    run: (rest: PackedCommands<Command, Batch>) => Tried<Result, Batch>,
  ): Tried<Result, Batch> {
    const verdicts = new Map<number, Verdict<Result>>(
      given.commands.map((_, at) => [at, { error }]),
    );
    const shrinking = this.shrinkingOf(given);
    if (shrinking === null) return { batch: null, verdicts };
    const tried = run(shrinking);
    for (const [each, at] of shrinking.offsets.entries()) {
      const verdict = tried.verdicts.get(each);
      if (verdict === undefined) verdicts.delete(at);
      else verdicts.set(at, verdict);
    }
    return { ...tried, verdicts };
  }

  /** Null if the batch has no command that shrinks the state, or if those can't be packed. */
  private shrinkingOf({
    batch,
    commands: { length },
  }: PackedCommands<Command, Batch>):
    (PackedCommands<Command, Batch> & { readonly offsets: readonly number[] }) | null {
    try {
      // The caller may have changed an object since it was packed.
      const all = [...this.settings.unpack(batch)].slice(0, length);
      const offsets = all.flatMap((command, at) => (this.shrinks(command) ? [at] : []));
      const commands = offsets.map((at) => all[at] as Command);
      return offsets.length === 0
        ? null
        : { offsets, commands, batch: this.settings.pack(commands) };
    } catch {
      return null;
    }
  }
}
