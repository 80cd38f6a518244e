/**
 * Three tabs of one browser share a number: each is a node, with its log in IndexedDB and a
 * BroadcastChannel to the others.
 */
import { fromEvent, mergeMap } from 'rxjs';
import { clock, pageHidden, withoutCandidacy } from 'rxraft/clock';
import { byteCodec } from 'rxraft/codec';
import { broadcastChannel, channelNetwork } from 'rxraft/network/channel';
import { customReplica } from 'rxraft/replica/custom';
import { StoreError } from 'rxraft/storage';
import { indexedDbStore } from 'rxraft/storage/indexed-db';
import { forwarding } from './forwarding.js';

const cluster = 'tabs';
const nodes = ['a', 'b', 'c'];
const codecs = { commands: byteCodec, snapshots: byteCodec };

const show = (id: string, text: string): void => {
  const element = document.getElementById(id);
  if (element !== null) element.textContent = text;
};

/** Opens the store of a node that no other tab has. After a reload it is the same one as before. */
async function takeNode() {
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
  const { state$, status$, dispatch } = customReplica({
    ...{ id, store, initialVoters: nodes },
    reducer: (sum: number, add: number) => ({ state: sum + add, result: sum + add }),
    initialState: 0,
    clock: withoutCandidacy(pageHidden(), clock()),
    network: channelNetwork({ cluster, id, channels: broadcastChannel(cluster), ...codecs }),
  });
  const askLeader = forwarding(id, dispatch);
  let leader: string | null = null;
  show('node', id);
  state$.subscribe((sum) => show('sum', String(sum)));
  status$.subscribe({
    next: ({ role, leaderId }) => {
      leader = leaderId;
      show('role', role);
      show('leader', leaderId ?? 'none');
    },
    error: (error: unknown) => show('message', `this node has ended: ${String(error)}`),
  });
  fromEvent(document.querySelectorAll('#add'), 'click')
    .pipe(mergeMap(() => askLeader(leader, 1).then((sum) => `it is ${sum}`, String)))
    .subscribe((message) => show('message', message));
  document.getElementById('add')?.removeAttribute('disabled');
}

start().catch((error: unknown) => show('message', String(error)));
