/**
 * Asks the followers for patience during slow work of any kind. The leader stores its term under a
 * key, and followers that find it there wait longer. Safety does not depend on timing (§5.6).
 */
import type { Observable } from 'rxjs';
import { concatWith, defer, finalize, NEVER, shareReplay, switchMap } from 'rxjs';
import type { Key } from '../../../store/internal.js';
import { decodeRecord } from '../../data/app-state.js';
import { ownKeys } from '../../data/layout.js';
import type { Runtime } from '../../run/runtime.js';
import { nodeTimes, patienceTimes } from '../../wire/time-limits.js';
import { plainValues } from '../../model/users.js';
import type { Commit, Leader } from '../leader.js';

/** `long` covers `maxRunMs`. It also delays a failover that much if the leader freezes. */
export type Patience = 'short' | 'long';

/** How much longer than usual a follower waits for the leader of this term. */
export function patienceMsFor({ state, runLimit }: Runtime, term: number): number {
  const hasTerm = (key: Key): boolean =>
    state.tryRead((keys) => decodeRecord(keys.get(key))) === term;
  if (hasTerm(ownKeys.longPatience)) return runLimit.patienceMs;
  return hasTerm(ownKeys.shortPatience) ? patienceTimes.shortMs : 0;
}

export class Announcements {
  private readonly standing = new Map<Patience, Observable<unknown>>();
  private term: number | null = null;

  constructor(
    private readonly leader: Leader,
    private readonly commit$: Commit,
  ) {}

  /**
   * Emits when a majority knows the announcement, or errors as the log does. The announcement
   * stands until its last subscriber leaves.
   */
  announce$(patience: Patience): Observable<unknown> {
    return defer(() => {
      const { standing, leader } = this;
      if (this.term !== leader.term()) standing.clear();
      this.term = leader.term();
      const announced$ = standing.get(patience) ?? this.publish$(patience);
      standing.set(patience, announced$);
      return announced$;
    });
  }

  private publish$(patience: Patience): Observable<unknown> {
    const { term } = this;
    const key = ownKeys[`${patience}Patience`];
    return this.commit$((draft) => draft.put(key, plainValues.encode(term))).pipe(
      switchMap(() => this.leader.confirmed$),
      concatWith(NEVER),
      finalize(() => {
        if (this.term === term) this.standing.delete(patience);
        this.withdraw(patience, term);
      }),
      shareReplay({ bufferSize: 1, refCount: true }),
    );
  }

  private withdraw(patience: Patience, term: number | null): void {
    if (term === null || this.leader.term() !== term) return;
    this.commit$((draft) => {
      if (!this.standing.has(patience)) draft.write(ownKeys[`${patience}Patience`], null);
    }).subscribe({
      error: () => this.leader.wait(nodeTimes.retryMs, () => this.withdraw(patience, term)),
    });
  }
}
