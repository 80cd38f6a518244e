/**
 * Notices when a restarted node makes something else of its log than it did before, because the
 * reducer was edited.
 *
 * A running node leaves two marks in its store: a sum over the outcomes of all commands, and a
 * fingerprint of a recent state. The next run compares each at its index. Until both have passed,
 * the node shows only the state of its snapshot, takes no new snapshot, and keeps the old marks.
 *
 * Marks describe committed entries, so an old mark stays true and needs no sync. A stop marks
 * everything. After a crash, the entries behind the last saved marks are not compared.
 */
import type { Observable, SchedulerLike, Subscription } from 'rxjs';
import { asyncScheduler, firstValueFrom, ReplaySubject, timer } from 'rxjs';
import type { LogIndex } from '../../../lib/position.js';
import { currentScheduler } from '../../clock/turn-scheduler.js';
import { Fingerprint, fingerprintOf, mix } from '../../codec/fingerprint.js';
import { errorMessage, ReducerVersionError, ReplayDiffers, StateDiffers } from '../../errors.js';
import type { ApplyCheck, CommandPosition } from '../options.js';
import type { Mark, ReplayMarks, ReplayMarkStore } from '../../codec/replay-marks.js';

/** The pause after marking a state keeps that work near a hundredth of a core. */
const pause = { minimumMs: 100, workPerMs: 50 };

/**
 * Pauses may be owed up to this time, so that the first commands after a lull are marked at once.
 */
const burstMs = 2000;

const maxStarts = 8;
const origin: Mark = { index: 0, fingerprint: 0 };

export interface ReplayCheckOptions {
  /** Null: the state may change in place, so only the results are compared. */
  readonly state: (() => unknown) | null;
  /** Of a replica, which hides its state by itself. */
  readonly versions?: { readonly active: number; hold(): void; release(): void };
  /** For a bare `stateMachine`: how many parts of a result count, and what its errors advise. */
  readonly bare?: { readonly resultParts: number; readonly remedy: string };
  readonly allowsDifferences: boolean | undefined;
  readonly warn: (text: string) => void;
}

export class ReplayCheck implements ApplyCheck {
  isPending = false;
  private readonly pass$ = new ReplaySubject<void>(1);
  /** Emits when the replay has passed. Only completes if the node ends before. */
  readonly passed$: Observable<void> = this.pass$;
  private store: ReplayMarkStore | undefined;
  private scheduler: SchedulerLike = asyncScheduler;
  /** The marks of the last run that the replay has yet to reach. */
  private expected: { outcomes?: Mark | undefined; state?: Mark | undefined } = {};
  private sum = 0;
  private starts: readonly Mark[] = [];
  private outcomes = origin;
  private stateMark: Mark | null = null;
  /** The state at the index of `outcomes`. */
  private state: unknown;
  private isStateMarked = true;
  private dueAt = -Infinity;
  private waiting: Subscription | undefined;
  private marking: Promise<void> | undefined;
  private isClosed = false;
  /** The first of `onSuspicion`. */
  private suspicion: string | undefined;
  private hasWarned = false;

  constructor(private readonly options: ReplayCheckOptions) {}

  /** Call it before the first entry is applied. Without a store, nothing is compared. */
  open(store: ReplayMarkStore | undefined, scheduler: SchedulerLike): void {
    this.store = store;
    this.scheduler = scheduler;
    this.isPending = true;
    this.onRestored(0);
  }

  /** Marks the last state. Call it before the store closes. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.waiting?.unsubscribe();
    this.pass$.complete();
    if (this.marking !== undefined) await this.marking;
    if (!this.isStateMarked) await this.markState();
  }

  /** Adds a result to the sum. A command that fails adds nothing, whatever it throws. */
  onResult({ index, offset }: CommandPosition, result: unknown): void {
    const fingerprint = isCompared(result, offset)
      ? fingerprintOf(result, this.options.bare?.resultParts)
      : 0;
    this.sum = (this.sum + mix(mix(index, offset), fingerprint)) | 0;
  }

  /**
   * A command may have had another effect when it was first applied. `text` says why, and what to
   * do. Throws a ReducerVersionError if `mayBeFirst`, and no mark can show whether it had.
   */
  onSuspicion({ index }: CommandPosition, text: string, mayBeFirst: boolean): void {
    const { allowsDifferences, versions, warn } = this.options;
    const isUnmarked = mayBeFirst && index <= (this.store?.saved?.unmarked ?? 0);
    if (!isUnmarked && !this.isPending) return;
    const found = `log entry ${index} ${text}`;
    if (isUnmarked && allowsDifferences !== true) {
      throw new ReducerVersionError(
        versions?.active ?? 1,
        `${found}. No data is lost. If that command never had an effect, set ` +
          'allowReplayDifferences: true for one start',
      );
    }
    if (isUnmarked && this.suspicion === undefined) {
      warn(`${found}. The node continues, because allowReplayDifferences is set`);
    }
    this.suspicion ??= found;
  }

  /** A command that has succeeded on its leader has failed here. Throws what ends the node. */
  onOwnFailure(index: LogIndex, cause: unknown): void {
    const fault = `a command that has succeeded on its leader fails here (${errorMessage(cause)})`;
    this.onOwnFault(index, 'results', fault, cause);
  }

  /** This node would get another state than its leader. Throws what ends the node. */
  onOwnFault(index: LogIndex, part: ReplayDiffers['part'], fault: string, cause?: unknown): void {
    const { allowsDifferences, bare, warn } = this.options;
    if (allowsDifferences !== true) {
      const isReplay = index <= (this.expected.outcomes?.index ?? 0);
      const error = isReplay
        ? new ReplayDiffers(index, part, this.suspicion ?? fault, bare?.remedy)
        : new StateDiffers(index, fault);
      throw cause === undefined ? error : Object.assign(error, { cause });
    }
    if (!this.hasWarned && !this.isPending) {
      warn(
        `at log entry ${index}, ${fault}. The node continues, because allowReplayDifferences is set`,
      );
    }
    this.hasWarned ||= !this.isPending;
  }

  onSnapshot(index: LogIndex): void {
    this.starts = [...this.starts.slice(1 - maxStarts), { index, fingerprint: this.sum }];
  }

  onRestored(index: LogIndex): void {
    this.onSnapshot(index);
    this.outcomes = { index, fingerprint: this.sum };
    this.state = this.options.state?.();
    this.isStateMarked = true;
    if (!this.isPending) return;
    const saved = this.store?.saved;
    this.expected = saved ? marksAfter(this.outcomes, saved) : {};
    if (this.options.state === null) this.expected.state = undefined;
    this.options.versions?.hold();
    // Without marks ahead of the initial state, there may still be some ahead of the snapshot.
    if (index > 0 || !saved) this.releaseIfPassed();
  }

  verify(index: LogIndex): Promise<void> | undefined {
    const { outcomes } = this.expected;
    if (outcomes?.index === index) {
      if (outcomes.fingerprint !== this.sum) this.onDifference(index, 'results');
      this.expected.outcomes = undefined;
    }
    const { state } = this.expected;
    if (state?.index !== index) return undefined;
    return inSlices(this.options.state?.(), ({ value }) => {
      if (value === state.fingerprint) this.stateMark = state;
      else this.onDifference(index, 'state');
      this.expected.state = undefined;
    });
  }

  onApplied(index: LogIndex): void {
    if (this.isPending) this.releaseIfPassed();
    if (this.isPending || this.store === undefined) return;
    const state = this.options.state?.();
    // A log without effects is not marked, so a new cluster may still change its initial state.
    const hasEffects = state !== this.state || this.sum !== this.outcomes.fingerprint;
    if (hasEffects && this.options.state !== null) this.isStateMarked = false;
    this.state = state;
    this.outcomes = { index, fingerprint: this.sum };
    this.save(false);
    this.markStateSoon();
  }

  private releaseIfPassed(): void {
    if (this.expected.outcomes !== undefined || this.expected.state !== undefined) return;
    this.isPending = false;
    this.options.versions?.release();
    this.pass$.next();
  }

  private onDifference(index: LogIndex, part: ReplayDiffers['part']): void {
    const { allowsDifferences, bare, warn } = this.options;
    if (!allowsDifferences) throw new ReplayDiffers(index, part, this.suspicion, bare?.remedy);
    this.expected = {};
    warn(
      `the reducer does not repeat the ${part} that it had before the restart, up to log entry ` +
        `${index}. The node continues with the new state, because allowReplayDifferences is set`,
    );
  }

  private markStateSoon(): void {
    if (this.isStateMarked || this.isClosed || this.waiting || this.marking) return;
    const delayMs = this.dueAt - this.scheduler.now();
    const again = (): void => {
      this.waiting = this.marking = undefined;
      this.markStateSoon();
    };
    if (delayMs > 0) this.waiting = timer(Math.ceil(delayMs), this.scheduler).subscribe(again);
    else this.marking = this.markState()?.then(again);
  }

  private markState(): Promise<void> | undefined {
    const { index } = this.outcomes;
    this.isStateMarked = true;
    return inSlices(this.state, ({ value, work }) => {
      const pauseMs = Math.min(pause.minimumMs + work / pause.workPerMs, 3_600_000);
      this.dueAt = Math.max(this.dueAt, this.scheduler.now() - burstMs) + pauseMs;
      this.stateMark = { index, fingerprint: value };
      this.save(true);
    });
  }

  private save(isUrgent: boolean): void {
    const { outcomes, starts, stateMark: state } = this;
    const unmarked = this.store?.saved?.unmarked ?? 0;
    const marks = { outcomes, starts, state, ...(this.options.bare && { isBare: true }) };
    this.store?.note(outcomes.index < unmarked ? { ...marks, unmarked } : marks, isUrgent);
  }
}

/**
 * In a large batch, objects and long texts are sampled: hashing them all would slow commands by a
 * quarter. The others only count as successes. Saved marks depend on this rule.
 */
function isCompared(result: unknown, offset: number): boolean {
  if (offset < 8 || offset % 16 === 0) return true;
  return typeof result === 'string' ? result.length <= 64 : typeof result !== 'object';
}

/** The saved marks that a replay from `start` reaches. Its sum continues that of `start`. */
function marksAfter(
  start: Mark,
  { outcomes, starts, state }: ReplayMarks,
): { outcomes?: Mark; state?: Mark } {
  const before = starts.find(({ index }) => index === start.index);
  const { index } = outcomes;
  const fingerprint = (start.fingerprint + outcomes.fingerprint - (before?.fingerprint ?? 0)) | 0;
  return {
    ...(before !== undefined && index > start.index && { outcomes: { index, fingerprint } }),
    ...(state !== null && state.index > start.index && { state }),
  };
}

/** Calls `use` at once for a small state. For a large one, returns a promise of that call. */
function inSlices(state: unknown, use: (done: Fingerprint) => void): Promise<void> | undefined {
  const fingerprint = new Fingerprint(state);
  const finish = async (): Promise<void> => {
    const scheduler = currentScheduler();
    do await firstValueFrom(timer(0, scheduler));
    while (fingerprint.advance());
    use(fingerprint);
  };
  if (fingerprint.advance()) return finish();
  use(fingerprint);
  return undefined;
}
