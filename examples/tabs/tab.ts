/**
 * Three tabs of one browser share a number: each is a node, with its log in IndexedDB and a
 * BroadcastChannel to the others. With `?relay=8081&node=a`, pages of different browsers do the
 * same through the relay at that port.
 */
import { fromEvent, mergeMap } from 'rxjs';
import { clock, pageHidden, withoutCandidacy } from 'rxraft/clock';
import { byteCodec } from 'rxraft/codec';
import { broadcastChannel, channelNetwork, webSocketChannel } from 'rxraft/network/channel';
import { customReplica } from 'rxraft/replica/custom';
import { StoreError } from 'rxraft/storage';
import { indexedDbStore } from 'rxraft/storage/indexed-db';

const query = new URLSearchParams(location.search);
const relay = query.get('relay');
const cluster = relay === null ? 'tabs' : 'pages';
const nodes = ['a', 'b', 'c'];
const codecs = { commands: byteCodec, snapshots: byteCodec };

const show = (id: string, text: string): void => {
  const element = document.getElementById(id);
  if (element !== null) element.textContent = text;
};

/** Opens the store of a node that no other tab has. After a reload it is the same one as before. */
async function takeNode() {
  if (relay !== null) {
    // Locks don't reach other browsers, so the address names the node.
    const id = query.get('node') ?? '';
    if (!nodes.includes(id)) throw new Error('add &node=a, b or c to the address');
    const store = await indexedDbStore({ database: `page ${id}`, cluster, node: id, ...codecs });
    return { id, store };
  }
  const before = sessionStorage.getItem('node');
  const ids = [...nodes].sort((one, other) => Number(other === before) - Number(one === before));
  for (const id of ids) {
    const waitMs = id === before ? 2000 : 0;
    try {
      const database = `tab ${id}`;
      const store = await indexedDbStore({ database, cluster, node: id, waitMs, ...codecs });
      sessionStorage.setItem('node', id);
      return { id, store };
    } catch (error) {
      if (!(error instanceof StoreError && error.reason === 'locked')) throw error;
    }
  }
  throw new Error('three tabs are open already: close one of them');
}

async function start(): Promise<void> {
  const { id, store } = await takeNode();
  const channels =
    relay === null
      ? broadcastChannel(cluster)
      : webSocketChannel(`ws://127.0.0.1:${Number(relay)}`);
  const { state$, status$, dispatch } = customReplica({
    ...{ id, store, initialVoters: nodes },
    reducer: (sum: number, add: number) => ({ state: sum + add, result: sum + add }),
    initialState: 0,
    snapshotEvery: { entries: 10 },
    clock: withoutCandidacy(pageHidden(), clock()),
    network: channelNetwork({ cluster, id, channels, ...codecs }),
  });
  show('node', id);
  state$.subscribe((sum) => show('sum', String(sum)));
  status$.subscribe({
    next: ({ role, leaderId }) => {
      show('role', role);
      show('leader', leaderId ?? 'none');
    },
    error: (error: unknown) => show('message', `this node has ended: ${String(error)}`),
  });
  fromEvent(document.querySelectorAll('#add'), 'click')
    .pipe(mergeMap(() => dispatch(1).then((sum) => `it is ${sum}`, String)))
    .subscribe((message) => show('message', message));
  document.getElementById('add')?.removeAttribute('disabled');
}

start().catch((error: unknown) => show('message', String(error)));
