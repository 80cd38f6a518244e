/** What the data says of timers, tasks and crons: how many there are, and whether they may run. */
import type { PendingWork, Pieces } from '../../../node/replica/internal.js';
import { keyOf, snapshotWith, withPrefix } from '../../store/internal.js';
import { plainValues } from '../model/users.js';
import type { AppState } from './app-state.js';
import { ownKeys, textOfKey, timersTable } from './layout.js';

const maxNames = 100;

export function isHeld({ store }: AppState): boolean {
  return store.keys.get(ownKeys.hold) !== null;
}

/** The snapshot of an app, with or without a hold. */
export function withHold(pieces: Pieces, holds: boolean): Pieces {
  return snapshotWith(pieces, ownKeys.hold, holds ? plainValues.encode(true) : null);
}

/**
 * Counts the records of each name by their keys, `NAME/KEY`, so it includes the failed ones and
 * reads none. The crons that the program declares begin with `$`, and are left out.
 */
export function pendingWork({ store: { keys } }: AppState): PendingWork[] {
  const prefix = `${timersTable}/`;
  const work: PendingWork[] = [];
  const rest = { ...withPrefix(prefix), start: withPrefix(`${prefix}$`).end };
  while (work.length < maxNames) {
    const record = keys.scan(rest).next().value;
    if (record === undefined) break;
    const [name = ''] = keyOf(record).slice(prefix.length).split('/', 1);
    const named = withPrefix(`${prefix}${name}/`);
    work.push({ name: textOfKey(name), count: keys.count(named) });
    rest.start = named.end;
  }
  return work.sort((a, b) => (a.name < b.name ? -1 : 1));
}
