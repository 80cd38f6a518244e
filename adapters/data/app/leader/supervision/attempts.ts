/**
 * Counts the leaders that are lost during a command or timer, so that one that ends its process
 * fails at last. Only work that is repeated or known to be slow takes this way.
 *
 * A round announces its work, stores a list of it, runs it, and deletes the list. So a list of an
 * earlier term names lost attempts. First attempts share a round. A second one has its own, so that
 * only the work that ends its process fails. Migrations count their own losses, and wait for the
 * end of such a round.
 */
import { combineLatest, finalize } from 'rxjs';
import type { Subscription } from 'rxjs';
import type { Receiver } from '../../../../clock/internal.js';
import type { Key } from '../../../store/internal.js';
import { decodeRecord } from '../../data/app-state.js';
import { keyOfText, ownKeys } from '../../data/layout.js';
import { nodeTimes, runTimes } from '../../wire/time-limits.js';
import { plainValues } from '../../model/users.js';
import type { Announcements } from './announcements.js';
import type { Draft } from '../draft.js';
import type { Commit, Leader } from '../leader.js';
import { hasEndedInOrder } from './orderly-ends.js';

/** One run of the app's code. */
export interface Work {
  /** The same on each leader. */
  readonly id: string;
  /** Such as `command hold`. */
  readonly name: string;
  /** Such as `hold`, for the statistics. A migration has none. */
  readonly procedure?: string;
  /** A leader may have been lost while it ran this. */
  readonly isRepeated: boolean;
}

interface Request {
  readonly works: readonly Work[];
  readonly receiver: Receiver<void>;
}

interface Round {
  readonly term: number;
  readonly requests: Request[];
  /** By the id of each work. */
  readonly lostAttempts: Map<string, number>;
}

/** The stored list of a round, with the counts that hold if its leader is lost. */
interface Running {
  readonly term: number;
  readonly counts: [id: string, lostAttempts: number][];
}

/** Counting a lost round must fit one transaction. */
const maxRound = { works: 300, idLength: 64 << 10 };

export class AttemptRounds {
  private readonly waiting = new Set<Request>();
  /** Its work may run now. */
  private current: Round | null = null;
  private isBusy = false;
  private pauseMs = 0;
  /** What waits for the stored round of a second attempt. Null: there is no such round. */
  private afterSecond: (() => void)[] | null = null;

  constructor(
    private readonly leader: Leader,
    private readonly commit$: Commit,
    private readonly announcements: Announcements,
  ) {}

  /** Undefined: the work is not in the current round. */
  lostAttempts({ id }: Work): number | undefined {
    const { current, leader } = this;
    return current && current.term === leader.term() ? current.lostAttempts.get(id) : undefined;
  }

  /** Resolves when at least the first work is in the round. Then its job must be queued at once. */
  request(works: readonly Work[], receiver: Receiver<void>): void {
    this.waiting.add({ works, receiver });
    if (!this.isBusy) this.begin();
  }

  /** Whether the loss of this leader would count against work that has lost one before. */
  get hasSecondAttempt(): boolean {
    return this.afterSecond !== null;
  }

  /** Calls the function when the end of that round is applied, or its leader is deposed. */
  afterSecondAttempt(resume: () => void): void {
    if (this.afterSecond === null) resume();
    else this.afterSecond.push(resume);
  }

  /** The other work of the round has to wait for another one. */
  onSlowRun(ms: number): void {
    if (this.current === null) return;
    this.current = null;
    this.pauseMs = runTimes.pauseShare * ms;
  }

  private begin(): void {
    this.release();
    this.pauseMs = 0;
    this.isBusy = this.waiting.size > 0;
    if (!this.isBusy) return;
    const round$ = this.commit$((draft) => this.store(draft));
    const announced: Subscription = combineLatest([
      round$,
      this.announcements.announce$('long'),
    ]).subscribe({
      next: ([round]) => {
        this.current = round;
        for (const { receiver } of this.take(round.requests)) receiver.resolve();
        this.end(round, announced);
      },
      error: (error: unknown) => {
        for (const { receiver } of this.take([...this.waiting])) receiver.reject(error);
        this.begin();
      },
    });
  }

  private store(draft: Draft): Round {
    const term = this.leader.term() ?? 0;
    const round: Round = { term, requests: [], lostAttempts: new Map() };
    countLostRound(draft, term);
    const running: Running = { term, counts: [...this.fill(draft, round)] };
    draft.put(ownKeys.running, plainValues.encode(running));
    if ([...round.lostAttempts.values()].some((lost) => lost > 0)) this.afterSecond ??= [];
    return round;
  }

  private *fill(draft: Draft, { requests, lostAttempts }: Round): Generator<[string, number]> {
    let idLength = 0;
    for (const request of this.waiting) {
      for (const { id } of request.works) {
        const lost = Number(decodeRecord(draft.get(keyOfWork(id))) ?? 0);
        if (lost > 0 && requests.length > 0) return;
        const isFirst = requests.at(-1) !== request;
        if (isFirst) requests.push(request);
        lostAttempts.set(id, lost);
        // A job may not get to its later works, so they keep both attempts of their own.
        const attempt = isFirst ? 1 : 0.5;
        yield [id, lost + attempt];
        idLength += id.length;
        if (lost > 0 || lostAttempts.size >= maxRound.works || idLength > maxRound.idLength) return;
      }
    }
  }

  private end(round: Round, announced: Subscription): void {
    const { leader } = this;
    this.commit$((draft) => {
      this.current = null;
      draft.write(ownKeys.running, null);
      for (const [id, lost] of round.lostAttempts) if (lost > 0) draft.write(keyOfWork(id), null);
    })
      .pipe(finalize(() => announced.unsubscribe()))
      .subscribe({
        next: () => {
          this.release();
          leader.wait(this.pauseMs, () => this.begin());
        },
        error: () => {
          if (leader.term() !== round.term) return this.begin();
          leader.wait(nodeTimes.retryMs, () => this.end(round, announced));
        },
      });
  }

  private release(): void {
    const waiting = this.afterSecond ?? [];
    this.afterSecond = null;
    for (const resume of waiting) resume();
  }

  private take(requests: readonly Request[]): readonly Request[] {
    for (const request of requests) this.waiting.delete(request);
    return requests;
  }
}

function countLostRound(draft: Draft, ownTerm: number): void {
  const last = decodeRecord(draft.get(ownKeys.running)) as Running | undefined;
  if (last === undefined || last.term === ownTerm || hasEndedInOrder(draft, last.term)) return;
  for (const [id, count] of last.counts) draft.put(keyOfWork(id), plainValues.encode(count));
}

function keyOfWork(id: string): Key {
  return ownKeys.attempts + keyOfText(id);
}
