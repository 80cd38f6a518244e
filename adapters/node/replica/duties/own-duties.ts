/** The background work of every node. */
import type { Observable } from 'rxjs';
import { awaitStoredState } from './loading.js';
import type { OwnView } from './own-view.js';
import { expireSessions } from './session-expiry.js';
import { compareStates } from './state-checks.js';
import { upgradeLog } from './upgrade.js';

export const ownDuties: readonly ((node: OwnView) => Observable<never>)[] = [
  awaitStoredState,
  upgradeLog,
  compareStates,
  expireSessions,
];
