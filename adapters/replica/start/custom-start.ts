/** Starts a node with the start rules on a store and connections of the user. */
import { catchError, defer, firstValueFrom, of, switchMap, timeout, finalize } from 'rxjs';
import { uniqueNodes } from '../../../lib/cluster-config.js';
import { ConfigError } from '../../../lib/config.js';
import type { NodeId } from '../../../lib/position.js';
import { errorMessage } from '../../errors.js';
import { ReplicaNode } from '../replica-node.js';
import type { CustomReplica, NodeOptions, ReplicaStore } from '../options.js';
import { Guard } from './guard.js';
import type { StartExchangeOptions } from './start-exchange.js';
import { answerTimeoutMs } from './start-exchange.js';
import type { StartStore } from './start-store.js';
import { viewsOf } from './start-store.js';
import type { Duty } from '../duties/duty.js';

type Bytes = Uint8Array;
type Requests = CustomReplica<unknown, never, unknown>['requests'];

/** Such nodes reach each other by id, but the protocol needs an address. */
const address = 'custom:1';

/** `contacts`: further nodes to ask. Throws a ConfigError. */
export function guardedNode(
  options: NodeOptions,
  duties: readonly Duty<Bytes>[],
  contacts: readonly NodeId[],
): { readonly node: ReplicaNode; readonly requests: Requests } {
  const { id, initialVoters, connect } = options;
  if (connect === undefined) throw new ConfigError('startRules', 'it needs the option connect');
  const known = new Set([...initialVoters, ...contacts]);
  let view: () => StartStore<Bytes>;
  const open = async (): Promise<ReplicaStore<Bytes> | null> => {
    const store = await options.store();
    if (store === null) return null;
    let admitted: ReplicaStore<Bytes> | null = null;
    try {
      const { entries, snapshot } = store.recovered;
      const config = entries?.configs.at(-1)?.config ?? snapshot?.config;
      for (const each of config ? uniqueNodes(config) : []) known.add(each);
      if (known.size === 0) {
        throw new ConfigError('startRules', "name a member: { contacts: ['a'] }");
      }
      view = viewsOf(store);
      admitted = await guard.start.open();
      return admitted && { ...admitted, close: () => store.close() };
    } finally {
      if (admitted === null) await store.close();
    }
  };
  const node: ReplicaNode = new ReplicaNode({ ...options, store: open }, [
    (running) => guard.watch(running),
    ...duties,
  ]);
  const ask = askerOf(connect);
  const others = (): NodeId[] => [...known].filter((each) => each !== id);
  // Requests of nodes are not forwarded, so this one must find the leader.
  const findVoters = async (asked: NodeId): Promise<void> => {
    const answer = await ask(asked, { type: 'status' }, answerTimeoutMs.ownDisk);
    if ('status' in answer) for (const each of answer.status.voters) known.add(each);
  };
  const guard = new Guard<Bytes>(node, {
    ...{ id, address, initialVoters: () => initialVoters, ask },
    findNodes: () => Promise.all(others().map(findVoters)),
    openStore: async () => view(),
    others: () => new Map(others().map((each) => [each, each])),
    addressOf: (each) => (known.has(each) ? address : undefined),
  });
  const requests: Requests = {
    answer: (request, isForwarded) =>
      request.type === 'start'
        ? Promise.resolve(guard.start.exchange.answer(request))
        : node.answer(request, isForwarded),
    watch: (request, signal) => node.watch(request, signal),
  };
  return { node, requests };
}

function askerOf(connect: NonNullable<NodeOptions['connect']>): StartExchangeOptions['ask'] {
  return (id, request, timeoutMs) =>
    firstValueFrom(
      defer(() => connect(id)).pipe(
        switchMap((connection) =>
          defer(() => connection.ask(request)).pipe(finalize(() => connection.close())),
        ),
        timeout(timeoutMs),
        catchError((error: unknown) => of(new Error(errorMessage(error)))),
      ),
    );
}
