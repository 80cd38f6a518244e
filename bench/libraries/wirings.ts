/** Ways to run a node, each with its log on disk. */
import { createServer } from 'node:http';
import type { Observable } from 'rxjs';
import { filter, firstValueFrom, ReplaySubject } from 'rxjs';
import { webSocket } from 'rxjs/webSocket';
import { WebSocket } from 'ws';
import { clock, turnScheduler } from '../../adapters/clock/index.js';
import { valueCodec } from '../../adapters/codec/index.js';
import { channelNetwork, subjectChannel } from '../../adapters/network/channel/channel-network.js';
import {
  acceptPeers,
  websocketNetwork,
} from '../../adapters/network/websocket/websocket-network.js';
import { replica } from '../../adapters/node/reducer/replica.js';
import type { StateMachine } from '../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import type { Action, RaftConfig, Role } from '../../lib/index.js';
import { loop, raft, selectRole } from '../../lib/index.js';
import type { CountingNode, NodeOptions } from './callers.js';
import { ids } from './callers.js';
import type { Command } from './commands.js';
import { sizeOf } from './commands.js';

type Counter = StateMachine<number, Command, number>;

const common = {
  cluster: 'libraries',
  commands: valueCodec<readonly Command[]>(),
  snapshots: valueCodec<number>(),
};

const counting = {
  reducer: (size: number, command: Command) => ({ state: size + sizeOf(command), result: size }),
  initialState: 0,
};

/** As in the guide: default options, direct connections, and `valueCodec`. */
export function direct(options: NodeOptions): Promise<CountingNode> {
  return connected(options, stateMachine(counting));
}

/** Each command waits for the end of its turn, also a single one. */
export function scheduled(options: NodeOptions): Promise<CountingNode> {
  return connected(options, stateMachine({ ...counting, scheduler: turnScheduler }));
}

export function onLeader(options: NodeOptions): Promise<CountingNode> {
  return replicated(options, 'a');
}

/** The callers are on `a`, which forwards their commands. */
export function onFollower(options: NodeOptions): Promise<CountingNode> {
  return replicated(options, 'b');
}

async function replicated(
  { id, folder, addresses }: NodeOptions,
  leader: string,
): Promise<CountingNode> {
  const nodes = Object.fromEntries(ids.map((each, at) => [each, addresses[at] ?? '']));
  const priority = id === leader ? 2 : 1;
  const node = replica({ ...counting, id, nodes, folder, priority, timeoutMs: 30_000 });
  await firstValueFrom(node.leader$.pipe(filter((each) => each === leader)));
  return { dispatch: (command) => node.dispatch(command), appliedSize: () => node.state };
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

async function connected(
  { id, folder, addresses }: NodeOptions,
  machine: Counter,
): Promise<CountingNode> {
  const peers = (peer: string): string | undefined => addresses[ids.indexOf(peer)];
  const server = createServer().listen(Number(peers(id)?.split(':')[1]), '127.0.0.1');
  const network = websocketNetwork({ ...common, id, peers, sockets: acceptPeers(server) });
  const { recovered, storage } = await diskStore({ ...common, folder, node: id });
  const core = raft({ ...configOf(id), ...recovered });
  const adapters = { clock: clock(), storage, network, stateMachine: machine.adapter };
  return started(id, loop(core, adapters), machine);
}

function configOf(id: string): Pick<RaftConfig, 'id' | 'initialVoters' | 'priority'> {
  return { id, initialVoters: ids, priority: id === 'a' ? 1 : 'never' };
}

async function started(
  id: string,
  action$: Observable<Action>,
  machine: Counter,
): Promise<CountingNode> {
  const role$ = new ReplaySubject<Role>(1);
  // An error of the node has no handler, so it ends the process.
  action$.pipe(selectRole()).subscribe((role) => role$.next(role));
  await firstValueFrom(role$.pipe(filter((role) => id !== 'a' || role === 'leader')));
  return { dispatch: machine.dispatch, appliedSize: () => machine.state };
}
