/**
 * A program on the bare operator, written against release 0.8. It takes flags of `rxraft node`, and
 * keeps a count for each writer. A count rises only to its successor, so a retry is safe.
 */
import { createServer } from 'node:http';
import { concatMap, fromEvent, pipe, takeUntil, tap } from 'rxjs';
import { loop, raft, selectStatus, toDemoted, toJointConsensus } from 'rxraft';
import { clock, turnScheduler } from 'rxraft/clock';
import { valueCodec } from 'rxraft/codec';
import { acceptPeers, websocketNetwork } from 'rxraft/network/websocket';
import { stateMachine } from 'rxraft/state-machine';
import { diskStore } from 'rxraft/storage/disk';

const flag = (name) => process.argv.find((_, at) => process.argv[at - 1] === `--${name}`);
const id = flag('id');
const nodes = [`${id}=${flag('listen')}`, ...flag('peers').split(',')].sort();
const peers = new Map(nodes.map((peer) => peer.split('=')));
const common = { cluster: 'counter', commands: valueCodec(), snapshots: valueCodec() };

const machine = stateMachine({
  initialState: new Map(),
  reducer(counts, { writer, next }) {
    if (next < 0) throw new RangeError('a negative count');
    const count = counts.get(writer) ?? 0;
    if (next !== count + 1) return { state: counts, result: count };
    return { state: new Map(counts).set(writer, next), result: next };
  },
  snapshotEvery: { entries: 10 },
  scheduler: turnScheduler,
});

let status;
const lowest = (counts) => (counts.size === 0 ? 0 : Math.min(...counts.values()));
const routes = {
  ready: () => (status?.leaderId ? 1 : Promise.reject(new Error('no leader'))),
  raise: (writer, next) => machine.dispatch({ writer, next: Number(next) }),
  fail: () =>
    routes
      .raise('0', -1)
      .catch((error) => (error.name === 'CommandFailed' ? -1 : Promise.reject(error))),
  read: async () => lowest(await machine.read()),
  status: () => JSON.stringify({ leader: status.leaderId }),
  local: () => lowest(machine.state),
  transfer: (target) => (target === id ? machine.read() : machine.transferLeadership(target)),
  add: (learner) => machine.changeConfig({ ...status.config, nonVoters: [learner] }),
  demote: (voter) => machine.changeConfig(toDemoted(status.config, voter)),
  promote: (learner) => machine.changeConfig(toJointConsensus(status.config, [learner], [])),
};
const server = createServer(async ({ url }, response) => {
  const [, route, ...args] = url.split('/');
  try {
    response.end(String(await routes[route](...args)));
  } catch (error) {
    response.writeHead(503).end(String(error));
  }
});

const store = await diskStore({ ...common, node: id, folder: flag('data') });
const stop$ = fromEvent(process, 'SIGTERM').pipe(
  concatMap(() => machine.transferLeadership(null).catch(() => null)),
);
const initialVoters = flag('voters')?.split(',') ?? [...peers.keys()];
const core = raft({ id, initialVoters, limits: { trailingEntries: 0 }, ...store.recovered });
const sockets = acceptPeers(server);
// Without an error handler, a failure of the node ends the process.
loop(pipe(takeUntil(stop$), core), {
  clock: clock({ electionTimeoutMs: 1000 }),
  storage: store.storage,
  network: websocketNetwork({ ...common, id, sockets, peers: (peer) => peers.get(peer) }),
  stateMachine: machine.adapter,
})
  .pipe(
    tap((action) => {
      if (action.type === 'restore' && status?.leaderId) console.log('received a snapshot');
    }),
    selectStatus(),
  )
  .subscribe({
    next: (latest) => (status = latest),
    complete: () => store.close().then(() => process.exit()),
  });
server.listen(flag('listen').split(':')[1], '127.0.0.1');
