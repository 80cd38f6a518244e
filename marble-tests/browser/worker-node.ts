/** A node in a worker. The page sends its id and a port to each peer, and gets its state. */
import { channelNetwork } from '../../adapters/network/channel/channel-network.js';
import { clock } from '../../adapters/clock/clock.js';
import { valueCodec } from '../../adapters/codec/values.js';
import { indexedDbStore } from '../../adapters/storage/indexed-db-store.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { turnScheduler } from '../../adapters/clock/turn-scheduler.js';
import { loop, ofType, raft } from '../../lib/index.js';
import { portsTo } from '../network/ports.js';

/** The first message of the page. Later ones are numbers to add. */
export interface Start {
  readonly id: string;
  readonly database: string;
  readonly ports: Readonly<Record<string, MessagePort>>;
}

export type Report =
  | { readonly role: string }
  | { readonly sum: number }
  | { readonly added: number }
  | { readonly failed: string };

const report = (message: Report): void => globalThis.postMessage(message);

async function start({ id, database, ports }: Start): Promise<(by: number) => Promise<number>> {
  const codecs = { commands: valueCodec<readonly number[]>(), snapshots: valueCodec<number>() };
  const store = await indexedDbStore({ database, cluster: 'workers', node: id, ...codecs });
  const counter = stateMachine({
    reducer: (sum: number, add: number) => ({ state: sum + add, result: sum + add }),
    initialState: 0,
    scheduler: turnScheduler,
  });
  const channels = portsTo(ports);
  const adapters = {
    clock: clock(),
    storage: store.storage,
    network: channelNetwork({ cluster: 'workers', id, channels, ...codecs }),
    stateMachine: counter.adapter,
  };
  const initialVoters = [id, ...Object.keys(ports)];
  loop(raft({ id, initialVoters, ...store.recovered }, turnScheduler), adapters)
    .pipe(ofType('roleChanged'))
    .subscribe(({ role }) => report({ role }));
  counter.state$.subscribe((sum) => report({ sum }));
  return counter.dispatch;
}

const fail = (error: unknown): void => report({ failed: String(error) });
let dispatch: Promise<(by: number) => Promise<number>> | null = null;
globalThis.onmessage = ({ data }: MessageEvent<Start | number>) => {
  if (typeof data === 'object') {
    dispatch = start(data);
    dispatch.catch(fail);
  } else {
    dispatch?.then((add) => add(data)).then((added) => report({ added }), fail);
  }
};
