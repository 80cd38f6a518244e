/** `replica` with three nodes, real sockets and data folders. */
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { filter, firstValueFrom, merge, take, toArray } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { HostEvent } from '../../../adapters/node/server/events.js';
import type { Replica, ReplicaOptions } from '../../../adapters/node/reducer/replica.js';
import { ConfigError } from '../../../lib/config.js';
import type { RaftStatus } from '../../../lib/raft-status.js';
import { selectStatus } from '../../../lib/status.js';
import { ChangeRefused, CommandFailed, replica } from '../../../adapters/node/reducer/replica.js';
import type { NetworkEvent } from '../../../adapters/network/websocket/websocket-network.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import { describeTurn } from '../../../adapters/tools/cli/cluster/replay.js';
import { replay } from '../../../adapters/trace/replay.js';
import { freeAddresses } from '../../free-addresses.js';
import { memoryInUse } from '../../memory.js';

type Counter = Replica<number, number, number>;
type Options = ReplicaOptions<number, number, number>;

const reducer = (sum: number, by: number): { state: number; result: number } => {
  if (by < 0) throw new RangeError('only upwards');
  return { state: sum + by, result: sum + by };
};

let folder: string;
let nodes: Record<string, string>;
let running: Counter[];

const onlyA = () => ({ nodes: { a: nodes['a'] ?? '' } });

function start(id: string, options: Partial<Options> = {}): Counter {
  const parts = { id, nodes, folder: join(folder, id), reducer, initialState: 0 };
  const node = replica({ ...parts, timeoutMs: 20_000, ...options });
  running.push(node);
  return node;
}

const role = (node: Counter, is: boolean): Promise<unknown> =>
  firstValueFrom(node.isLeader$.pipe(filter((leads) => leads === is)));

/**
 * Repeats a command with the same request id until it succeeds, because the machine may be busy.
 */
async function dispatchUntilDone(change: () => Promise<void>): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await change();
    } catch (error) {
      if (!(error instanceof ChangeRefused) || tries === 5) throw error;
    }
  }
}

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'replica-'));
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  nodes = { a, b, c };
  running = [];
});
afterEach(async () => {
  await Promise.all(running.map((node) => node.stop().catch(() => undefined)));
  await rm(folder, { recursive: true, force: true });
});

describe('three nodes', () => {
  it('share one state, and elect a new leader after a stop', async () => {
    const [a, b, c] = [start('a'), start('b'), start('c')] as const;
    const sums = await Promise.all([a, b, c].map((node) => node.dispatch(1)));
    expect(sums.sort()).toEqual([1, 2, 3]);
    expect(await Promise.all([a, b, c].map((node) => node.read((sum) => sum)))).toEqual([3, 3, 3]);
    for (const node of [a, b, c]) {
      await expect(node.dispatch(-1)).rejects.toThrow(new CommandFailed('only upwards'));
    }
    const leader = await Promise.race([a, b, c].map((node) => role(node, true).then(() => node)));
    const rest = [a, b, c].filter((node) => node !== leader);
    await leader.stop();
    const ids = Array.from({ length: 20 }, (_, i) => `request ${i}`);
    const [first] = rest as [Counter, Counter];
    const added = await Promise.all(ids.map((requestId) => first.dispatch(1, { requestId })));
    expect(Math.max(...added)).toBe(23);
    const back = start(leader.id);
    expect(await back.read((sum) => sum)).toBe(23);
  });

  it('each emit all commands, and show their status by their actions', async () => {
    const all = ['a', 'b', 'c'].map((id) =>
      replica({ id, nodes, folder: join(folder, id), reducer, initialState: 0, timeoutMs: 20_000 }),
    );
    running.push(...all);
    const commands = all.map(({ applied$ }) =>
      firstValueFrom(
        applied$.pipe(
          filter((event) => 'command' in event),
          take(3),
          toArray(),
        ),
      ),
    );
    for (const node of all) await node.dispatch(1);
    const [first, ...others] = await Promise.all(commands);
    expect(first).toMatchObject([1, 2, 3].map((result) => ({ command: 1, result })));
    expect(others).toEqual([first, first]);
    const status$ = merge(...all.map(({ action$ }) => action$.pipe(selectStatus())));
    const isLevel = ({ peers, lastIndex }: RaftStatus) =>
      peers.length > 0 && peers.every(({ matchIndex }) => matchIndex === lastIndex);
    const { role, peers } = await firstValueFrom(status$.pipe(filter(isLevel)));
    expect([role, peers.length]).toEqual(['leader', 2]);
  });

  it('recover their state after all were stopped', async () => {
    const before = ['a', 'b', 'c'].map((id) => start(id, { snapshotEvery: { entries: 5 } }));
    for (let i = 0; i < 12; i += 1) await before[i % 3]?.dispatch(1);
    await Promise.all(before.map((node) => node.stop()));
    const after = ['a', 'b', 'c'].map((id) => start(id));
    expect(await after[0]?.read((sum) => sum)).toBe(12);
  });

  it('are replaced one by one while the cluster runs (§6)', async () => {
    const [a, b, c] = [start('a'), start('b'), start('c')] as const;
    expect(await a.dispatch(1)).toBe(1);
    const [d = ''] = await freeAddresses(1);
    // `addressOf` knows the new address, as if it was read from a file.
    const later = start('d', { nodes: { ...nodes, d }, initialVoters: [], timeoutMs: 20_000 });
    await c.stop();
    const again = start('c', { addressOf: (id) => (id === 'd' ? d : undefined) });
    for (const node of [a, b]) await node.stop();
    const rest = ['a', 'b'].map((id) => start(id, { nodes: { ...nodes, d } }));
    await dispatchUntilDone(() => again.changeVoters(['a', 'b', 'c', 'd']));
    expect(await later.dispatch(1, { requestId: 'second' })).toBe(2);
    await dispatchUntilDone(() => later.changeVoters(['b', 'c', 'd']));
    await rest[0]?.stop();
    expect(await later.dispatch(1, { requestId: 'third' })).toBe(3);
    expect(await rest[1]?.read((sum) => sum)).toBe(3);
  });

  it('find one that has moved, though the others have its old address', async () => {
    const [a, b, c] = [start('a'), start('b'), start('c')] as const;
    expect(await c.dispatch(1)).toBe(1);
    await c.stop();
    const [address = ''] = await freeAddresses(1);
    const moved = start('c', { nodes: { ...nodes, c: address } });
    await b.stop();
    expect(await moved.dispatch(1)).toBe(2);
    expect(await a.read((sum) => sum)).toBe(2);
  });

  it('continue if addressOf throws for a voter', async () => {
    const addressOf = (id: string): string => {
      throw new RangeError(`no address for ${id}`);
    };
    const started = ['a', 'b', 'c'].map((id) => start(id, { addressOf }));
    const [a] = started as [Counter];
    expect(await a.dispatch(1)).toBe(1);
    void a.changeVoters(['a', 'b', 'c', 'unknown']).catch(() => undefined);
    await firstValueFrom(a.status$.pipe(filter(({ config }) => config.nonVoters.length > 0)));
    expect(await a.dispatch(1)).toBe(2);
  });

  it('with different initial voters reject each other (D19)', async () => {
    const events: NetworkEvent[] = [];
    const onEvent = (event: HostEvent): void => {
      if (event.type === 'network') events.push(event.event);
    };
    const { a = '', b = '' } = nodes;
    start('a', { onEvent });
    start('c');
    // The first entries of their logs differ.
    start('b', { nodes: { a, b } });
    const refused = { type: 'refused', from: 'b', reason: 'initialVoters' };
    await expect.poll(() => events).toContainEqual(refused);
    expect(events).not.toContainEqual({ type: 'accepted', from: 'b' });
  });
});

describe('a node', () => {
  it('reports an address in use, and does not change its folder', async () => {
    const taken = createServer();
    const [host = '', port = ''] = (nodes['a'] ?? '').split(':');
    await new Promise<void>((resolve) => taken.listen(Number(port), host, resolve));
    const errors: unknown[] = [];
    const node = start('a');
    node.state$.subscribe({ error: (error: unknown) => errors.push(error) });
    await expect(node.stop()).rejects.toThrow('is in use');
    expect(errors).toHaveLength(1);
    await new Promise((resolve) => taken.close(resolve));
  });

  it('refuses a folder with other files, and rejects commands with the reason', async () => {
    await mkdir(join(folder, 'a'));
    await writeFile(join(folder, 'a', 'letter.txt'), 'dear');
    const node = start('a', { nodes: { a: nodes['a'] ?? '' } });
    await expect(node.dispatch(1)).rejects.toThrow('other things, such as letter.txt');
    await expect(node.stop()).rejects.toThrow('choose a new or an empty folder');
    expect(await readdir(join(folder, 'a'))).toEqual(['letter.txt']);
  });

  it('reports a folder in use, and releases its address', async () => {
    await start('a', { nodes: { a: nodes['a'] ?? '' } }).dispatch(1);
    const [other = ''] = await freeAddresses(1);
    const second = start('a', { nodes: { a: other } });
    await expect(
      new Promise((_, reject) => second.status$.subscribe({ error: reject })),
    ).rejects.toThrow('holds it');
    await second.stop().catch(() => undefined);
    const server = createServer();
    const [host = '', port = ''] = other.split(':');
    await new Promise<void>((resolve) => server.listen(Number(port), host, resolve));
    await new Promise((resolve) => server.close(resolve));
  });

  it.each<[string, Partial<Options>, string]>([
    ['an id that is not among the nodes', { id: 'd' }, 'id: "d" is not among the nodes'],
    ['an invalid address', { nodes: { a: 'nowhere' } }, 'nodes: "nowhere" is not an address'],
    ['no ids', { id: '', nodes: { '': '127.0.0.1:1' } }, 'nodes: '],
    [
      'a duplicate address',
      { nodes: { a: '127.0.0.1:7001', b: '127.0.0.1:7001' } },
      'nodes: two nodes have the same address',
    ],
    [
      'a node to be added that knows no member',
      { initialVoters: [], nodes: { a: '127.0.0.1:7001' } },
      'nodes: give the address of a member',
    ],
    [
      'a batch that is too large for a frame',
      { limits: { maxBatchBytes: 16 << 20 } },
      'maxBatchBytes',
    ],
    ['no nodes', { nodes: undefined as never }, 'nodes: give the address of each node'],
    ['a node without an address', { nodes: { a: 7001 as never } }, 'nodes: 7001 is not an address'],
    ['no folder', { folder: undefined as never }, 'folder: give a folder that only this node uses'],
    ['an empty folder name', { folder: '' }, 'folder: give a folder that only this node uses'],
    ['an origin without a scheme', { origins: ['shop.example'] }, 'origins: "shop.example" is no'],
    ['a host with a scheme', { hosts: ['http://shop.example'] }, 'hosts: "http://shop.ex'],
    ['an origin with a slash', { origins: ['https://shop.example/'] }, 'origins: "https://shop.ex'],
    [
      'a number for snapshots',
      { snapshotEvery: 100 as never },
      'snapshotEvery: it is 100, but must be',
    ],
    [
      'an address that other machines can reach',
      { nodes: { a: '10.0.0.1:7001' } },
      'nodes: other machines can reach 10.0.0.1:7001',
    ],
    [
      'to listen where other machines can reach it',
      { nodes: { a: '10.0.0.1:7001' }, listen: '0.0.0.0:7001' },
      'listen: other machines can reach 0.0.0.0:7001',
    ],
    [
      'an address at which no node can be reached',
      { nodes: { a: '0.0.0.0:7001' }, insecure: true },
      "nodes: other nodes can't reach 0.0.0.0:7001",
    ],
  ])('refuses %s', (_, options, text) => {
    expect(() => start('a', options)).toThrow(text);
  });

  it('names the first missing option', () => {
    expect(() => replica({} as Options)).toThrow(ConfigError);
  });

  it('refuses an initial voter without an address, unless it has a log', async () => {
    const begun = (node: Counter): Promise<unknown> =>
      firstValueFrom(node.status$.pipe(filter(({ config }) => config.voters.length > 0)));
    const initialVoters = ['a', 'b', 'lost'];
    const lost = start('a', { initialVoters });
    await expect(lost.dispatch(1)).rejects.toThrow('initialVoters: "lost" has no address');
    await expect(lost.stop()).rejects.toThrow(ConfigError);
    const alone = start('a', onlyA());
    await alone.dispatch(1);
    await alone.stop();
    const again = start('a', { initialVoters });
    await begun(again);
    await again.stop();
  });

  it('releases its address and its folder after invalid options', async () => {
    const alone = { nodes: { a: nodes['a'] ?? '' } };
    const faults: readonly Partial<Options>[] = [
      { limits: { maxPending: 0 } },
      { initialState: Symbol('none') as unknown as number },
      { cluster: 'c'.repeat(257) },
      { timeoutMs: NaN },
    ];
    for (const fault of faults)
      expect(() => start('a', { ...alone, ...fault })).toThrow(ConfigError);
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(await readdir(folder)).toEqual([]);
    expect(await start('a', alone).dispatch(1)).toBe(1);
  });

  it('serves the dashboard, the status, and the handler of the program', async () => {
    start('a', { nodes: { a: nodes['a'] ?? '' } });
    const found = { nodes: { b: nodes['b'] ?? '' }, onRequest: hello };
    const b = start('b', found);
    expect(await b.dispatch(1)).toBe(1);
    expect((await fetch(`http://${nodes['a']}/`)).status).toBe(200);
    expect(await (await fetch(`http://${nodes['b']}/`)).text()).toBe('hello');
    const status = await fetch(`http://${nodes['b']}/status`);
    expect(await status.json()).toMatchObject({ id: 'b', role: 'leader' });
  });

  it('can listen on another address than the one at which others reach it', async () => {
    const listen = nodes['a'] ?? '';
    await start('a', { nodes: { a: 'db-1.example:7001' }, listen }).dispatch(1);
    const status = await fetch(`http://${listen}/status`);
    expect(await status.json()).toMatchObject({ members: { a: 'db-1.example:7001' } });
  });

  it('accepts only its own pages and those of allowed origins (H3)', async () => {
    const access = { origins: ['https://shop.example'], hosts: ['proxy.example'] };
    const a = start('a', { nodes: { a: nodes['a'] ?? '' }, ...access });
    await a.dispatch(1);
    const address = nodes['a'] ?? '';
    const local = `localhost:${address.split(':')[1]}`;
    const tries: [string, string | undefined, string][] = [
      [`http://${address}`, undefined, 'open'],
      [`http://${local}`, local, 'open'],
      ['https://shop.example', undefined, 'open'],
      // A proxy keeps the name that the client uses, or sends the address of the node.
      ['https://proxy.example', 'proxy.example', 'open'],
      ['https://proxy.example', undefined, 'open'],
      ['http://evil.example', undefined, '403'],
      [`http://${local}`, undefined, 'open'],
      // DNS rebinding: another name resolves to this machine.
      ['http://evil.example', 'evil.example', '403'],
      ['null', undefined, '403'],
    ];
    for (const [origin, host, outcome] of tries) {
      const headers = host === undefined ? {} : { host };
      const socket = new WebSocket(`ws://${address}/client`, 'rxraft.1', { origin, headers });
      const events = await new Promise<string>((resolve) => {
        socket.on('open', () => resolve('open'));
        socket.on('error', (error) => resolve(error.message));
      });
      socket.terminate();
      expect(events, `${origin} ${host}`).toContain(outcome);
    }
  });
});

function hello(_: unknown, response: { end(text: string): void }): void {
  response.end('hello');
}

it('leaves nothing behind when it is stopped while it writes a large snapshot', async () => {
  const text = 'x'.repeat(1 << 20);
  const large = replica({
    id: 'a',
    nodes: { a: nodes['a'] ?? '' },
    folder: join(folder, 'large'),
    initialState: [],
    reducer: (state: readonly string[]) => ({ state: [...state, text], result: null }),
  });
  for (let at = 0; at < 60; at += 1) await large.dispatch(null);
  const connection = await connect(nodes['a'] ?? '', nodeProtocol());
  void connection.ask({ type: 'snapshot' }).catch(() => undefined);
  const partNames = async (): Promise<string[]> =>
    (await readdir(join(folder, 'large'))).filter((name) => name.endsWith('.part'));
  await expect.poll(partNames, { interval: 1 }).toHaveLength(1);
  await large.stop();
  expect(await partNames()).toEqual([]);
  await sleep(100);
  expect(await partNames()).toEqual([]);
});

describe('a log of large commands', () => {
  const opened: Pick<Counter, 'stop'>[] = [];
  // Stop before the folder is removed: a leader may still read its log.
  afterEach(async () => {
    for (const node of opened.splice(0).reverse()) await node.stop();
  });

  /** The state is the sum of the first bytes. */
  function open(
    id: string,
    options: Pick<Options, 'nodes' | 'snapshotEvery' | 'onEvent' | 'record'>,
    applyMs = 0,
  ) {
    const node = replica({
      id,
      folder: join(folder, id),
      initialState: 0,
      timeoutMs: 20_000,
      ...options,
      priority: id === 'a' ? 2 : 1,
      reducer: (sum: number, [first = 0]: Uint8Array) => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, applyMs);
        return { state: sum + first, result: 0 };
      },
    });
    opened.push(node);
    return node;
  }
  async function write(node: ReturnType<typeof open>, from: number, to: number): Promise<void> {
    for (let at = from; at <= to; at += 1) await node.dispatch(new Uint8Array(1 << 20).fill(at));
  }

  it('is not kept in memory, neither while it is written nor after a restart', async () => {
    const options = { nodes: { a: nodes['a'] ?? '' }, snapshotEvery: { bytes: Infinity } };
    const before = await memoryInUse();
    const first = open('a', options);
    await write(first, 1, 80);
    expect(await memoryInUse()).toBeLessThan(before + 30);
    await first.stop();
    const stopped = await memoryInUse();
    const second = open('a', options);
    await firstValueFrom(second.status$.pipe(filter(({ term }) => term > 0)));
    expect(await memoryInUse()).toBeLessThan(stopped + 30);
    expect(await second.read((sum) => sum)).toBe((80 * 81) / 2);
  });

  it('is applied again before a restarted node takes over', async () => {
    const [a] = ['a', 'b', 'c'].map((id) => open(id, { nodes }));
    await write(a as ReturnType<typeof open>, 1, 60);
    await a?.stop();
    // The others have time to elect a leader, which hands over as soon as it may.
    const slow = open('a', { nodes }, 50);
    const led = await firstValueFrom(slow.status$.pipe(filter(({ role }) => role === 'leader')));
    expect(led.appliedIndex).toBeGreaterThan(60);
  });

  it('is replaced by a snapshot, and the follower that loads it has priority 0', async () => {
    const [a, , c] = [open('a', { nodes }), open('b', { nodes }), open('c', { nodes })] as const;
    await firstValueFrom(a.isLeader$.pipe(filter(Boolean)));
    await c.read((sum) => sum);
    await c.stop();
    await write(a, 1, 30);
    for (const id of ['a', 'b']) {
      const connection = await connect(nodes[id] ?? '', nodeProtocol());
      await connection.ask({ type: 'snapshot' }).finally(() => connection.close());
    }
    const lines: string[] = [];
    const behind = open('c', { nodes, record: (line) => lines.push(line) });
    await behind.read((sum) => sum);
    await behind.stop();
    const events = [...replay([lines.join('\n')])].flatMap(({ inputs, actions }) => [
      ...inputs.flatMap((each) => (each.type === 'priorityChanged' ? [each.priority] : [])),
      ...actions.flatMap(({ type }) => (type === 'restore' ? [type] : [])),
    ]);
    // A node that has a stored log starts with priority 0.
    expect([0, ...events].slice(-3)).toEqual([0, 'restore', 1]);
  });

  it('is read from disk for a follower, also where a snapshot covers it', async () => {
    const events: string[] = [];
    const onEvent = ({ type }: HostEvent) => events.push(type);
    const options = { nodes, snapshotEvery: { bytes: 36 << 20 }, onEvent };
    const [a, , c] = [open('a', options), open('b', options), open('c', options)] as const;
    await firstValueFrom(a.isLeader$.pipe(filter(Boolean)));
    await write(a, 1, 26);
    await c.read((sum) => sum);
    await c.stop();
    // The first segment ends after 32 commands. The last 16 before the snapshot stay in the log.
    await write(a, 27, 40);
    const snapshots = async () =>
      (await readdir(join(folder, 'a'))).filter((name) => /^snapshot/.test(name));
    await expect.poll(snapshots).toHaveLength(1);
    expect(await open('c', options).read((sum) => sum)).toBe((40 * 41) / 2);
    expect(events).not.toContain('snapshotInstalled');
  });
});

it('the node of the highest priority takes over, but not while it stops', async () => {
  const [a, , c] = [start('a'), start('b'), start('c', { priority: 0 })] as const;
  await a.dispatch(1);
  await c.stop();
  await a.dispatch(1);
  const preferred = start('c', { priority: 2 });
  await role(preferred, true);
  await preferred.dispatch(1);
  const leads: boolean[] = [];
  preferred.isLeader$.subscribe((each) => leads.push(each));
  await preferred.stop();
  expect(leads).toEqual([true, false]);
  expect(() => start('c', { priority: -1 })).toThrow(ConfigError);
});

it.each([true, false])('a recording has the commands only on request: %s', async (recordValues) => {
  const lines: string[] = [];
  const node = start('a', {
    ...onlyA(),
    recordValues,
    record: (line) => lines.push(line),
  });
  await node.dispatch(4711);
  await node.stop();
  const text = [...replay([lines.join('\n')])].map(describeTurn).join('\n');
  expect(text.includes('wrote 4711')).toBe(recordValues);
});

it('a node that waits for others says so in a warning, and in its verdict', async () => {
  const warning = await new Promise((onWarning) => start('a', { onWarning }));
  const text = 'a waits for b and c: a new cluster begins when all its nodes run';
  expect(warning).toBe(text);
  const response = await fetch(`http://${nodes['a'] ?? ''}/status`);
  expect(await response.json()).toMatchObject({ verdict: `Not ready: ${text}.` });
});

it('followers connect to each other before an election needs it', async () => {
  const connected = new Set<string>();
  // Priority 0 keeps them from asking for votes, which would connect them as well.
  start('a');
  start('b', { priority: 0 });
  start('c', {
    priority: 0,
    onEvent: (each) => {
      if (each.type === 'network' && each.event.type === 'connected') connected.add(each.event.to);
    },
  });
  await expect.poll(() => [...connected].sort()).toEqual(['a', 'b']);
});

it('a node that never leads is not left as the only voter, and is in the verdict', async () => {
  const options = { nodes: { ...onlyA().nodes, b: nodes['b'] ?? '' }, timeoutMs: 30_000 };
  const [a, b] = [start('a', options), start('b', { ...options, priority: 'never' })] as const;
  await b.dispatch(1);
  await expect(b.changeVoters(['b'])).rejects.toThrow('all remaining voters have priority never');
  await a.stop();
  await b.stop();
  for (const id of ['a', 'b']) start(id, { ...options, priority: 'never' });
  const verdict = async (): Promise<string> => (await fetch(`http://${nodes['b']}/status`)).text();
  await expect.poll(verdict).toMatch(/No leader: .* a has priority never/);
});

it('the verdict names a leader of priority 0', async () => {
  await start('a', { ...onlyA(), priority: 0, timeoutMs: 30_000 }).dispatch(1);
  const response = await fetch(`http://${nodes['a'] ?? ''}/status`);
  expect(await response.text()).toContain('a leads with priority 0, so no jobs run');
});

describe('the start', () => {
  it('does not wait for the other nodes of a new cluster', async () => {
    const a = start('a');
    await a.started;
    expect(await firstValueFrom(a.state$)).toBe(0);
  });

  it('rejects and warns if the port is taken', async () => {
    await start('a').started;
    const warnings: string[] = [];
    const second = start('a', { onWarning: (text) => warnings.push(text) });
    await expect(second.started).rejects.toMatchObject({ name: 'ListenError' });
    expect(warnings).toEqual([expect.stringContaining('a has ended')]);
  });

  it('shows the stored state first, also without a majority', async () => {
    await [start('a'), start('b'), start('c')][2]?.dispatch(42);
    await Promise.all(running.map((node) => node.stop()));
    const { state$, read } = start('c');
    const stale = read((sum) => sum, { consistency: 'stale' });
    expect(await Promise.all([firstValueFrom(state$), stale])).toEqual([42, 42]);
  });

  it('of a node that was only added to `nodes` names a remedy that works', async () => {
    const alone = start('a', { nodes: { a: nodes['a'] ?? '' } });
    await alone.dispatch(1);
    await alone.stop();
    const a = start('a');
    const warnings: string[] = [];
    const b = start('b', { onWarning: (text) => warnings.push(text) });
    await expect.poll(() => warnings.join()).toContain('b is not a member');
    await dispatchUntilDone(() => a.changeVoters(['a', 'b']));
    expect([await b.dispatch(1), b.state]).toEqual([2, 2]);
  });
});
