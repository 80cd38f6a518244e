/** The counter of `counter-loop.mjs` as a `customReplica` with `startRules`. */
import { createServer } from 'node:http';
import { byteCodec } from 'rxraft/codec';
import { acceptPeers, websocketNetwork } from 'rxraft/network/websocket';
import { customReplica } from 'rxraft/replica/custom';
import { diskStore } from 'rxraft/storage/disk';

const flag = (name) => process.argv.find((_, at) => process.argv[at - 1] === `--${name}`);
const id = flag('id');
const nodes = [`${id}=${flag('listen')}`, ...flag('peers').split(',')].sort();
const peers = new Map(nodes.map((peer) => peer.split('=')));
const common = { cluster: 'counter', commands: byteCodec, snapshots: byteCodec };

let status;
const lowest = (counts) => (counts.size === 0 ? 0 : Math.min(...counts.values()));
const routes = {
  ready: () => (status?.isReady ? 1 : Promise.reject(new Error('not ready'))),
  raise: (writer, next) => node.dispatch({ writer, next: Number(next) }),
  local: () => lowest(node.state),
};
const server = createServer(async ({ url }, response) => {
  const [, route, ...args] = url.split('/');
  try {
    response.end(String(await routes[route](...args)));
  } catch (error) {
    response.writeHead(503).end(String(error));
  }
});

const sockets = acceptPeers(server);
const node = customReplica({
  id,
  initialVoters: [...peers.keys()],
  startRules: true,
  store: diskStore({ ...common, node: id, folder: flag('data') }),
  network: websocketNetwork({ ...common, id, sockets, peers: (peer) => peers.get(peer) }),
  timeoutMs: 500,
  initialState: new Map(),
  reducer(counts, { writer, next }) {
    const count = counts.get(writer) ?? 0;
    if (next !== count + 1) return { state: counts, result: count };
    return { state: new Map(counts).set(writer, next), result: next };
  },
});
// Without an error handler, a failure of the node ends the process.
node.status$.subscribe((latest) => (status = latest));
server.listen(flag('listen').split(':')[1], '127.0.0.1');
