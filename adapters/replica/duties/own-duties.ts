/** The background work of every node. */
import type { Observable } from 'rxjs';
import { onEach } from './duty.js';
import { awaitStoredState } from './loading.js';
import { checkMembership } from './membership-check.js';
import type { OwnView } from './own-view.js';
import { promoteNonVoters } from './rejoin.js';
import { expireSessions } from './session-expiry.js';
import { compareStates } from './state-checks.js';
import { upgradeLog } from './upgrade.js';

export const ownDuties: readonly ((node: OwnView) => Observable<never>)[] = [
  awaitStoredState,
  logAddresses,
  upgradeLog,
  compareStates,
  expireSessions,
];

/** The members of a cluster that an operator manages. `Steering` replaces these duties. */
export const membershipDuties: typeof ownDuties = [checkMembership, promoteNonVoters];

function logAddresses({ addresses, tracker }: OwnView): Observable<never> {
  return onEach(tracker.applied$, () => addresses.logMoves());
}
