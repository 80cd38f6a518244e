/**
 * Runs the jobs of the leader in time slices, and logs their writes as transactions. A job runs
 * again if its transaction does not follow the applied one. `leader.ts` has a timeline.
 *
 * A job without writes, such as a refusal, is logged too. So no answer comes from writes that were
 * not committed, or from a deposed leader.
 */
import type { Observable } from 'rxjs';
import { defer, finalize, ignoreElements, noop, take } from 'rxjs';
import { answerOf, Slices, TimeSlice } from '../../store/internal.js';
import type { Receiver } from '../../../clock/internal.js';
import { promiseOf } from '../../../clock/internal.js';
import { CommandTooLarge, NotLeader, OutcomeUnknown } from '../../../errors.js';
import type { RanTooLong } from '../run/run-limit.js';
import type { Runtime } from '../run/runtime.js';
import { runTimes } from '../wire/time-limits.js';
import { updateTriggers } from './triggers/trigger-entries.js';
import { Announcements } from './supervision/announcements.js';
import type { Work } from './supervision/attempts.js';
import { AttemptRounds } from './supervision/attempts.js';
import { Branch } from './branch.js';
import { decodeList } from './commands/calls.js';
import { CodeRunner } from './supervision/code-runner.js';
import type { Draft } from './draft.js';
import { FirstBatches } from './migrations/first-batches.js';
import type { Commit, Leader } from './leader.js';
import type { Packed } from './transactions.js';
import { packTransactions } from './transactions.js';

interface Job {
  readonly work: (draft: Draft) => unknown;
  readonly receiver: Receiver<unknown>;
  wasSlow: boolean;
  /** Its writes were in several transactions, so the first ones may be applied alone. */
  wasSplit: boolean;
}

interface Done {
  readonly job: Job;
  readonly draft: Draft;
  readonly result: unknown;
}

type Failed = readonly [job: Job, error: unknown];

/** Ends a job whose first work must wait for a round. */
class NeedsRound extends Error {
  constructor(readonly works: readonly Work[]) {
    super('the work is not announced yet');
  }
}

/** Ends a job that must not run during the round of a second attempt. */
class AwaitsRound extends Error {
  constructor() {
    super('other work has a round of its own');
  }
}

export class TransactionPipeline {
  readonly announcements: Announcements;
  readonly firstBatches: FirstBatches = new FirstBatches();
  readonly commit$: Commit = <T>(work: (draft: Draft) => T) =>
    defer(() => promiseOf<T>((receiver) => this.run(work, receiver), this.leader.scheduler));
  /** Whether this node has begun work whose attempts are counted. */
  hasCountedWork = false;
  /** All jobs so far. */
  jobCount = 0;
  private pauses = 0;
  private jobs: Job[] = [];
  private branch: Branch | null = null;
  private draft: Draft | null = null;
  /** A slice is scheduled or running, or a slow one waits for its commit. */
  private isBusy = false;
  private readonly slices: Slices;
  private readonly rounds: AttemptRounds;
  private readonly runner: CodeRunner;

  constructor(
    private readonly runtime: Runtime,
    private readonly leader: Leader,
  ) {
    this.slices = new Slices(leader.scheduler);
    this.announcements = new Announcements(leader, this.commit$);
    this.rounds = new AttemptRounds(leader, this.commit$, this.announcements);
    this.runner = new CodeRunner(runtime, this.rounds, leader);
  }

  /**
   * Resolves while `store.revision` is that of the job's last transaction. Rejects as the log does,
   * or with the exception of the work.
   */
  run<T>(work: (draft: Draft) => T, receiver: Receiver<T>): void {
    this.jobCount += 1;
    this.enqueue({ work, receiver, wasSlow: false, wasSplit: false });
  }

  /**
   * For a job: the first of these works, as many as fit into a slice and a transaction. The writes
   * of each must be complete without the later ones. The job must not catch what this throws: it
   * runs again when its first work is announced.
   */
  *admit<W extends Work>(draft: Draft, works: readonly W[]): Generator<W, void> {
    const { runner, rounds } = this;
    const slice = new TimeSlice(this.leader.scheduler);
    for (const work of works) {
      if (runner.needsRound(work) && rounds.lostAttempts(work) === undefined) {
        if (work !== works[0]) return;
        throw new NeedsRound(works.filter((each) => runner.needsRound(each)));
      }
      yield work;
      draft.allowSplit();
      if (draft.isLarge || this.runtime.commitsEach || slice.isOver) return;
    }
  }

  /**
   * For a job whose code may end the process on each leader, but has no round. The job must not
   * catch what this throws: it runs again when its crash can't fail the work of a round.
   */
  yieldToSecondAttempt(): void {
    if (this.rounds.hasSecondAttempt) throw new AwaitsRound();
  }

  /** Runs code of the app within a job. Throws its exception, or an AppError `aborted`. */
  attempt<T>(work: Work, code: () => T): T {
    const draft = this.draft as Draft;
    const kept = draft.writes.length;
    try {
      return this.runner.run(work, code, draft);
    } catch (error) {
      draft.undo(kept);
      throw error;
    }
  }

  /** No job runs from the subscription until the first value of `end$`. */
  pauseUntil(end$: Observable<unknown>): Observable<never> {
    const onEnd = (): void => {
      this.pauses -= 1;
      if (!this.isBusy) this.resume();
    };
    return defer(() => {
      this.pauses += 1;
      return end$.pipe(take(1), ignoreElements(), finalize(onEnd));
    });
  }

  private enqueue(job: Job): void {
    this.jobs.push(job);
    if (!this.isBusy) this.resume();
  }

  private resume(): void {
    this.isBusy = this.jobs.length > 0 && this.pauses === 0;
    if (this.isBusy) this.slices.runLater(this.runSlice);
  }

  private readonly runSlice = (slice: TimeSlice): void => {
    const { runLimit, commitsEach } = this.runtime;
    if (this.leader.term() === null) {
      for (const job of this.jobs.splice(0)) this.lose(job, new NotLeader(null));
      return this.resume();
    }
    if (this.pauses > 0) return this.resume();
    this.updateTriggersFirst();
    if (this.branch?.isEmpty) this.branch = null;
    const done: Done[] = [];
    const failed: Failed[] = [];
    const stop = runLimit.watch('a transaction', () => this.runJobs(slice, done, failed));
    const isSlow = slice.spentMs >= runTimes.slowMs;
    const { branch } = this;
    this.jobs = this.jobs.slice(done.length + failed.length);
    if (stop !== null) this.onStopped(stop);
    const transactions = packTransactions(done, commitsEach);
    // Slow slices in a row would leave no time for heartbeats.
    const awaited = isSlow ? transactions.at(-1) : undefined;
    for (const { job } of done) job.wasSlow ||= isSlow;
    for (const each of transactions) this.propose(branch as Branch, each, each === awaited);
    for (const [job, error] of failed) this.fail(job, error);
    if (awaited === undefined) this.resume();
  };

  /** Runs before each slice, so that no write of this leader passes a new trigger by. */
  private updateTriggersFirst(): void {
    const { state } = this.runtime;
    if (!state.tryRead(() => state.triggers.isOutdated)) return;
    const receiver = { resolve: noop, reject: noop };
    this.jobs.unshift({ work: updateTriggers, receiver, wasSlow: false, wasSplit: false });
  }

  /** The watchdog may stop this anywhere, so it calls neither the log nor a receiver. */
  private runJobs(slice: TimeSlice, done: Done[], failed: Failed[]): void {
    const { state, statistics, runLimit } = this.runtime;
    const reporting = { statistics, runLimit, clock: this.leader.scheduler };
    for (const job of this.jobs) {
      try {
        const branch = (this.branch ??= state.read(() => new Branch(state, reporting)));
        const draft = (this.draft = branch.newDraft());
        done.push({ job, draft, result: state.read(() => job.work(draft)) });
        branch.keep(draft);
      } catch (error) {
        this.draft?.undo();
        failed.push([job, error]);
      }
      this.closeDraft();
      if (slice.isOver) return;
    }
  }

  /** The stopped job is the first to run again. It may have left the pending writes torn. */
  private onStopped(error: RanTooLong): void {
    this.closeDraft();
    this.branch = null;
    this.runner.onStopped(error);
    if (this.jobs[0] !== undefined) this.jobs[0].wasSlow = true;
  }

  private closeDraft(): void {
    if (this.draft !== null) this.draft.isClosed = true;
    this.draft = null;
  }

  private propose(branch: Branch, transaction: Packed<Done>, isAwaited: boolean): void {
    const { writes, completed, continued } = transaction;
    if (continued !== undefined) continued.job.wasSplit = true;
    const onEnd = (isApplied: boolean): void => {
      if (this.branch === branch && isApplied)
        branch.onApplied(completed.map(({ draft }) => draft));
      else if (this.branch === branch) this.branch = null;
      if (isAwaited) this.resume();
    };
    this.leader.log(branch.link(writes), {
      resolve: (answer) => {
        const isApplied = answerOf(decodeList(answer).slice(0, 2))?.type === 'committed';
        onEnd(isApplied);
        for (const { job, result } of completed) {
          if (isApplied) job.receiver.resolve(result);
          else if (job.wasSplit) this.lose(job, null);
          else this.enqueue(job);
        }
      },
      reject: (error) => {
        onEnd(false);
        for (const { job } of completed) this.lose(job, error);
      },
    });
  }

  private fail(job: Job, error: unknown): void {
    if (error instanceof AwaitsRound)
      return this.rounds.afterSecondAttempt(() => this.enqueue(job));
    if (!(error instanceof NeedsRound)) return job.receiver.reject(error);
    this.hasCountedWork = true;
    this.rounds.request(error.works, {
      resolve: () => this.enqueue(job),
      reject: (cause) => this.lose(job, cause),
    });
  }

  /** After an unknown outcome, the sender marks its repetition, so the next leader announces it. */
  private lose({ receiver, wasSlow, wasSplit }: Job, error: unknown): void {
    if (wasSplit) return receiver.reject(new OutcomeUnknown('a part of the batch was not logged'));
    const isDeposed = wasSlow && !(error instanceof CommandTooLarge);
    receiver.reject(isDeposed ? new OutcomeUnknown('slow code has deposed the leader') : error);
  }
}
