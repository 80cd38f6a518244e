/** Whole nodes on links of 10 Mbit/s. A value of 1 MB takes two election timeouts to cross one. */
import { expect, it, onTestFinished } from 'vitest';
import { replica } from '../../../adapters/node/reducer/replica.js';
import type { NodeHandle } from '../../../adapters/node/replica/handle.js';
import { replayNodes } from '../../trace/replay.js';
import type { Member, StartOptions } from './cluster.js';
import { Cluster } from './cluster.js';
import { System } from './system.js';

const counter = {
  initialState: 0,
  reducer: (count: number) => ({ state: count + 1, result: count + 1 }),
};

class CounterCluster extends Cluster {
  private readonly nodes = new Map<
    Member,
    ReturnType<typeof replica<number, Uint8Array, number>>
  >();

  readonly traces = new Map<Member, string[]>();

  get terms(): (number | undefined)[] {
    return this.members.map(({ status }) => status?.term);
  }

  write(member: Member, bytes: number): Promise<unknown> {
    return this.run(() => this.dispatch(member, bytes), member.process);
  }

  /** The simulated disk would shorten a run of zeros. */
  async dispatch(member: Member, bytes: number): Promise<unknown> {
    return this.nodes.get(member)?.dispatch(new Uint8Array(bytes).fill(1));
  }

  read(member: Member): Promise<unknown> {
    return this.run(async () => this.nodes.get(member)?.read((count) => count), member.process);
  }

  protected override launch(member: Member, options: StartOptions): NodeHandle {
    const lines = this.traces.get(member) ?? [];
    this.traces.set(member, lines);
    const trace = (line: string): void => void lines.push(line);
    const node = replica<number, Uint8Array, number>({ ...options, ...counter, trace });
    this.nodes.set(member, node);
    return node;
  }
}

async function start(roundTripMs = 0) {
  const system = new System(1);
  const cluster = new CounterCluster(system, 3);
  onTestFinished(async () => {
    await cluster.sockets.finish();
    system.restore();
  });
  cluster.sockets.bytesPerMs = () => 1250;
  cluster.sockets.roundTripMs = () => roundTripMs;
  for (const member of cluster.members) cluster.start(member);
  await cluster.elected();
  await cluster.wait(5000);
  const leader = await cluster.elected();
  return { cluster, leader, follower: cluster.any(leader) };
}

it.each([
  ['leader', 0, 1e6],
  ['follower', 0, 1e6],
  ['leader', 200, 1e6],
  ['follower', 40, 2e6],
] as const)(
  'the %s writes a rare value without an election, at a round trip of %i ms: %i bytes',
  async (role, roundTripMs, bytes) => {
    const { cluster, ...members } = await start(roundTripMs);
    const { terms } = cluster;
    let arrived = 0;
    cluster.sockets.onBytes = (_, { length }) => (arrived += length);
    for (const count of [1, 2]) {
      expect(await cluster.write(members[role], bytes)).toBe(count);
      await cluster.wait(45_000);
      await cluster.wait(45_000);
    }
    expect(cluster.terms).toEqual(terms);
    const crossings = role === 'leader' ? 4 : 6;
    expect(Math.floor(arrived / bytes)).toBe(crossings);
  },
);

it('the traces follow Raft, unless a passing heartbeat has a position or commit of its own', async () => {
  const { cluster, leader, follower } = await start();
  expect(await cluster.write(leader, 1e6)).toBe(1);
  const traces = [...cluster.traces.values()];
  expect(replayNodes(traces).lines).toBe(traces.flat().length);

  const lines = cluster.traces.get(follower) ?? [];
  const sent = cluster.traces.get(leader)?.join() ?? '';
  const at = lines.findIndex((line) => {
    const { event, message } = JSON.parse(line) as { event: string; message?: object };
    return (
      event === 'receive' && line.includes('"round"') && !sent.includes(JSON.stringify(message))
    );
  });
  const passing = lines[at] ?? '';
  expect(passing).toContain('"list":[]');
  for (const field of [/(?<="after":\{"term":\d+,"index":)\d+/, /(?<="commitIndex":)\d+/]) {
    lines[at] = passing.replace(field, '99');
    expect(() => replayNodes(traces)).toThrow(/^delivery/);
  }
});

it('a node that returns gets the values that it has missed, without an election', async () => {
  const { cluster, leader, follower } = await start(40);
  const { terms } = cluster;
  cluster.end(follower, 'kill');
  for (const count of [1, 2, 3]) expect(await cluster.write(leader, 1e6)).toBe(count);
  cluster.start(follower);
  await cluster.until('the node follows', () => follower.status?.leaderId === leader.id);
  cluster.end(cluster.any(leader, follower), 'kill');
  expect(await cluster.write(leader, 1)).toBe(4);
  expect(leader.status?.term).toBe(terms[0]);
});

it('a value is written without an election if its connections are reset halfway', async () => {
  const { cluster, leader } = await start();
  const { terms } = cluster;
  const reset = new Set<unknown>();
  cluster.sockets.onBytes = (to) => {
    if (to.bytesRead < 700_000 || reset.has(to.process)) return;
    reset.add(to.process);
    for (const socket of [to, to.peer]) socket?.fail('ECONNRESET');
  };
  expect(await cluster.write(leader, 1e6)).toBe(1);
  expect([reset.size, cluster.terms]).toEqual([2, terms]);
});

it('a read at the leader does not wait for a value that is under way', async () => {
  const { cluster, leader } = await start();
  cluster.system.after(leader.process, 0, () => void cluster.dispatch(leader, 2e6));
  await cluster.wait(300);
  expect([await cluster.read(leader), await cluster.write(leader, 1)]).toEqual([0, 2]);
});

it('a leader is replaced if only its heartbeats and small entries arrive', async () => {
  const { cluster, leader } = await start();
  const { term = 0 } = leader.status ?? {};
  cluster.sockets.onBytes = (to, { length }) => {
    // As on a path that loses full packets: the connection carries nothing more.
    if (to.peer?.process === leader.process && length >= 1400) cluster.sockets.open.delete(to);
  };
  cluster.system.after(leader.process, 0, () => {
    const write = (bytes: number): void => void cluster.dispatch(leader, bytes).catch(() => 0);
    write(20_000);
    setInterval(() => write(1), 20);
  });
  const isReplaced = (): boolean => (cluster.leader?.status?.term ?? 0) > term;
  await cluster.until('another node leads', isReplaced, 30_000);
  expect(cluster.leader).not.toBe(leader);
});
