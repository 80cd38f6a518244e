/** Measures a cluster whose tables on disk are many times as large as its heaps. */
import { join } from 'node:path';
import { askNode } from '../../adapters/node/server/ask-node.js';
import { eventually, freeAddresses } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import { statusOf } from '../cluster/rxraft.js';
import type { Context, Part } from '../part.js';
import type { Row } from '../row.js';
import type { State } from '../size/states.js';
import { parseState } from '../size/states.js';
import { CommentsNode, elapsedMs } from './comments-node.js';

const voters = ['n1', 'n2', 'n3'];
const maxJoinMs = 3_600_000;

export const largePart: Part = {
  name: 'large',
  about: 'three nodes on disk with heaps of 256 MB lose their leader, and add an empty fourth',
  async run({ effort, states = [effort.share < 1 ? '10000x1000' : '1000000x2000'], progress }) {
    const rows: Row[] = [];
    for (const state of states.map(parseState)) {
      await inFolder(async (folder) => {
        const cluster = new Cluster(folder, await freeAddresses(4));
        rows.push(...(await measure(cluster, state, progress).finally(() => cluster.stop())));
      });
    }
    return rows;
  },
};

class Cluster {
  /** With the killed ones. */
  readonly started: { readonly id: string; readonly node: CommentsNode }[] = [];
  readonly nodes: Readonly<Record<string, string>>;

  constructor(
    private readonly folder: string,
    addresses: readonly string[],
  ) {
    this.nodes = Object.fromEntries(addresses.map((address, at) => [`n${at + 1}`, address]));
  }

  start(id: string): CommentsNode {
    const initialVoters = voters.includes(id) ? voters : [];
    // A new cluster waits for all nodes that its founders list.
    const listed = Object.entries(this.nodes).filter(([each]) => [id, ...voters].includes(each));
    const node = new CommentsNode(
      {
        id,
        nodes: Object.fromEntries(listed),
        initialVoters,
        folder: join(this.folder, id),
        onDisk: true,
      },
      ['--max-old-space-size=256'],
    );
    this.started.push({ id, node });
    return node;
  }

  leader() {
    return eventually(async () => {
      for (const { id, node } of [...this.started].reverse()) {
        const status = await statusOf(this.nodes[id] ?? '').catch(() => null);
        if (status?.role === 'leader') return { ...status, node };
      }
      return null;
    });
  }

  async add(id: string): Promise<void> {
    const request = { type: 'add', id, address: this.nodes[id] ?? '' } as const;
    await eventually(async () => {
      const answer = await askNode((await this.leader()).address, request, 20_000);
      return answer instanceof Error || answer.type !== 'membersChanged' ? null : answer;
    }, maxJoinMs);
  }

  async stop(): Promise<void> {
    await Promise.all(this.started.map(({ node }) => node.kill()));
  }
}

async function measure(
  cluster: Cluster,
  { keys, valueBytes }: State,
  progress: Context['progress'],
): Promise<Row[]> {
  const rows: Row[] = [];
  const part = 'large';
  await Promise.all(voters.map((id) => cluster.start(id).check(0)));
  let leader = await cluster.leader();
  const step = async (name: string, work: () => Promise<unknown>, elections = 0): Promise<void> => {
    progress(name);
    const { term } = leader;
    const value = await elapsedMs(work);
    leader = await cluster.leader();
    const more = { unplannedElections: leader.term - term - elections };
    rows.push({ part, case: name, value, unit: 'ms', more });
  };
  await step(`write ${keys} records`, () => leader.node.write(0, keys, valueBytes));
  rows.push({ part, case: 'state', value: (leader.bytes ?? NaN) / 1e6, unit: 'MB' });

  const lost = leader;
  const failOver = async (): Promise<void> => {
    await lost.node.kill();
    await (await cluster.leader()).node.write(keys, keys + 1, valueBytes);
  };
  await step('kill the leader, until the next write', failOver, 1);
  await step('add an empty node, until it votes and reads', async () => {
    const fourth = cluster.start('n4');
    await cluster.add('n4');
    await fourth.check(keys + 1);
  });
  await step('start the killed node, until it reads', () => cluster.start(lost.id).check(keys + 1));
  for (const { id, node } of cluster.started) {
    const name = node === lost.node ? `${id}, until its kill` : id;
    rows.push({ part, case: `peak RssAnon of ${name}`, value: node.peakMB(), unit: 'MB' });
  }
  return rows;
}
