/** Tells the hooks that keep values beyond a subscription when to drop them. */
import { Subject } from 'rxjs';
import { shared } from '../../../shared.js';

interface UserChanges {
  /** How often a client of this program has ended, or has reconnected as another user. */
  count: number;
  /** Does not emit for `close`, after which the program itself replaces the client. */
  readonly noticed$: Subject<void>;
}

export const userChanges: UserChanges = /* @__PURE__ */ shared('userChanges', {
  count: 0,
  noticed$: /* @__PURE__ */ new Subject<void>(),
});

export function countUserChange(isClosed = false): void {
  userChanges.count += 1;
  if (!isClosed) userChanges.noticed$.next();
}
