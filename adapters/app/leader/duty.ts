/** The background work of an app, most of it on the leader. */
import { auditTime, filter, merge, take } from 'rxjs';
import { onEach } from '../../replica/duties/duty.js';
import { revisionAt } from '../../key-value/transactions/transaction.js';
import { lastDataIndex } from '../../replica/duties/loading.js';
import type { Duty } from '../../replica/duties/duty.js';
import type { Runtime } from '../runtime.js';
import { Chain } from './chain.js';
import { answerCall } from './commands.js';
import { migrateTables } from './migrations.js';
import type { CallAs } from './timers.js';
import { Timers } from './timers.js';

export function leadApp<S>(runtime: Runtime, callAs: CallAs): Duty<S> {
  return (node) => {
    const { requests } = node.state.machine;
    const chain = new Chain(
      runtime.state,
      (command, receiver) => requests.dispatch({ requestId: null, command }, receiver),
      node.scheduler,
    );
    runtime.state.storedRevision = revisionAt(lastDataIndex(node.store.recovered));
    runtime.state.onCall = (call, receiver) => answerCall(runtime, chain, call, receiver);
    const { state } = runtime;
    const mismatch$ = node.tracker.applied$.pipe(
      auditTime(1000, node.scheduler),
      filter(() => state.isAtOddsWithData),
      take(1),
    );
    return merge(
      onEach(mismatch$, () => state.warn(`${node.options.id} ${state.notice ?? ''}`)),
      migrateTables(runtime, node, chain),
      new Timers(runtime, node, chain, callAs).run(),
    );
  };
}
