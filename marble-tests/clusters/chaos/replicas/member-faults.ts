/** Replaces voters during all other faults. */
import type { Fault, FaultContext } from '../fault.js';
import { shuffled } from '../fault.js';
import type { ChaosCluster } from '../chaos-cluster.js';
import type { Member } from '../member.js';
import { request } from './requests.js';

/** Longer than the timeout of the leader for a change. */
const answerMs = 15_000;
const mostTries = 12;

/** The replacement of a voter by a new node. */
interface Change {
  readonly added: Member;
  readonly removed: Member;
  /** The remaining steps. */
  readonly steps: readonly Step[];
}

type Step = 'announce' | 'add' | 'remove' | 'replace';

/** Replacements that were interrupted. The next fault continues them. */
const unfinished = new WeakMap<ChaosCluster, Change>();

async function nextChange({ cluster, random }: FaultContext): Promise<Change> {
  const leader = cluster.members.find(({ id }) => id === cluster.leader);
  const any = random.pick(cluster.members);
  const removed = random.chance(0.5) ? (leader ?? any) : any;
  if (removed === undefined) throw new Error('the cluster has no members');
  const added = await cluster.createMember();
  const isOneStep = random.chance(0.5);
  const steps: readonly Step[] = isOneStep ? ['replace'] : ['add', 'remove'];
  return { added, removed, steps: ['announce', ...steps] };
}

/** Sends the request to one node after the other until it is done. It can be repeated safely. */
async function requestUntilDone(
  context: FaultContext,
  change: Change,
  step: Step,
): Promise<boolean> {
  const { cluster, random } = context;
  const { added, removed } = change;
  const voters = cluster.ids.filter((id) => id !== removed.id || step === 'add');
  const id = `node ${added.id}`;
  const command = { type: 'node', id, node: added.id, address: added.address };
  const body = step === 'announce' ? { command, requestId: id } : voters;
  const path = step === 'announce' ? 'dispatch' : 'voters';
  for (let tries = 0; tries < mostTries && !context.isStopped(); tries += 1) {
    const answer = await request(random.pick(cluster.addresses) ?? '', path, body, answerMs);
    cluster.log(`  ${path} ${JSON.stringify(body)}: ${JSON.stringify(answer)}`);
    if (answer.outcome === 'done') return true;
    await context.pause(200, 1500);
  }
  return false;
}

/** Adds a node, and removes another one, in half of all cases the leader. */
const replace: Fault = {
  name: 'replace a replica',
  run: async (context) => {
    const { cluster, random } = context;
    const change = unfinished.get(cluster) ?? (await nextChange(context));
    unfinished.set(cluster, change);
    await change.added.start();
    for (const [at, step] of change.steps.entries()) {
      unfinished.set(cluster, { ...change, steps: change.steps.slice(at) });
      if (!(await requestUntilDone(context, change, step))) return;
      await context.pause(0, 2000);
    }
    unfinished.delete(cluster);
    await cluster.stopRemoved(change.removed, random.between(0, 4000));
  },
};

/** The observers know these versions of the reducer from the beginning. */
export const mostVersions = 9;

/** Restarts one node after the other with the next version of the reducer. */
export const deploy: Fault = {
  name: 'deploy a reducer',
  run: async ({ cluster, random, pause }) => {
    if (cluster.reducerVersion >= mostVersions) return;
    cluster.reducerVersion += 1;
    cluster.log(`deploys version ${cluster.reducerVersion}`);
    for (const member of shuffled(cluster.members, random)) {
      await member.crash();
      // The fault that has taken its disk starts it again.
      if (member.hasData) await member.start();
      await pause(0, 1500);
    }
  },
};

export const replicaMemberFaults: readonly Fault[] = [replace, deploy];
