/** Adds and removes nodes during all other faults. */
import type { NodeRequest } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import type { Answer } from '../../node/rpc/answers.js';
import type { Fault, FaultContext } from './fault.js';
import type { ChaosCluster } from './chaos-cluster.js';
import type { Member } from './member.js';

/** Longer than the timeout of the leader for a change. */
const answerMs = 15_000;
const mostTries = 12;

/** Sends the request to one node after the other until it is done. It can be repeated safely. */
async function requestUntilDone(context: FaultContext, request: NodeRequest): Promise<boolean> {
  for (let tries = 0; tries < mostTries && !context.isStopped(); tries += 1) {
    const address = context.random.pick(context.cluster.addresses) ?? '';
    const answer = await requestOnce(address, request);
    context.cluster.log(
      `  ${JSON.stringify(request)}: ${'text' in answer ? answer.text : answer.type}`,
    );
    if (answer.type === 'membersChanged') return true;
    await context.pause(200, 1500);
  }
  return false;
}

async function requestOnce(address: string, request: NodeRequest): Promise<Answer> {
  try {
    const connection = await connect(address, nodeProtocol(), { connectTimeoutMs: 1000 });
    const late = setTimeout(() => connection.close('it did not answer in time'), answerMs);
    try {
      return await connection.ask(request);
    } finally {
      clearTimeout(late);
      connection.close();
    }
  } catch (error) {
    return { type: 'unknown', text: String(error) };
  }
}

/** Nodes that have been started, and not yet been added. */
const pendingMembers = new WeakMap<ChaosCluster, Member>();

async function addMember(context: FaultContext): Promise<boolean> {
  const { cluster } = context;
  const member = pendingMembers.get(cluster) ?? (await cluster.createMember());
  pendingMembers.set(cluster, member);
  const { address, id } = member;
  await member.start();
  if (!(await requestUntilDone(context, { type: 'add', id, address }))) return false;
  pendingMembers.delete(cluster);
  return true;
}

/** Adds a node, then removes another one, in half of all cases the leader. */
const replace: Fault = {
  name: 'replace a node',
  run: async (context) => {
    const { cluster, random } = context;
    // If no node was removed the last time, only remove one now.
    const isFew = pendingMembers.has(cluster) || cluster.members.length <= cluster.size;
    if (isFew && !(await addMember(context))) return;
    await context.pause(0, 2000);
    const leader = cluster.members.find(({ id }) => id === cluster.leader);
    const any = random.pick(cluster.members);
    const leaving = random.chance(0.5) ? (leader ?? any) : any;
    if (leaving === undefined) return;
    if (!(await requestUntilDone(context, { type: 'remove', id: leaving.id }))) return;
    await cluster.stopRemoved(leaving, random.between(0, 4000));
  },
};

const move: Fault = {
  name: 'move a node',
  run: async ({ cluster, random }) => {
    const member = random.pick(cluster.members);
    cluster.log(`move ${member?.id}`);
    if (member !== undefined) await cluster.move(member);
  },
};

export const memberFaults: readonly Fault[] = [replace, move];
