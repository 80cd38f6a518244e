/** Starts a node with the start rules on a store and connections of the user. */
import { catchError, defer, firstValueFrom, of, switchMap, timeout, finalize } from 'rxjs';
import { uniqueNodes } from '../../../lib/cluster-config.js';
import { ConfigError } from '../../../lib/config.js';
import type { NodeId } from '../../../lib/position.js';
import { errorMessage } from '../../errors.js';
import type { Devices, NodeEndpoint, NodeOptions, OpenDevices, ReplicaStore } from '../options.js';
import type { ReplicaNode } from '../replica-node.js';
import type { Timing } from '../timing.js';
import { Guard } from './guard.js';
import type { StartExchangeOptions } from './start-exchange.js';
import { answerTimeoutMs } from './start-exchange.js';
import type { StartStore } from './start-store.js';
import { viewsOf } from './start-store.js';

type Bytes = Uint8Array;

/** Such nodes reach each other by id, but the protocol needs an address. */
const address = 'custom:1';

/** `contacts`: further nodes to ask. Throws a ConfigError. */
export function withStartRules(
  node: ReplicaNode,
  openDevices: OpenDevices,
  contacts: readonly NodeId[],
): { readonly open: OpenDevices; readonly requests: NodeEndpoint } {
  const { id, initialVoters, connect } = node.options;
  if (connect === undefined) {
    throw new ConfigError('startRules', 'it needs the option connect, or the option streams');
  }
  const known = new Set([...initialVoters, ...contacts]);
  let view: () => StartStore<Bytes>;
  const open = async (): Promise<Devices | null> => {
    const devices = await openDevices();
    if (devices === null) return null;
    const { store, network } = devices;
    const duties = [guard.watch, ...devices.duties];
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
      return admitted && { store: { ...admitted, close: () => store.close() }, network, duties };
    } finally {
      if (admitted === null) await store.close();
    }
  };
  const ask = askerOf(connect, node.timing);
  const others = (): NodeId[] => [...known].filter((each) => each !== id);
  // Requests of nodes are not forwarded, so this one must find the leader.
  const findVoters = async (asked: NodeId): Promise<void> => {
    const answer = await ask(asked, { type: 'status' }, answerTimeoutMs.ownDisk);
    if ('status' in answer) for (const each of answer.status.voters) known.add(each);
  };
  const guard = new Guard<Bytes>(node, {
    id,
    address,
    initialVoters: () => initialVoters,
    ask,
    findNodes: () => Promise.all(others().map(findVoters)),
    openStore: async () => view(),
    others: () => new Map(others().map((each) => [each, each])),
    addressOf: (each) => (known.has(each) ? address : undefined),
  });
  const requests: NodeEndpoint = {
    answer: (request, isForwarded) =>
      request.type === 'start'
        ? Promise.resolve(guard.start.exchange.answer(request))
        : node.answer(request, isForwarded),
    watch: (request, signal) => node.watch(request, signal),
  };
  return { open, requests };
}

function askerOf(
  connect: NonNullable<NodeOptions['connect']>,
  { scaled }: Timing,
): StartExchangeOptions['ask'] {
  return (id, request, timeoutMs) =>
    firstValueFrom(
      defer(() => connect(id)).pipe(
        switchMap((connection) =>
          defer(() => connection.ask(request)).pipe(finalize(() => connection.close())),
        ),
        timeout(scaled(timeoutMs)),
        catchError((error: unknown) => of(new Error(errorMessage(error)))),
      ),
    );
}
