/** A reducer on a store and a network of the user. */
import type { Observable } from 'rxjs';
import { filter, identity, map, merge, noop, take } from 'rxjs';
import { ConfigError, ofType } from '../../../lib/index.js';
import type { CustomNodeOptions } from '../replica/custom-node.js';
import { startCustomNode } from '../replica/custom-node.js';
import { onEach } from '../replica/duties/duty.js';
import { notMemberNotice } from '../replica/duties/membership-check.js';
import type { NodeView } from '../replica/node-view.js';
import type { StartedNode } from '../replica/replica-node.js';
import type { Store } from '../../storage/index.js';
import type { ReducerMachine } from './machine.js';
import type { CustomReplicaOptions } from './options.js';
import type { withInlineSnapshot } from './state/first-snapshot.js';

type ByteStore = Store<Uint8Array, Uint8Array>;

/** Throws a ConfigError. */
export function startCustomReplica<State, Command, Result>(
  options: CustomReplicaOptions<State, Command, Result> &
    Partial<Pick<CustomNodeOptions, 'steering' | 'extensions' | 'duties'>> & {
      /** Converts the oldest format of snapshots, which no room has written. */
      readonly convert?: typeof withInlineSnapshot;
    },
  machine: ReducerMachine<State, Command, Result>,
): StartedNode {
  const { store, convert = identity } = options;
  const open = (given: ByteStore): ByteStore => readable(given, convert);
  return startCustomNode({
    ...options,
    machine,
    store: () => ('storage' in store ? open(store) : store.then(open)),
    duties: [
      (node) => onEach(faultsOf(node), (text) => machine.warn(text)),
      ...(options.duties ?? []),
    ],
  });
}

/** Closes a store with the data of a `stateMachine` or a `replica()`, and throws a ConfigError. */
function readable(store: ByteStore, convert: typeof withInlineSnapshot): ByteStore {
  const { recovered } = store;
  const data = [recovered.snapshot?.data, recovered.entries?.commands?.find(Boolean)];
  if (data.every((each) => each === undefined || ArrayBuffer.isView(each))) {
    return { ...store, recovered: convert(recovered) };
  }
  store.close().catch(noop);
  throw new ConfigError('store', 'it has the data of another kind of node: use a new store');
}

function faultsOf({ id, action$, tracker }: NodeView): Observable<string> {
  const contradiction$ = action$.pipe(
    ofType('dropped'),
    filter(({ reason }) => reason === 'contradiction'),
    take(1),
    map(
      ({ from }) =>
        `acknowledged commands may be lost: ${from} is a second leader, or lacks entries ` +
        `that ${id} has committed. A store may have been rolled back`,
    ),
  );
  const outside$ = tracker.isOutside$.pipe(
    // The clock reports a node that has never had a log.
    filter((isOutside) => isOutside && tracker.current.config.voters.length > 0),
    map(() => `${id} ${notMemberNotice}`),
  );
  return merge(contradiction$, outside$);
}
