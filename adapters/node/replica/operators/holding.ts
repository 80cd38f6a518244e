import { pipe, tap } from 'rxjs';
import type { Adapters } from '../../../../lib/index.js';
import type { NodeView } from '../node-view.js';

/**
 * A leader holds new commands until its write is durable: as one entry, they need fewer messages.
 */
export function holdCommandsDuring<C, S>(
  storage: Adapters<C, S>['storage'],
  { tracker, log: { requests } }: NodeView,
): Adapters<C, S>['storage'] {
  return pipe(
    tap(() => {
      if (tracker.current.role === 'leader') requests.hold();
    }),
    storage,
    tap(() => requests.release()),
  );
}
