/** A second cluster, of the key-value server: only its nodes stop when they are removed. */
import { NEVER } from 'rxjs';
import { runNode } from '../../../adapters/data/key-value/server/node.js';
import type { NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { askNode } from '../../../adapters/node/server/ask-node.js';
import type { Cluster } from './cluster.js';
import { Member } from './cluster.js';
import { folderPath } from './files.js';
import { Process } from './system.js';

const nodes = { x: 'x:1', y: 'y:1', z: 'z:1' };

function start(cluster: Cluster, member: Member): void {
  const { id, address: listen } = member;
  member.process = new Process(id, id, member.folder);
  const options = { id, nodes, listen, cluster: 'store', folder: folderPath, insecure: true };
  cluster.system.after(member.process, 0, () => {
    runNode(options, NEVER, ({ type }) => type !== 'network' && cluster.note(`${id} ${type}`)).then(
      () => cluster.end(member, 'kill'),
      (error: unknown) => cluster.hold(false, `${id} ends with ${String(error)}`),
    );
  });
}

/** A node is added just after its removal. It must stay, or else not become a voter. */
export async function addAgain(cluster: Cluster): Promise<void> {
  const { random } = cluster;
  const members = Object.keys(nodes).map((id) => new Member(id, nodes));
  const member = members[1] as Member;
  const ask = async (request: NodeRequest): Promise<string> => {
    const answer = await cluster.run(() => askNode(nodes.x, request, 5000));
    return answer instanceof Error ? answer.message : answer.type;
  };
  await cluster.pause();
  for (const each of members) start(cluster, each);
  await cluster.wait(3000);
  for (const id of ['z', 'y']) await ask({ type: 'remove', id });
  if (random.chance(0.5)) {
    cluster.end(member, 'kill');
    start(cluster, member);
  }
  await cluster.wait(random.next() * 1500);
  const isAdded = (await ask({ type: 'add', id: 'y', address: nodes.y })) === 'membersChanged';
  await cluster.wait(3000);
  cluster.hold(!isAdded || member.process.isAlive, 'a node becomes a voter, and then stops');
  cluster.hold((await ask({ type: 'readIndex' })) === 'readIndex', 'an add stops the cluster');
  for (const each of members) cluster.end(each, 'kill');
}
