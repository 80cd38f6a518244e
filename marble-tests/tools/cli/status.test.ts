/** Which node decides who is a member when the nodes disagree. */
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Subscription } from 'rxjs';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { rpcServer } from '../../../adapters/node/rpc/server.js';
import type { NodeStatus } from '../../../adapters/node/replica/protocol.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { clusterReport, status } from '../../../adapters/tools/cli/cluster/status.js';
import { freeAddresses } from '../../free-addresses.js';

const open: (readonly [Server, Subscription])[] = [];

/** Starts a node that reports this status. Resolves with its address. */
async function node(status: Partial<NodeStatus>): Promise<string> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const full: NodeStatus = {
    id: 'n1',
    cluster: 'x',
    address,
    pid: 1,
    role: 'follower',
    term: 1,
    leader: null,
    commit: 0,
    applied: 0,
    keys: 0,
    members: {},
    voters: [],
    nonVoters: [],
    ...status,
  };
  const subscription = rpcServer(server, {
    cluster: () => 'x',
    refusePage: () => null,
    protocol: nodeProtocol(),
    answer: (_, __, onAnswer) => onAnswer({ type: 'status', status: full }),
  }).subscribe();
  open.push([server, subscription]);
  return address;
}

afterEach(async () => {
  for (const [server, subscription] of open.splice(0)) {
    subscription.unsubscribe();
    await new Promise((resolve) => server.close(resolve));
  }
});

const membersOf = async (addresses: readonly string[]): Promise<Record<string, string>> => {
  const { nodes } = await clusterReport(addresses);
  return Object.fromEntries(nodes.map(({ id, membership }) => [id ?? '', membership] as const));
};

it('the leader decides who is a member, not a partitioned candidate of a higher term', async () => {
  const now = { term: 3, voters: ['n3', 'n4'], nonVoters: ['n5'], commit: 21 };
  const addresses = await Promise.all([
    node({ id: 'n3', role: 'candidate', term: 20, voters: ['n1', 'n2', 'n3'] }),
    node({ ...now, id: 'n4', role: 'leader', leader: 'n4' }),
    node({ ...now, id: 'n5' }),
  ]);
  expect(await membersOf(addresses)).toEqual({ n3: 'voter', n4: 'voter', n5: 'nonVoter' });
});

it('without a leader the node with the highest commit index decides', async () => {
  const now = { term: 3, voters: ['n3', 'n4'], commit: 21 };
  const addresses = await Promise.all([
    node({ id: 'n3', role: 'candidate', term: 20, voters: ['n1', 'n2', 'n3'] }),
    node({ ...now, id: 'n4' }),
  ]);
  expect(await membersOf(addresses)).toEqual({ n3: 'voter', n4: 'voter' });
});

it('lists a node once, under the address that the members have', async () => {
  const members: Record<string, string> = {};
  const address = (members['n1'] = await node({ members }));
  const { nodes } = await clusterReport([address.replace('127.0.0.1', 'localhost')]);
  expect(nodes).toMatchObject([{ id: 'n1', address }]);
});

it('lists both processes of one id, and fails although there is a leader', async () => {
  const leads = { role: 'leader', leader: 'n1' } as const;
  const nodes = [await node(leads), await node({ pid: 2 })];
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => {
    write.mockRestore();
    process.exitCode = undefined;
  });
  await status({ nodes, timeout: 5 });
  expect(write.mock.lastCall?.[0]).toMatch(/Unsafe: two processes.*\nn1 .*\nn1 /s);
  expect(process.exitCode).toBe(1);
});

it('asks at most 64 of the members that one node reports', async () => {
  const honest = await node({ id: 'n2' });
  const unused = await freeAddresses(100);
  const named = unused.map((address, at) => [`x${at}`, address]);
  const confused = await node({ members: Object.fromEntries(named) as Record<string, string> });
  const { nodes } = await clusterReport([confused, await node({ members: { n2: honest } })]);
  expect(nodes.length).toBe(64 + 3);
  expect(nodes.find(({ id }) => id === 'n2')).toMatchObject({ reachable: true });
});
