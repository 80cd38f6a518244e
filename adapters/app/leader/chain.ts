/**
 * Runs the jobs of the leader in slices, and logs the writes of a slice as one transaction, up to a
 * size. A job runs again if its transaction does not follow the applied one.
 *
 * A job without writes, such as a refusal, is logged too. So no answer comes from writes that were
 * not committed, or from a deposed leader.
 */
import type { SchedulerLike } from 'rxjs';
import type { Receiver } from '../../clock/virtual-time.js';
import { CommandTooLarge, NotLeader, OutcomeUnknown } from '../../errors.js';
import { answerOf } from '../../store/index.js';
import { loadingError } from '../data/app-state.js';
import type { Runtime } from '../runtime.js';
import { slowMs } from '../runtime.js';
import type { Work } from './announcements.js';
import { Announcements } from './announcements.js';
import { Attempts } from './attempts.js';
import { Branch } from './branch.js';
import { decodeList } from './calls.js';
import type { Draft } from './draft.js';

/** What the jobs need of their node. */
export interface Leader {
  readonly scheduler: SchedulerLike;
  /** Null: this node does not lead. */
  term(): number | null;
  /** Calls the work earlier if the node no longer leads. */
  wait(ms: number, work: () => void): void;
  log(transaction: Uint8Array, receiver: Receiver<Uint8Array>): void;
  /** Resolves when a majority has answered a heartbeat, which has the commit index. */
  confirm(receiver: Receiver<unknown>): void;
}

interface Job {
  readonly work: (draft: Draft) => unknown;
  readonly receiver: Receiver<unknown>;
  wasSlow: boolean;
}

interface Done {
  readonly job: Job;
  readonly draft: Draft;
  readonly result: unknown;
}

interface Slice {
  readonly begin: number;
  readonly done: Done[];
  readonly failed: [job: Job, error: unknown][];
}

/** Ends a job whose first work must be announced. */
class Unannounced extends Error {
  constructor(readonly works: readonly Work[]) {
    super('the work is not announced yet');
  }
}

const sliceMs = 10;

/** Jobs share a transaction up to this size. */
const maxShared = { writes: 1000, bytes: 256 << 10 };

export class Chain {
  private jobs: Job[] = [];
  private branch: Branch | null = null;
  private draft: Draft | null = null;
  /** A slice is scheduled or running, or a slow one waits for its commit. */
  private isBusy = false;
  private readonly announcements: Announcements;
  private readonly attempts: Attempts;

  constructor(
    private readonly runtime: Runtime,
    private readonly leader: Leader,
  ) {
    this.announcements = new Announcements(this, leader);
    this.attempts = new Attempts(runtime, this.announcements, leader.scheduler);
  }

  /**
   * Resolves while `store.revision` is that of the transaction. Rejects as the log does, or with
   * the exception of the work.
   */
  run<T>(work: (draft: Draft) => T, receiver: Receiver<T>): void {
    this.enqueue({ work, receiver, wasSlow: false });
  }

  /**
   * For a job: the first of these works, as many as fit into the time and a transaction. The job
   * must not catch what this throws: it runs again when its first work is announced.
   */
  *admit<W extends Work>(draft: Draft, works: readonly W[], ms = sliceMs): Generator<W, void> {
    const { attempts, announcements, leader } = this;
    const end = leader.scheduler.now() + ms;
    for (const work of works) {
      if (attempts.isSuspect(work) && announcements.lostAttempts(work) === undefined) {
        if (work !== works[0]) return;
        throw new Unannounced(works.filter((each) => attempts.isSuspect(each)));
      }
      yield work;
      if (draft.isLarge || this.runtime.commitsEach || leader.scheduler.now() >= end) return;
    }
  }

  /** Runs the code of admitted work. Throws its exception, or an AppError `aborted`. */
  attempt<T>(work: Work, code: () => T): T {
    const kept = this.draft?.writes.length;
    try {
      return this.attempts.run(work, code, this.draft);
    } catch (error) {
      this.draft?.undo(kept);
      throw error;
    }
  }

  private enqueue(job: Job): void {
    this.jobs.push(job);
    if (!this.isBusy) this.resume();
  }

  private resume(): void {
    this.isBusy = this.jobs.length > 0;
    if (this.isBusy) this.leader.scheduler.schedule(() => this.runSlice());
  }

  private runSlice(): void {
    const { leader } = this;
    if (leader.term() === null) {
      for (const job of this.jobs.splice(0)) this.lose(job, new NotLeader(null));
      return this.resume();
    }
    if (this.branch?.isEmpty) this.branch = null;
    const slice: Slice = { begin: leader.scheduler.now(), done: [], failed: [] };
    const hasEnded = this.runtime.watchdog(() => this.runJobs(slice));
    const isSlow = leader.scheduler.now() - slice.begin >= slowMs;
    const { done, failed } = slice;
    const { branch } = this;
    this.jobs = this.jobs.slice(done.length + failed.length);
    if (!hasEnded) this.onStopped();
    const groups = this.runtime.commitsEach ? done.map((each) => [each]) : grouped(done);
    // Slow slices in a row would leave no time for heartbeats.
    const awaited = isSlow ? groups.at(-1) : undefined;
    for (const { job } of done) job.wasSlow ||= isSlow;
    for (const group of groups) this.propose(branch as Branch, group, group === awaited);
    for (const [job, error] of failed) this.fail(job, error);
    if (awaited === undefined) this.resume();
  }

  /** The watchdog may stop this anywhere, so it calls neither the log nor a receiver. */
  private runJobs({ begin, done, failed }: Slice): void {
    const { state } = this.runtime;
    for (const job of this.jobs) {
      try {
        state.requireLoaded();
        const branch = (this.branch ??= new Branch(state));
        const draft = (this.draft = branch.newDraft());
        const result = job.work(draft);
        state.requireLoaded();
        done.push({ job, draft, result });
        branch.keep(draft);
      } catch (error) {
        this.draft?.undo();
        failed.push([job, state.store.loaded === null ? loadingError() : error]);
      }
      this.closeDraft();
      if (this.leader.scheduler.now() - begin > sliceMs) return;
    }
  }

  /** The stopped job is the first to run again. It may have left the pending writes torn. */
  private onStopped(): void {
    this.closeDraft();
    this.branch = null;
    this.attempts.onStopped();
    if (this.jobs[0] !== undefined) this.jobs[0].wasSlow = true;
  }

  private closeDraft(): void {
    if (this.draft !== null) this.draft.isClosed = true;
    this.draft = null;
  }

  private propose(branch: Branch, group: readonly Done[], isAwaited: boolean): void {
    const drafts = group.map(({ draft }) => draft);
    const onEnd = (isApplied: boolean): void => {
      if (this.branch === branch && isApplied) branch.onApplied(drafts);
      else if (this.branch === branch) this.branch = null;
      if (isAwaited) this.resume();
    };
    this.leader.log(branch.link(drafts), {
      resolve: (answer) => {
        const isApplied = answerOf(decodeList(answer).slice(0, 2))?.type === 'committed';
        onEnd(isApplied);
        for (const { job, result } of group) {
          if (isApplied) job.receiver.resolve(result);
          else this.enqueue(job);
        }
      },
      reject: (error) => {
        onEnd(false);
        for (const { job } of group) this.lose(job, error);
      },
    });
  }

  private fail(job: Job, error: unknown): void {
    if (error instanceof Unannounced) {
      return this.announcements.request(error.works, {
        resolve: () => this.enqueue(job),
        reject: (cause) => this.lose(job, cause),
      });
    }
    job.receiver.reject(error);
  }

  /** After an unknown outcome, the sender marks its repetition, so the next leader announces it. */
  private lose({ receiver, wasSlow }: Job, error: unknown): void {
    const isDeposed = wasSlow && !(error instanceof CommandTooLarge);
    receiver.reject(isDeposed ? new OutcomeUnknown('slow code has deposed the leader') : error);
  }
}

/** One group for each transaction. */
function grouped(all: readonly Done[]): Done[][] {
  const groups: Done[][] = [];
  let [writes, bytes] = [Infinity, Infinity];
  for (const done of all) {
    const { draft } = done;
    writes += draft.writes.length;
    bytes += draft.loggedBytes;
    if (writes > maxShared.writes || bytes > maxShared.bytes) {
      groups.push([]);
      [writes, bytes] = [draft.writes.length, draft.loggedBytes];
    }
    groups.at(-1)?.push(done);
  }
  return groups;
}
