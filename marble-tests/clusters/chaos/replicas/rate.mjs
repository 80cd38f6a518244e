/**
 * All nodes constantly ask for more permits than the rate limit allows. Each permit is a line
 * `[window, run]` in `rates.log`.
 */
import { catchError, defer, merge, of, repeat, tap, timer } from 'rxjs';
import { rateLease } from 'rxraft/recipes';

const windowMs = 400;

/** The permits of a window, for all nodes together. */
const limit = 5;

/** The permits that a node leases at a time. */
const share = 2;

/** The number of concurrent callers on each node. */
const askers = 3;

/** The pause before each asks again. */
const grantedMs = 20;
const refusedMs = 60;

export function useRate(rates, { note, run }) {
  let granted = 0;
  /** The window of the newest lease. Earlier permits are void. */
  let window = 0;
  const dispatch = async (command) => {
    const result = await rates.dispatch(command);
    window = Math.max(window, result.window);
    return result;
  };
  const take = rateLease({ ...rates, dispatch }, { key: 'the rate', limit, windowMs, share });
  const ask = async () => {
    if (!(await take())) return false;
    granted += 1;
    note('rates', window, run);
    return true;
  };
  const asker$ = defer(() => {
    let wasGranted = false;
    return defer(ask).pipe(
      catchError(() => of(false)),
      tap((isGranted) => (wasGranted = isGranted)),
      repeat({ delay: () => timer(wasGranted ? grantedMs : refusedMs) }),
    );
  });
  return {
    granted$: merge(...Array.from({ length: askers }, () => asker$)),
    /** The number of permits so far. */
    get granted() {
      return granted;
    },
  };
}
