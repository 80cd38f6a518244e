/**
 * Asks the followers for time before work that may be slow, and counts its attempts. Raft's safety
 * does not depend on timeouts (§5.6).
 *
 * A round logs the announcement, lets a majority learn of its commit, runs the work, and logs the
 * end. So a count that a leader finds is that of a lost attempt. First attempts share a round. A
 * second one has its own, so that only the work that ends its process fails.
 */
import type { Receiver } from '../../clock/virtual-time.js';
import type { Key } from '../../store/index.js';
import type { AppState } from '../data/app-state.js';
import { decodeRecord } from '../data/app-state.js';
import { keyOfText, ownKeys } from '../data/layout.js';
import { plainValues } from '../users.js';
import type { Chain, Leader } from './chain.js';
import type { Draft } from './draft.js';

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

const retryMs = 100;

/** After slow work, other work has the leader for this part of its time. */
const restShare = 1 / 4;

/** Whether the leader of this term has asked for time. */
export function isAnnounced(state: AppState, term: number): boolean {
  const hasTerm = (key: Key): boolean =>
    state.ifLoaded((keys) => decodeRecord(keys.get(key))) === term;
  return hasTerm(ownKeys.announced) || hasTerm(ownKeys.tasks);
}

export class Announcements {
  private readonly waiting = new Set<Request>();
  /** Its work may run now. */
  private current: Round | null = null;
  private isBusy = false;
  private restMs = 0;

  constructor(
    private readonly chain: Pick<Chain, 'run'>,
    private readonly leader: Leader,
  ) {}

  /** Undefined: the work is not announced. */
  lostAttempts({ id }: Work): number | undefined {
    const { current, leader } = this;
    return current && current.term === leader.term() ? current.lostAttempts.get(id) : undefined;
  }

  /** Resolves when at least the first work is announced. Then its job must be queued at once. */
  request(works: readonly Work[], receiver: Receiver<void>): void {
    this.waiting.add({ works, receiver });
    if (!this.isBusy) this.begin();
  }

  /** The other work of the round has to wait for another one. */
  onSlowRun(ms: number): void {
    if (this.current === null) return;
    this.current = null;
    this.restMs = restShare * ms;
  }

  private begin(): void {
    this.restMs = 0;
    this.isBusy = this.waiting.size > 0;
    if (!this.isBusy) return;
    this.chain.run((draft) => this.announce(draft), {
      resolve: (round) => this.confirm(round),
      reject: (error) => {
        for (const { receiver } of this.take([...this.waiting])) receiver.reject(error);
        this.begin();
      },
    });
  }

  private announce(draft: Draft): Round {
    const round: Round = { term: this.leader.term() ?? 0, requests: [], lostAttempts: new Map() };
    const { requests, lostAttempts } = round;
    draft.put(ownKeys.announced, plainValues.encode(round.term));
    for (const request of this.waiting) {
      for (const { id } of request.works) {
        const lost = lostAttempts.get(id) ?? Number(decodeRecord(draft.get(keyOfWork(id))) ?? 0);
        if (lost > 0 && requests.length > 0) return round;
        const isFirst = requests.at(-1) !== request;
        if (isFirst) requests.push(request);
        lostAttempts.set(id, lost);
        // A job may not get to its later works, so they keep both attempts of their own.
        const attempt = isFirst ? 1 : 0.5;
        draft.put(keyOfWork(id), plainValues.encode(lost + attempt));
        if (lost > 0 || draft.isLarge) return round;
      }
    }
    return round;
  }

  private confirm(round: Round): void {
    this.leader.confirm({
      resolve: () => {
        this.current = round;
        for (const { receiver } of this.take(round.requests)) receiver.resolve();
        this.end(round);
      },
      reject: (error) => {
        for (const { receiver } of this.take(round.requests)) receiver.reject(error);
        this.end(round);
      },
    });
  }

  private end(round: Round): void {
    const { leader } = this;
    const work = (draft: Draft): void => {
      this.current = null;
      draft.write(ownKeys.announced, null);
      for (const id of round.lostAttempts.keys()) draft.write(keyOfWork(id), null);
    };
    this.chain.run(work, {
      resolve: () => leader.wait(this.restMs, () => this.begin()),
      reject: () => {
        if (leader.term() === round.term) leader.wait(retryMs, () => this.end(round));
        else this.begin();
      },
    });
  }

  private take(requests: readonly Request[]): readonly Request[] {
    for (const request of requests) this.waiting.delete(request);
    return requests;
  }
}

function keyOfWork(id: string): Key {
  return ownKeys.attempts + keyOfText(id);
}
