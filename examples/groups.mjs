/**
 * Three processes count visits in four Raft groups, on one port each. Each group has its own log,
 * leader and share of the keys. There are no transactions across groups, and the number of groups
 * is fixed: with another number, a key would belong to a group that lacks its data.
 */
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import { interval, merge, mergeMap } from 'rxjs';
import { loop, raft } from 'rxraft';
import { clock } from 'rxraft/clock';
import { valueCodec } from 'rxraft/codec';
import { acceptPeers, websocketNetwork } from 'rxraft/network/websocket';
import { NotLeader, stateMachine } from 'rxraft/state-machine';
import { saveAndLoad } from 'rxraft/storage';
import { diskStore } from 'rxraft/storage/disk';
import { place } from './nodes.mjs';

const { id, nodes, folder } = place;
const server = createServer();
const sockets = acceptPeers(server); // each group takes the connections that name its cluster
const peers = (peer) => nodes[peer];
const commands = valueCodec();

function reducer(visits, key) {
  const count = (visits.get(key) ?? 0) + 1;
  return { state: new Map(visits).set(key, count), result: count };
}

async function openGroup(cluster) {
  const store = await diskStore({ folder: `${folder}/${cluster}`, cluster, node: id, commands });
  const { recovered, snapshots, storage } = store;
  const network = websocketNetwork({ cluster, id, peers, sockets, commands, snapshots });
  const machine = stateMachine({
    reducer,
    initialState: new Map(),
    ...saveAndLoad(snapshots),
  });
  const core = raft({ id, initialVoters: Object.keys(nodes), ...recovered });
  const action$ = loop(core, { clock: clock(), storage, network, stateMachine: machine.adapter });
  return { cluster, dispatch: machine.dispatch, action$ };
}

const groups = await Promise.all([0, 1, 2, 3].map((number) => openGroup(`visits-${number}`)));
merge(...groups.map(({ action$ }) => action$)).subscribe(); // an error of a group ends the process
server.listen(Number(nodes[id].split(':')[1]), '127.0.0.1');

/** A hash gives the same group in every process, and after every restart. */
const groupOf = (key) =>
  groups[createHash('sha256').update(key).digest().readUInt32BE() % groups.length];

/** Only the leader of a group takes commands. A server would redirect to `error.leaderId`. */
async function visit(key) {
  const { cluster, dispatch } = groupOf(key);
  try {
    console.log(`${cluster} counts ${key}: ${await dispatch(key)}`); // visits-1 counts /shop: 42
  } catch (error) {
    if (!(error instanceof NotLeader)) console.log(error.message);
  }
}

interval(1000)
  .pipe(mergeMap(() => ['/', '/shop', '/cart', '/help', '/blog']))
  .subscribe(visit);
