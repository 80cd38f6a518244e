/** The verdict and the warnings of three whole nodes on slow links and disks, in virtual time. */
import { get } from 'node:http';
import net from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { withCluster } from '../../../adapters/tools/cli/shell/client-commands.js';
import { clusterReport } from '../../../adapters/tools/cli/cluster/status.js';
import type { NodeHandle } from '../../../adapters/node/replica/handle.js';
import type { Member, StartOptions } from './cluster.js';
import { Cluster } from './cluster.js';
import { verdict } from './operator.js';
import type { Code } from './program.js';
import { System } from './system.js';

const healthy = 'Healthy: survives the loss of 1 more node.';

class TunedCluster extends Cluster {
  tuning: Pick<StartOptions, 'electionTimeoutMs'> = {};

  protected override launch(member: Member, options: StartOptions, code: Code): NodeHandle {
    return super.launch(member, { ...options, ...this.tuning }, code);
  }
}

async function run(
  use: (cluster: Cluster, leader: Member) => Promise<void>,
  tuning: TunedCluster['tuning'] = {},
): Promise<void> {
  const system = new System(1);
  const cluster = Object.assign(new TunedCluster(system, 3), { tuning });
  try {
    await cluster.recover();
    await cluster.wait(1000);
    await use(cluster, await cluster.elected());
  } finally {
    await cluster.sockets.finish();
    system.restore();
  }
}

/** The verdict of `/status`, asked on the machine of the node. */
function verdictAt(cluster: Cluster, { address, process }: Member): Promise<string> {
  const [host = '', port = ''] = address.split(':');
  const createConnection = (): net.Socket => net.connect({ host, port: Number(port) });
  const ask = (): Promise<string> =>
    new Promise((resolve, reject) => {
      get(`http://${address}/status?format=text`, { createConnection }, (reply) => {
        resolve(text(reply));
      }).on('error', reject);
    });
  return cluster.run(ask, process).then((body) => body.split('\n')[0] ?? '');
}

/** Lengthens the round trips in steps, so that no leader is deposed. */
async function moveApart(cluster: Cluster, roundTripMs: number, far?: Member): Promise<void> {
  for (let ms = 100; ms <= roundTripMs; ms += 100) {
    cluster.sockets.roundTripMs = (from, to) =>
      from !== to && (far === undefined || [from, to].includes(far.process)) ? ms : 0;
    await cluster.wait(1000);
  }
}

async function timed<T>({ system }: Cluster, work: () => Promise<T>): Promise<[T, number]> {
  const begin = system.time.now;
  return [await work(), system.time.now - begin];
}

describe('with round trips of 600 ms and TLS', () => {
  it.each(['all nodes', 'the leader', 'a follower'])('to %s, the cluster is healthy', (far) =>
    run(async (cluster, leader) => {
      const one = far === 'the leader' ? leader : cluster.any(leader);
      await moveApart(cluster, 600, far === 'all nodes' ? undefined : one);
      expect(await verdict(cluster)).toBe(healthy);
      for (const member of cluster.members) {
        expect(await verdictAt(cluster, member)).toBe(healthy);
        expect((await cluster.run(() => clusterReport([member.address]))).verdict).toBe(healthy);
      }
    }),
  );

  it.each([1, 3])('a command with %i addresses gets its answer', (count) =>
    run(async (cluster) => {
      await moveApart(cluster, 600);
      const nodes = cluster.members.slice(0, count).map(({ address }) => address);
      const ask = () => withCluster({ nodes }, (client) => client.ask({ type: 'status' }));
      expect(await cluster.run(ask)).toMatchObject({ type: 'status' });
    }),
  );
});

it('with round trips of 1.5 s, a longer election timeout lets each status arrive', () =>
  run(
    async (cluster) => {
      await moveApart(cluster, 1500);
      for (const member of cluster.members) expect(await verdictAt(cluster, member)).toBe(healthy);
    },
    { electionTimeoutMs: 2000 },
  ));

it('a client that reaches only one node reports no lost quorum', () =>
  run(async (cluster) => {
    const { operator } = cluster.system;
    for (const { process } of cluster.members) {
      cluster.sockets.isCut = (from, to) => from === operator && to !== process;
      expect(await verdict(cluster)).toMatch(/^The status of . and . .* The cluster works/);
    }
  }));

describe('a node that has just frozen delays', () => {
  it.each(['leader', 'follower'])('/status of the %s by less than a second', (role) =>
    run(async (cluster, leader) => {
      const frozen = cluster.any(leader);
      cluster.freeze(frozen);
      const asked = role === 'leader' ? leader : cluster.any(leader, frozen);
      await cluster.wait(50);
      const [said, ms] = await timed(cluster, () => verdictAt(cluster, asked));
      expect(said).toContain(`${frozen.id} does not answer: start it.`);
      expect(ms).toBeLessThan(1000);
    }),
  );

  it.each([
    [1, /^. does not answer/],
    [2, /^No quorum/],
  ])('rxraft status by 1.5 s (%i of them)', (count, expected) =>
    run(async (cluster, leader) => {
      for (const each of cluster.others(leader).slice(0, count)) cluster.freeze(each);
      const [said, ms] = await timed(cluster, () => verdict(cluster));
      expect(said).toMatch(expected);
      expect(ms).toBeLessThan(1600);
    }),
  );

  it('a command that asks it first by 1.5 s', () =>
    run(async (cluster, leader) => {
      const frozen = cluster.any(leader);
      cluster.freeze(frozen);
      const nodes = [frozen.address, leader.address];
      const ask = () => withCluster({ nodes }, (client) => client.ask({ type: 'status' }));
      const [answer, ms] = await timed(cluster, () => cluster.run(ask));
      expect(answer).toMatchObject({ type: 'status' });
      expect(ms).toBeLessThan(1600);
    }));
});

describe('slow disks', () => {
  it('are named in each verdict, and once by each node', () =>
    run(async (cluster) => {
      cluster.files.maxCallMs = 2000;
      await cluster.wait(3000);
      for (let count = 0; count < 30; count += 1) {
        expect(await verdict(cluster)).toMatch(/is slow: its disk needs/);
        await cluster.wait(1000);
      }
      for (const { id, warnings } of cluster.members) {
        expect(warnings).toEqual([expect.stringMatching(`^${id} .* raise electionTimeoutMs$`)]);
      }
    }));

  it('include the hung disk of the one follower that the leader needs', () =>
    run(async (cluster, leader) => {
      const hung = cluster.any(leader);
      const lost = cluster.any(leader, hung);
      cluster.end(lost, 'kill');
      cluster.files.hanging.set(hung.folder, /write|sync/);
      for (let count = 0; count < 30; count += 1) {
        await cluster.wait(1000);
        const said = await verdict(cluster);
        expect(said).toContain(`${hung.id} is slow: its disk needs`);
        expect(said).not.toContain('network');
      }
    }));
});

describe('changes of the leader', () => {
  async function replace(cluster: Cluster, depose: (leader: Member) => unknown): Promise<void> {
    const leader = await cluster.elected();
    await depose(leader);
    await cluster.until('another node leads', () => ![leader, undefined].includes(cluster.leader));
    await cluster.recover();
    await cluster.wait(1000);
  }

  it('are named from the third deposed leader on, for a minute', () =>
    run(async (cluster) => {
      for (let count = 0; count < 3; count += 1) {
        expect(await verdict(cluster)).toBe(healthy);
        await replace(cluster, (leader) => cluster.freeze(leader));
      }
      const remark = /^Leaders come and go: 3 .*--election-timeout-ms \(electionTimeoutMs\)/;
      expect(await verdict(cluster)).toMatch(remark);
      expect(await verdictAt(cluster, cluster.any())).toMatch(remark);
      await cluster.pause();
      await cluster.wait(57_000);
      expect(await verdict(cluster)).toBe(healthy);
    }));

  it.each<[string, (cluster: Cluster, leader: Member) => Promise<void>]>([
    ['transfers', (cluster, leader) => cluster.ask({ type: 'transfer', to: null }, leader)],
    ['restarts', (cluster, leader) => cluster.down(leader)],
  ])('are not named after five %s', (_, change) =>
    run(async (cluster) => {
      for (let count = 0; count < 5; count += 1) {
        await replace(cluster, (leader) => change(cluster, leader));
        expect(await verdict(cluster)).toBe(healthy);
      }
    }),
  );
});
