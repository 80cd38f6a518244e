/** Ways to put the operator into `loop`, each with its log on disk. */
import { createServer } from 'node:http';
import type { Observable } from 'rxjs';
import { filter, firstValueFrom, ReplaySubject } from 'rxjs';
import { webSocket } from 'rxjs/webSocket';
import { WebSocket } from 'ws';
import { clock, turnScheduler } from '../../adapters/clock/index.js';
import type { Codec } from '../../adapters/codec/index.js';
import { byteCodec, valueCodec } from '../../adapters/codec/index.js';
import { channelNetwork, subjectChannel } from '../../adapters/network/channel/channel-network.js';
import {
  acceptPeers,
  websocketNetwork,
} from '../../adapters/network/websocket/websocket-network.js';
import type { StateMachine } from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import type { Action, RaftConfig, Role } from '../../lib/index.js';
import { loop, raft, selectRole } from '../../lib/index.js';
import type { CountingNode, NodeOptions } from './callers.js';
import { ids } from './callers.js';
import type { Command } from './commands.js';
import { sizeOf } from './commands.js';

type Counter<Batch> = StateMachine<number, Command, number, Batch>;

/** The methods of `valueCodec` use no `this`, so they can be `pack` and `unpack`. */
interface BatchCodec {
  readonly encode: (commands: readonly Command[]) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => readonly Command[];
}

const batches: BatchCodec = valueCodec<readonly Command[]>();

const common = { cluster: 'libraries', commands: batches, snapshots: valueCodec<number>() };

/** `turnScheduler` makes one entry of the commands of a turn. */
const counting = {
  reducer: (size: number, command: Command) => ({ state: size + sizeOf(command), result: size }),
  initialState: 0,
  scheduler: turnScheduler,
};

/** As in the guide: direct connections, and `valueCodec` for the log and the network. */
export function direct(options: NodeOptions): Promise<CountingNode> {
  return connected(options, stateMachine(counting), batches);
}

/** The state machine packs each batch once, and the log and the network take its bytes. */
export function packed(options: NodeOptions): Promise<CountingNode> {
  const machine = stateMachine({ ...counting, pack: batches.encode, unpack: batches.decode });
  return connected(options, machine, byteCodec);
}

/** Followers learn of a commit with the next entry or heartbeat. hashicorp/raft also delays it. */
export function unannounced(options: NodeOptions): Promise<CountingNode> {
  return connected(options, stateMachine(counting), batches, { announceCommits: false });
}

/** As in the README and the tutorial: a `webSocket` of RxJS to the relay. */
export async function relayed({ id, folder, addresses }: NodeOptions): Promise<CountingNode> {
  const url = `ws://${addresses[ids.length]}/${common.cluster}`;
  const socket$ = webSocket<string>({ url, WebSocketCtor: WebSocket as never });
  const network = channelNetwork({ ...common, id, channels: subjectChannel(socket$) });
  const { recovered, storage } = await diskStore({ ...common, folder, node: id });
  const machine = stateMachine(counting);
  const core = raft({ ...configOf(id), ...recovered });
  const adapters = { clock: clock(), storage, network, stateMachine: machine.adapter };
  return started(id, loop(core, adapters), machine);
}

async function connected<Batch>(
  { id, folder, addresses }: NodeOptions,
  machine: Counter<Batch>,
  commands: Codec<Batch>,
  config: Pick<RaftConfig, 'announceCommits'> = {},
): Promise<CountingNode> {
  const peers = (peer: string): string | undefined => addresses[ids.indexOf(peer)];
  const server = createServer().listen(Number(peers(id)?.split(':')[1]), '127.0.0.1');
  const network = websocketNetwork({
    ...common,
    commands,
    id,
    peers,
    sockets: acceptPeers(server),
  });
  const { recovered, storage } = await diskStore({ ...common, commands, folder, node: id });
  const core = raft({ ...configOf(id), ...config, ...recovered });
  const adapters = { clock: clock(), storage, network, stateMachine: machine.adapter };
  return started(id, loop(core, adapters), machine);
}

function configOf(id: string): Pick<RaftConfig, 'id' | 'initialVoters' | 'priority'> {
  return { id, initialVoters: ids, priority: id === 'a' ? 1 : 'never' };
}

async function started<Batch>(
  id: string,
  action$: Observable<Action>,
  machine: Counter<Batch>,
): Promise<CountingNode> {
  const role$ = new ReplaySubject<Role>(1);
  // An error of the node has no handler, so it ends the process.
  action$.pipe(selectRole()).subscribe((role) => role$.next(role));
  await firstValueFrom(role$.pipe(filter((role) => id !== 'a' || role === 'leader')));
  return { dispatch: machine.dispatch, appliedSize: () => machine.state };
}
