/** A node: the consensus core in a loop with four adapters, and its duties alongside. */
import { delayWhen, mergeWith, pipe, takeUntil, tap } from 'rxjs';
import { loop } from '../../lib/loop.js';
import { logAddresses, trackStatus } from './duties/bookkeeping.js';
import type { Duty } from './duties/duty.js';
import { alongside, onEach } from './duties/duty.js';
import { nameHistory } from './duties/history-naming.js';
import { awaitStoredState, lowerPriorityWhileLoading } from './duties/loading.js';
import { checkMembership } from './duties/membership-check.js';
import { promoteNonVoters } from './duties/rejoin.js';
import { expireSessions } from './duties/session-expiry.js';
import { compareStates } from './duties/state-checks.js';
import { upgradeLog } from './duties/upgrade.js';
import { switchVersions } from '../reducer/version-switch.js';
import type { NodeParts } from './node-view.js';
import { nodeView } from './node-view.js';
import type { Consensus } from './operators/core.js';
import { afterHandOver } from './operators/hand-over.js';
import { holdCommandsDuring } from './operators/holding.js';
import { loadOutgoingEntries } from './operators/unloading.js';
import { withStore } from './operators/with-store.js';
import { rescueState } from './state/rescue.js';

/** Each action reaches the duties in this order. */
const ownDuties = [
  nameHistory,
  trackStatus,
  awaitStoredState,
  lowerPriorityWhileLoading,
  logAddresses,
  checkMembership,
  promoteNonVoters,
  switchVersions,
  upgradeLog,
  compareStates,
  expireSessions,
];

/** Resolves when the node has stopped and its store is closed. Rejects with what ended it. */
export function runNode<S>(parts: NodeParts<S>, duties: readonly Duty<S>[]): Promise<void> {
  return withStore(parts, (store) => {
    const node = nodeView(parts, store);
    const { core, state, options, scheduler, patience } = node;
    const consensus: Consensus<S> = pipe(
      mergeWith(node.priority$),
      takeUntil(afterHandOver(node)),
      tap((input) => node.input$.next(input)),
      core,
    );
    const action$ = loop(consensus, {
      // A node that still loads its state must not lead: commands and reads would wait for it.
      clock: pipe(
        patience.around(node.clock),
        delayWhen(() => state.saved.ready$),
      ),
      storage: holdCommandsDuring(state.storage, node),
      network: pipe(
        loadOutgoingEntries<S>(store.reader),
        options.network,
        rescueState(state.snapshots, state.saved, scheduler),
      ),
      stateMachine: state.adapter,
    });
    const endPatience: Duty<S> = ({ input$ }) => onEach(input$, (input) => patience.onInput(input));
    return action$.pipe(alongside(node, [...ownDuties, endPatience, ...duties]));
  });
}
