/** Tells the hooks that keep values beyond a subscription when to drop them. */
import { BehaviorSubject } from 'rxjs';
import { shared } from '../../shared.js';

/** Counts how often a client of this program has ended, or has reconnected as another user. */
export const userChanges$: BehaviorSubject<number> = /* @__PURE__ */ shared(
  'userChanges',
  /* @__PURE__ */ new BehaviorSubject(0),
);

export function countUserChange(): void {
  userChanges$.next(userChanges$.value + 1);
}
