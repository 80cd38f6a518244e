/** Real nodes of releases before 0.8 meet nodes of this version. */
import { afterEach, describe, expect, it } from 'vitest';
import { clusterReport } from '../../adapters/tools/cli/cluster/status.js';
import { cleanUp, isReady, until } from '../clusters/processes/cluster.js';
import type { Nodes } from '../clusters/processes/nodes.js';
import { NodeProcess } from '../clusters/processes/nodes.js';
import { freeAddresses } from '../free-addresses.js';
import type { Version } from './versions.js';
import { current, releases, second } from './versions.js';

afterEach(cleanUp);

const [older, supported] = releases.slice(-2) as [Version, Version];
const all = [0, 1, 2];

const refusal = (members: string): string =>
  `refuses ${members}: rxraft 0.9 can't share a cluster with a release before 0.8. ` +
  'Upgrade through 0.8, or with all nodes stopped';

/** The command line wraps long lines. */
const unwrapped = (text: string): string => text.replace(/\s+/g, ' ');

const refusalsOf = ({ run }: NodeProcess): string[] =>
  unwrapped(run.output).match(/refuses .*? stopped/g) ?? [];

function ask(version: Version, { addresses }: Nodes, ...args: string[]): Promise<string> {
  return version.rxraft(...args, '--nodes', addresses.join());
}

describe.each([second, older])('in a cluster of $number', (release) => {
  it('a new node ends, and the old release starts on its folder again', async () => {
    const nodes = await release.cluster();
    await ask(release, nodes, 'put', 'before', '1');
    await nodes.stop('SIGTERM', [0]);
    const { code, stderr } = await nodes.at(0).launch(current.runs()).ended;
    expect(code).not.toBe(0);
    expect(unwrapped(stderr)).toContain(`n1 ${refusal('n2 and n3')}`);
    await ask(release, nodes, 'put', 'after', '2');
    await nodes.start([0], release.runs());
    expect(nodes.at(0).run.output).not.toContain('gets its data');
    await nodes.stop('SIGTERM', [1]);
    expect(await ask(release, nodes, 'get', 'before')).toMatch(/^1/);
    expect(await ask(release, nodes, 'get', 'after')).toMatch(/^2/);
  });

  it('a new node that wants to join ends', async () => {
    const nodes = await release.cluster();
    const [address = ''] = await freeAddresses(1);
    const joining = new NodeProcess('n4', address, ['--join', nodes.at(0).address]);
    const { stderr } = await joining.launch(current.runs()).ended;
    expect(unwrapped(stderr)).toContain(`n4 ${refusal('n1')}`);
  });

  it('all nodes upgrade while stopped, and one that was left out is ignored', async () => {
    const nodes = await release.cluster();
    await ask(release, nodes, 'put', 'key', '1');
    await nodes.stop('SIGTERM');
    const [n1, n2, n3] = all.map((at) => nodes.at(at)) as [NodeProcess, NodeProcess, NodeProcess];
    await Promise.all([n1, n2].map((node) => node.start(current.runs())));
    n3.launch(release.runs());
    await until('both refuse n3', async () => [n1, n2].every((n) => refusalsOf(n).length > 0));
    expect(await current.rxraft('get', 'key', '--nodes', n1.address)).toMatch(/^1/);
    const status = unwrapped(await ask(current, nodes, 'status'));
    expect(status).toContain(refusal('n3'));
    expect(status).toContain('n1 0.9, n2 0.9, n3 before 0.8');

    // The log of n3 may be as long as that of n1, but these two elect no leader.
    await n2.stop('SIGKILL');
    expect((await n1.command('get', 'key', '--timeout', '4')).code).not.toBe(0);
    await n2.start(current.runs());
    expect([n1, n2].map(refusalsOf)).toEqual([[refusal('n3')], [refusal('n3')]]);
    expect(await isReady(n3.address)).toBe(false);

    await n3.stop();
    await nodes.start([2], current.runs());
    await expect.poll(() => ask(current, nodes, 'status')).toMatch(/^Healthy/);
  });
});

it('the leader refuses to add an older node, and adds it on 0.8', async () => {
  const nodes = await current.cluster();
  const [address = ''] = await freeAddresses(1);
  const n4 = new NodeProcess('n4', address, ['--join', nodes.at(0).address]);
  const add = async (version: Version): Promise<string> => {
    const run = n4.launch(version.runs());
    await until('n4 listens', async () => run.output.includes('listens'));
    return ask(current, nodes, 'add', 'n4', address).catch((error: unknown) => String(error));
  };
  expect(unwrapped(await add(older))).toContain(refusal('n4'));
  await n4.stop();
  await add(supported);
  await until('n4 is a voter', () => isReady(address));
});

it('a member of 0.8 is not refused, and can lead, also after it ran 0.7', async () => {
  const nodes = await supported.cluster();
  for (const at of [0, 1]) {
    await nodes.stop('SIGTERM', [at]);
    await nodes.start([at], current.runs());
  }
  const [n1, n2, n3] = all.map((at) => nodes.at(at)) as [NodeProcess, NodeProcess, NodeProcess];
  await ask(current, nodes, 'transfer', 'n3');
  expect([n1, n2].flatMap(refusalsOf)).toEqual([]);

  await n3.stop();
  n3.launch(older.runs());
  await until('both refuse n3', async () => [n1, n2].every((n) => refusalsOf(n).length > 0));
  await n3.stop();
  await nodes.start([2], supported.runs());
  await ask(current, nodes, 'transfer', 'n3');
  expect(await clusterReport(nodes.addresses)).toMatchObject({
    leader: 'n3',
    nodes: [{ release: '0.9' }, { release: '0.9' }, { release: '0.8' }],
  });
});
