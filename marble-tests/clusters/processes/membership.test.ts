/** Adds and removes members under load, and restarts clusters whose members have changed. */
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import type { ClusterReport } from '../../../adapters/tools/cli/cluster/status.js';
import { clusterReport } from '../../../adapters/tools/cli/cluster/status.js';
import type { ProcessResult } from './cluster.js';
import { cleanUp, Cluster, freePorts, Run, temporaryFolder, until, untilReady } from './cluster.js';
import { Load } from './load.js';

afterEach(cleanUp);

const at = (port: number | undefined): string => `127.0.0.1:${port}`;

const ask = (nodes: readonly string[], ...args: string[]): Promise<ProcessResult> => {
  const [command = '', ...rest] = args;
  return new Run([command, '--nodes', nodes.join(','), ...rest]).ended;
};

/** Waits until exactly these nodes are voters, one of them leads, and all have applied entries. */
async function untilVoters(nodes: readonly string[], ...ids: string[]): Promise<ClusterReport> {
  let report: ClusterReport = { verdict: '', leader: null, nodes: [] };
  await until(`the voters are ${ids.join()}`, async () => {
    report = await clusterReport(nodes);
    const voters = report.nodes.filter(({ membership }) => membership === 'voter');
    const applied = voters.map((node) => (node.reachable ? node.applied : -1));
    return (
      ids.includes(report.leader ?? '') &&
      voters.map(({ id }) => id).join() === ids.join() &&
      applied.every((index) => index > 0)
    );
  });
  return report;
}

describe('a fourth node', () => {
  it('is added under load by way of any node, and stays after the leader was removed', async () => {
    const cluster = await Cluster.start();
    const [port] = await freePorts(1);
    const [n1 = '', n2 = '', n3 = ''] = cluster.nodes;
    const n4 = at(port);
    const command = ['node', '--id', 'n4', '--data', join(cluster.folder, 'n4'), '--listen', n4];
    const joining = [...command, '--join', `${n1},${n2}`];

    const early = await ask([n1], 'add', 'n4', n4);
    expect([early.code, early.stderr]).toEqual([1, expect.stringContaining('with --join')]);
    const run = new Run(joining);
    await run.waitForOutput(/listens on/);
    expect((await ask([n4], 'get', 'x')).code).toBe(1);

    const load = new Load(cluster.nodes, 'a', 4, 2);
    for (const node of [n1, n2, n3])
      expect(await ask([node], 'add', 'n4', n4)).toMatchObject({ code: 0 });
    const { leader, nodes } = await untilVoters([n1], 'n1', 'n2', 'n3', 'n4');
    // Removes one of the first three nodes, because the test reads their output.
    const leaves = leader === 'n4' ? 'n1' : (leader ?? '');
    expect(nodes).toHaveLength(4);
    const removed = await ask([n4], 'remove', leaves);
    expect([removed.code, removed.stderr]).toEqual([0, `${leaves} is not a member any more\n`]);
    expect((await ask([n4], 'remove', leaves)).code).toBe(0);
    await cluster.run.waitForOutput(new RegExp(`${leaves} was removed from the cluster and stops`));
    await load.more(50);
    await load.stop();
    expect(await load.check([n1, n2, n3, n4].filter((_, i) => `n${i + 1}` !== leaves))).toEqual([]);
    const rest = ['n1', 'n2', 'n3', 'n4'].filter((id) => id !== leaves);
    await untilVoters([n4], ...rest);

    // A restart does not need the nodes that were given with --join.
    await run.stop('SIGKILL');
    const again = new Run([...command, '--join', at(1)]);
    await again.waitForOutput(/follows|leads/);
    await untilVoters([n4], ...rest);
  });
});

describe('a cluster that has grown from one', () => {
  it('recovers after kill -9 of all nodes, with the old command lines', async () => {
    const folder = temporaryFolder();
    const ports = await freePorts(3);
    const nodes = ports.map(at);
    const start = (n: number): Run =>
      new Run([
        ...[
          'node',
          '--id',
          `n${n}`,
          '--data',
          join(folder, `n${n}`),
          '--listen',
          nodes[n - 1] ?? '',
        ],
        ...(n === 1 ? ['--alone'] : ['--join', nodes[0] ?? '']),
      ]);
    let runs = [start(1), start(2), start(3)];
    await runs[0]?.waitForOutput(/leads/);
    for (const n of [2, 3]) {
      await runs[n - 1]?.waitForOutput(/listens/);
      expect((await ask([nodes[0] ?? ''], 'add', `n${n}`, nodes[n - 1] ?? '')).code).toBe(0);
    }
    expect((await ask(nodes, 'put', 'color', 'blue')).code).toBe(0);
    for (const run of runs) run.kill('SIGKILL');
    await Promise.all(runs.map((run) => run.ended));

    runs = [start(1), start(2), start(3)];
    await untilVoters(nodes, 'n1', 'n2', 'n3');
    expect((await ask(nodes, 'get', 'color')).stdout.toString()).toBe('blue');

    // Removes all nodes but one.
    for (const id of ['n3', 'n2']) expect((await ask(nodes, 'remove', id)).code).toBe(0);
    const last = await ask([nodes[0] ?? ''], 'remove', 'n1');
    expect([last.code, last.stderr]).toEqual([1, expect.stringContaining('last voter')]);
    for (const run of runs.slice(1)) expect(await run.ended).toMatchObject({ code: 0, stderr: '' });
    expect((await ask([nodes[0] ?? ''], 'get', 'color')).stdout.toString()).toBe('blue');
  });
});

describe('a node that was stopped while all others were replaced', () => {
  it('learns of the new members that call it, and follows', async () => {
    const folder = temporaryFolder();
    const nodes = (await freePorts(5)).map(at);
    const start = (n: number, ...how: string[]): Run => {
      const place = ['--data', join(folder, `n${n}`), '--listen', nodes[n - 1] ?? ''];
      return new Run(['node', '--id', `n${n}`, ...place, ...how]);
    };
    const [n1 = '', , n3 = '', n4 = '', n5 = ''] = nodes;
    const add = async (n: number, how: readonly string[]): Promise<Run> => {
      const run = start(n, '--join', how.join(','));
      await run.waitForOutput(/listens/);
      expect((await ask(how, 'add', `n${n}`, nodes[n - 1] ?? '')).code).toBe(0);
      return run;
    };
    const first = start(1, '--alone');
    await first.waitForOutput(/leads/);
    const second = await add(2, [n1]);
    const away = await add(3, [n1]);
    await away.stop('SIGTERM');
    const fourth = await add(4, [n1]);
    expect((await ask([n4], 'remove', 'n1')).code).toBe(0);
    const fifth = await add(5, [n4]);
    expect((await ask([n5], 'remove', 'n2')).code).toBe(0);
    await Promise.all([first.ended, second.ended]);

    // Members that find the node while it still reads its disk would give it their addresses.
    for (const run of [fourth, fifth]) run.kill('SIGSTOP');
    const lost = start(3, '--join', n1);
    await until('n3 takes part', async () => {
      const { nodes: reported } = await clusterReport([n3]);
      return reported.some((node) => node.reachable && node.term > 0);
    });
    for (const run of [fourth, fifth]) run.kill('SIGCONT');
    await lost.waitForOutput(/follows/);
    await untilReady([n4, n5]);
    const { leader, nodes: reported } = await clusterReport([n3, n4, n5]);
    expect(['n4', 'n5']).toContain(leader);
    expect(reported.find(({ id }) => id === leader)).toMatchObject({ membership: 'voter' });
    await untilVoters([n4], 'n3', 'n4', 'n5');

    // Every node tells dashboards the current members.
    for (const each of [n3, n4, n5]) {
      const file = await fetch(`http://${each}/cluster.json`);
      expect(await file.json()).toEqual({ members: { n3, n4, n5 } });
    }
  });
});

describe('a node that waits', () => {
  it('for an unreachable cluster reports it, and stops on SIGTERM', async () => {
    const [port] = await freePorts(1);
    const data = join(temporaryFolder(), 'n4');
    const run = new Run([
      'node',
      '--id',
      'n4',
      '--data',
      data,
      '--listen',
      at(port),
      '--join',
      at(1),
    ]);
    await run.waitForOutput(/can't reach a member at 127.0.0.1:1 yet, and keeps trying/);
    const health = await fetch(`http://${at(port)}/health`);
    const ready = await fetch(`http://${at(port)}/ready`);
    expect([health.status, ready.status]).toEqual([200, 503]);
    expect(await run.stop('SIGTERM')).toMatchObject({ code: 0, stderr: '' });
  });
});
