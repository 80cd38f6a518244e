/** Counts the subscribers that share a lock as one owner. The last one releases it. */
import { BehaviorSubject, filter, take } from 'rxjs';
import { shared } from '../../shared.js';
import type { LockResult } from '../paths/recipes/locks.js';

type Word = Promise<LockResult>;

class Wishes {
  private count = 0;
  private words = 0;
  private readonly returning$ = new BehaviorSubject(0);
  private left: { readonly token: number; readonly giveBack: () => Word } | null = null;

  /** Emits when no release is pending: it would undo an acquire that overtakes it. */
  readonly returned$ = this.returning$.pipe(
    filter((count) => count === 0),
    take(1),
  );

  constructor(private readonly onIdle: () => void) {}

  enter(): void {
    this.count += 1;
  }

  leave(): void {
    this.count -= 1;
    this.settle();
  }

  ask(word: Word, onEnd: (given: LockResult) => void): Word {
    this.words += 1;
    const end = (given: LockResult): void => {
      this.words -= 1;
      onEnd(given);
      this.settle();
    };
    word.then(end, () => end(null));
    return word;
  }

  leaveBehind(token: number, giveBack: () => Word): void {
    if (this.left === null || this.left.token < token) this.left = { token, giveBack };
    this.settle();
  }

  private settle(): void {
    if (this.count > 0) return;
    if (this.left !== null) {
      const { giveBack } = this.left;
      this.left = null;
      const { returning$ } = this;
      returning$.next(returning$.value + 1);
      void this.ask(giveBack(), () => returning$.next(returning$.value - 1));
    }
    if (this.words === 0) this.onIdle();
  }
}

const wishesOfAll = /* @__PURE__ */ shared(
  'lockWishes',
  new WeakMap<object, Map<string, Wishes>>(),
);

export function wishesOf(replica: object, who: string): Wishes {
  const all = wishesOfAll.get(replica) ?? new Map<string, Wishes>();
  wishesOfAll.set(replica, all);
  const wishes = all.get(who) ?? new Wishes(() => all.delete(who));
  all.set(who, wishes);
  return wishes;
}
