/** When a node takes part: a new cluster, a lost disk, an older copy, two nodes with one id. */
import { Subject, takeUntil } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Random } from '../../adapters/testing/simulation/faults.js';
import type { DiskCheckOptions, DiskEvent } from '../../adapters/replica/start/disk-check.js';
import { DiskCheck } from '../../adapters/replica/start/disk-check.js';
import type { NodeAnswer, NodeRequest } from '../../adapters/replica/protocol.js';
import { nodeProtocol } from '../../adapters/replica/protocol.js';
import type { Failure } from '../../adapters/rpc/protocol.js';
import { isFailure } from '../../adapters/rpc/protocol.js';
import { reply } from '../../adapters/testing/alphabet.js';
import { clusterOf, toDemoted } from '../../lib/cluster-config.js';
import { emptyEntries } from '../../lib/entries.js';
import type { LogPosition } from '../../lib/position.js';

const ids = ['a', 'b', 'c'];
const protocol = nodeProtocol();
const addressOf = (id: string): string => `${id}:1`;

/** What survives a restart. */
class Disk {
  term = 0;
  generation = 0;
  lost: LogPosition | null = null;
  /** Of the last log entry. */
  index = 0;
  isCopy = false;
  /** Of its snapshot. */
  voters: readonly string[] | null = null;
  readonly peerLogs = new Map();

  copy(): Disk {
    return Object.assign(new Disk(), this);
  }

  open(): Awaited<ReturnType<DiskCheckOptions['openStore']>> {
    const { term = 0, index = 0 } = this.lost ?? {};
    this.term = Math.max(this.term, term);
    this.generation = Math.max(this.generation, index * 1000) + 1;
    const recovered = {
      ...{ currentTerm: this.term, generation: this.generation },
      entries: emptyEntries({ term: Math.min(this.term, this.index), index: this.index }),
      ...(index > 0 && { lostPosition: this.lost }),
      ...(this.voters && { snapshot: { config: clusterOf(this.voters) } }),
    };
    const isOutdated = this.lost !== null && term === 0;
    const setLostPosition = async (position: Disk['lost']) => void (this.lost = position);
    const { peerLogs } = this;
    return {
      recovered,
      peerLogs,
      isOutdated,
      setLostPosition,
      isCopy: async () => this.isCopy,
      markAsCopy: async () => void (this.isCopy = true),
      savePeerLogs: () => undefined,
      saveIdentity: async () => void (this.isCopy = false),
      close: async () => undefined,
    } as never;
  }
}

/** Nodes by their addresses. A majority has a leader if one of it has all data. */
class Cluster {
  readonly nodes = new Map<string, TestNode>();
  readonly disks = new Map(ids.map((id) => [id, new Disk()]));
  /** A node that reaches no other one. */
  isolated: string | null = null;
  private index = 100;

  start(id: string, options: Partial<DiskCheckOptions> = {}, disk = this.disk(id)): TestNode {
    const node = new TestNode(this, disk, { id, address: addressOf(id), ...options });
    this.nodes.set(node.address, node);
    return node;
  }

  disk(id: string): Disk {
    return this.disks.get(id) ?? new Disk();
  }

  /** All three have voted. */
  async begin(): Promise<void> {
    const nodes = ids.map((id) => this.start(id));
    await vi.advanceTimersByTimeAsync(1000);
    expect(nodes.map(({ state }) => state)).toEqual(['complete', 'complete', 'complete']);
    this.elect();
  }

  private get quorum(): readonly TestNode[] {
    const voters = [...this.nodes.values()].filter(
      ({ id, state }) => ['complete', 'recovers'].includes(`${state}`) && id !== this.isolated,
    );
    const hasAll = voters.some(({ state }) => state === 'complete');
    return hasAll && voters.length > 1 ? voters : [];
  }

  elect(): void {
    for (const { disk } of this.quorum) {
      disk.term = Math.max(disk.term, 1);
      disk.index = Math.max(disk.index, 1);
    }
  }

  async ask(
    from: TestNode,
    to: string,
    request: NodeRequest,
  ): Promise<NodeAnswer | Failure | Error> {
    const node = this.nodes.get(to);
    const isCut = this.isolated !== null && [from.id, node?.id].includes(this.isolated);
    if (node === undefined || isCut) return new Error('refused');
    const received = protocol.requestOf(protocol.fieldsOfRequest(request));
    if (received.type === 'start') {
      const answer = node.check.exchange.answer(received);
      if (isFailure(answer)) return answer;
      return protocol.answerOf(protocol.fieldsOfAnswer(answer));
    }
    if (this.quorum.length === 0) return new Error('no leader');
    return { type: 'barrier', term: 1, index: ++this.index, isMember: true };
  }
}

class TestNode {
  readonly id: string;
  readonly address: string;
  readonly check: DiskCheck;
  readonly events: DiskEvent[] = [];
  readonly applied$ = new Subject<number>();
  readonly stop$ = new Subject<void>();
  /** How often it has asked for the addresses of new members. */
  searches = 0;
  openings = 0;
  isVoter = true;
  state: 'waits' | 'recovers' | 'complete' | 'stopped' | Error = 'waits';

  constructor(
    cluster: Cluster,
    readonly disk: Disk,
    options: Partial<DiskCheckOptions> & Pick<DiskCheckOptions, 'id' | 'address'>,
  ) {
    const { id, address } = options;
    this.id = id;
    this.address = address;
    const others = new Map(
      ids.filter((each) => each !== id).map((each) => [addressOf(each), each]),
    );
    this.check = new DiskCheck({
      ...{ initialVoters: () => ids, applied$: this.applied$, stop$: this.stop$ },
      openStore: async () => (++this.openings > 5 ? expect.fail('an endless loop') : disk.open()),
      others: () => others,
      addressOf,
      findNodes: async () => void (this.searches += 1),
      onFound: () => undefined,
      config: () => (this.isVoter ? clusterOf(ids) : toDemoted(clusterOf(ids), id)),
      currentTerm: () => disk.term,
      running: () =>
        this.state === 'waits'
          ? null
          : { last: { term: 1, index: disk.index }, isDurable: true, leads: false, ledTerm: 0 },
      ...{ history: () => null, incarnationOf: () => 0 },
      ask: (to, request) => cluster.ask(this, to, request),
      onEvent: (event) => this.events.push(event),
      ...options,
    });
    void this.check.open().then(
      (store) => {
        if (store === null) this.state = 'stopped';
        else this.state = store.recovered.lostPosition ? 'recovers' : 'complete';
        if (store !== null) this.check.watchProgress(store).pipe(takeUntil(this.stop$)).subscribe();
      },
      (error: unknown) => (this.state = error as Error),
    );
  }

  catchUp(): void {
    if (this.state !== 'recovers') return;
    this.applied$.next(this.disk.lost?.index ?? 0);
    this.state = 'complete';
  }
}

let cluster: Cluster;

beforeEach(() => {
  vi.useFakeTimers();
  cluster = new Cluster();
});
afterEach(() => vi.useRealTimers());

const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

describe('a node with an empty disk', () => {
  it('takes part when all initial voters have shown that they are new', async () => {
    const [a, b] = [cluster.start('a'), cluster.start('b')] as const;
    await pass(60_000);
    for (const { state, events } of [a, b]) {
      expect(state).toBe('waits');
      expect(events).toEqual([{ type: 'waitingForNodes', missing: ['c'] }]);
    }
    const c = cluster.start('c');
    await pass(1000);
    expect([a, b, c].map(({ state }) => state)).toEqual(['complete', 'complete', 'complete']);
  });

  it('takes part at once if it knows no other node', async () => {
    const a = cluster.start('a', { initialVoters: () => ['a'], others: () => new Map() });
    await pass(0);
    expect(a.state).toBe('complete');
  });

  it('begins no new cluster after rxraft resync', async () => {
    cluster.disk('a').lost = { term: 0, index: 0 };
    const a = cluster.start('a', { initialVoters: () => ['a'], others: () => new Map() });
    await pass(1000);
    expect(a.state).toBe('waits');
  });

  it('waits for a leader if another node has voted, and recovers (G11)', async () => {
    await cluster.begin();
    for (const lost of ['b:1', 'c:1']) cluster.nodes.delete(lost);
    // After its restart, the other node does not remember the lost disk.
    cluster.start('a');
    cluster.disks.set('c', new Disk());
    const c = cluster.start('c');
    await pass(60_000);
    expect(c.state).toBe('waits');
    expect(c.events).toEqual([{ type: 'waitingForNodes', missing: [] }]);
    cluster.start('b');
    const { searches } = c;
    await pass(1000);
    expect(c.searches).toBeGreaterThan(searches);
    expect(c.state).toBe('recovers');
    expect(c.disk.term).toBe(1);
    const { index = 0 } = c.disk.lost ?? {};
    c.applied$.next(index - 1);
    c.isVoter = false;
    c.applied$.next(index);
    expect(c.disk.lost?.index).toBe(index);
    c.isVoter = true;
    c.applied$.next(index + 2);
    expect(c.disk.lost).toBe(null);
    const events = [
      { type: 'diskReplaced', wasEmpty: true, index },
      { type: 'diskCaughtUp', index },
    ];
    expect(c.events.slice(1)).toEqual(events);
  });

  it.each<[string, (node: TestNode) => void]>([
    ['has its log', (node) => node.catchUp()],
    ['ends', (node) => node.stop$.next()],
  ])('tells the others where it is until it %s, also if they missed its start', async (_, end) => {
    await cluster.begin();
    cluster.disks.set('c', new Disk());
    cluster.disk('c').lost = { term: 1, index: 1 };
    const starts = vi.spyOn(cluster.nodes.get('a:1')?.check.exchange ?? expect.fail(), 'answer');
    cluster.isolated = 'c';
    const c = cluster.start('c');
    await pass(1500);
    expect([c.state, starts.mock.calls]).toEqual(['recovers', []]);
    cluster.isolated = null;
    await pass(1000);
    expect(starts).toHaveBeenCalledWith(expect.objectContaining({ id: 'c', address: 'c:1' }));
    // Entries that it had before.
    c.applied$.next(0);
    starts.mockClear();
    await pass(1000);
    expect(starts).toHaveBeenCalled();
    end(c);
    starts.mockClear();
    await pass(5000);
    expect(starts).not.toHaveBeenCalled();
  });

  it('takes part in a later term if no node has an entry, although some have voted', async () => {
    cluster.disk('b').term = 1;
    const nodes = ids.map((id) => cluster.start(id));
    await pass(1000);
    expect(nodes.map(({ state }) => state)).toEqual(['complete', 'complete', 'complete']);
    expect(nodes.map(({ disk }) => disk.term > 1)).toEqual([true, false, true]);
  });

  it('ends without an error if it is stopped while it waits', async () => {
    const a = cluster.start('a');
    await pass(100);
    a.stop$.next();
    await pass(0);
    expect(a.state).toBe('stopped');
  });
});

describe('a node with a disk', () => {
  it('takes part at once, also if all start together, or if it reaches no other node', async () => {
    await cluster.begin();
    const nodes = ids.map((id) => cluster.start(id));
    // They ask again if another one was still reading its disk.
    await pass(50);
    expect(nodes.map(({ state }) => state)).toEqual(['complete', 'complete', 'complete']);
    cluster.nodes.clear();
    const last = cluster.start('a');
    await pass(0);
    expect(last.state).toBe('complete');
  });

  it('recovers if the disk is an older copy, or returns after another one (G11)', async () => {
    await cluster.begin();
    const copy = cluster.disk('c').copy();
    const before = cluster.start('c');
    await pass(0);
    expect(before.state).toBe('complete');
    const after = cluster.start('c', {}, copy);
    await pass(1000);
    expect(after.state).toBe('recovers');
    expect(after.events).toEqual([{ type: 'diskReplaced', wasEmpty: false, index: 101 }]);
    after.catchUp();
    const returned = cluster.start('c', {}, before.disk);
    await pass(1000);
    expect(returned.state).toBe('recovers');
  });
});

it.each([
  ['lacks an acknowledged entry', { term: 2, index: 4 }, {}, 'recovers'],
  ['has an earlier term', { term: 1, index: 9 }, {}, 'recovers'],
  ['has the acknowledged entries', { term: 2, index: 5 }, {}, 'complete'],
  ['has fewer entries in a later term', { term: 3, index: 4 }, {}, 'complete'],
  ['lacks an entry that it has refused', { term: 2, index: 4 }, { refused: true }, 'complete'],
  ['lacks a term of a forged reply', { term: 2, index: 5 }, { term: 9 }, 'complete'],
  [
    'lacks an entry of a forged reply',
    { term: 2, index: 5 },
    { lastPosition: { term: 2, index: 9 } },
    'complete',
  ],
])('after a restart of its leader, a disk that %s', async (_, disk, changed, state) => {
  await cluster.begin();
  const last = { term: 2, index: 5 };
  for (const each of [{ ...reply('c', 2, { last }), ...changed }, reply('c', 2)]) {
    cluster.nodes.get('a:1')?.check.exchange.disks.onReply(each, last);
  }
  cluster.start('a');
  await pass(0);
  const c = cluster.start('c', {}, Object.assign(cluster.disk('c'), disk));
  await pass(1000);
  expect(c.state).toBe(state);
});

it.each<[NodeAnswer | Failure, boolean]>([
  [{ type: 'barrier', term: 1, index: 6, isMember: true }, false],
  [{ type: 'refused', reason: 'noLeader', text: '' }, true],
])('after the answer %j to a barrier, its disk is outdated: %s', async (answer, isOutdated) => {
  await cluster.begin();
  const { check } = cluster.nodes.get('a:1') ?? expect.fail();
  const last = { term: 1, index: 5 };
  check.exchange.disks.onReply(reply('c', 1, { last }), last);
  check.onBarrierAnswer('c', answer);
  // Earlier versions report the index of their empty log.
  const start = { id: 'c', address: 'c:1', run: 1, generation: 6000, term: 1, lastIndex: 0 };
  expect(check.exchange.answer(start)).toMatchObject({ isOutdated });
});

it('a leader that lacks a committed entry starts with one other node, but needs the entry', async () => {
  await cluster.begin();
  cluster.nodes.get('a:1')?.check.exchange.disks.onApplied('c', { term: 1, index: 5 });
  cluster.nodes.delete('b:1');
  const c = cluster.start('c');
  await pass(0);
  expect([c.state, c.disk.lost]).toEqual(['recovers', { term: 1, index: 5 }]);
});

it('a node that starts drops the saved positions of removed members', async () => {
  await cluster.begin();
  const disk = Object.assign(cluster.disk('a'), { voters: ids });
  for (const id of ['b', 'removed']) disk.peerLogs.set(id, { term: 1, index: 1 });
  cluster.nodes.clear();
  cluster.start('a');
  await pass(0);
  expect([...disk.peerLogs.keys()]).toEqual(['b']);
});

describe('after a restart of the node that has seen a later start', () => {
  it('a disk that was rolled back waits for the others, however often it starts', async () => {
    await cluster.begin();
    const rolledBack = cluster.disk('c').copy();
    cluster.start('c');
    await pass(100);
    cluster.nodes.clear();
    cluster.start('a');
    for (let start = 0; start < 3; start += 1) {
      const c = cluster.start('c', {}, rolledBack);
      await pass(60_000);
      expect(c.state).toBe('waits');
      c.stop$.next();
    }
  });

  it('forged starts do not stop the cluster for good', async () => {
    await cluster.begin();
    const forged = { run: 1, generation: 2 ** 50, term: 1, lastIndex: 1 };
    for (const { check } of cluster.nodes.values()) {
      for (const id of ids) check.exchange.answer({ ...forged, id, address: addressOf(id) });
    }
    const nodes = ids.map((id) => cluster.start(id));
    await pass(3000);
    expect(nodes.map(({ state }) => state)).toEqual(['complete', 'complete', 'recovers']);
  });
});

describe('a node whose files were copied', () => {
  beforeEach(async () => {
    await cluster.begin();
    cluster.disk('c').isCopy = true;
  });

  it('waits until all voters have answered, and only once (G11)', async () => {
    cluster.nodes.delete('b:1');
    const c = cluster.start('c');
    await pass(60_000);
    expect([c.state, c.events]).toEqual(['waits', [{ type: 'copyUnconfirmed', missing: ['b'] }]]);
    cluster.start('b');
    await pass(1000);
    expect([c.state, c.disk.isCopy]).toEqual(['recovers', false]);
  });

  it('asks the leader if another node has more entries', async () => {
    cluster.disk('a').index += 1;
    const c = cluster.start('c');
    await pass(1000);
    expect(c.state).toBe('recovers');
  });

  it('takes part without a leader if the others are copies, too', async () => {
    cluster.disk('a').index += 1;
    const nodes = ids.map((id) =>
      cluster.start(id, {}, Object.assign(cluster.disk(id), { isCopy: true })),
    );
    await pass(12_000);
    expect(nodes.map(({ state }) => state)).not.toContain('waits');
  });

  it('does not wait for a voter if the others have a leader', async () => {
    const c = cluster.start('c', { others: () => new Map([['a:1', 'a']]) });
    await pass(1000);
    expect(c.state).toBe('recovers');
  });
});

it.each([
  ['a majority answers', [], 1000],
  ['no other node answers', ['b:1'], 9000],
])('a node waits a limited time for one that reads its disk, if %s', async (_, down, ms) => {
  await cluster.begin();
  for (const each of down) cluster.nodes.delete(each);
  cluster.start('a', { openStore: () => new Promise(() => undefined) });
  const c = cluster.start('c');
  await pass(ms);
  expect(c.state).toBe('waits');
  await pass(2000);
  expect(c.state).toBe('complete');
});

it('an older copy of a disk is still one after another start', async () => {
  await cluster.begin();
  const copy = cluster.disk('c').copy();
  cluster.start('c');
  await pass(0);
  cluster.nodes.delete('b:1');
  for (let start = 1; start <= 3; start += 1) {
    const node = cluster.start('c', {}, copy);
    await pass(1000);
    expect(node.state).toBe('waits');
    node.stop$.next();
  }
});

it('of two nodes with one id the second one ends, and names both', async () => {
  await cluster.begin();
  const second = cluster.start('c', { address: 'elsewhere:1' }, new Disk());
  await pass(0);
  const text = 'two nodes have the id c: one runs at c:1, and this one at elsewhere:1';
  expect(String(second.state)).toContain(text);
  cluster.nodes.delete('elsewhere:1');
  const first = cluster.start('c');
  await pass(0);
  expect(first.state).toBe('complete');
});

/**
 * Nodes start, stop and lose each other in any order, while the cluster begins and afterwards. Now
 * and then one loses its disk, if all others have their data.
 */
async function walk(seed: number): Promise<number> {
  const random = Random.of(seed);
  /** The nodes that have voted, maybe with a disk that they have lost. */
  const voted = new Set<string>();
  let lost = 0;
  for (let step = 0; step < 60; step += 1) {
    const id = random.pick(ids) ?? '';
    const node = cluster.nodes.get(addressOf(id));
    const others = ids.filter((each) => each !== id).map((each) => cluster.disk(each));
    const haveAll = others.every(({ term, lost: part }) => term > 0 && part === null);
    if (random.chance(0.3)) cluster.isolated = random.chance(0.5) ? id : null;
    else if (node === undefined) cluster.start(id);
    else if (random.chance(0.4)) {
      node.stop$.next();
      cluster.nodes.delete(addressOf(id));
      if (haveAll && random.chance(0.5)) {
        cluster.disks.set(id, new Disk());
        lost += 1;
      }
    }
    await pass(random.below(800));
    for (const { id: each, state, disk } of cluster.nodes.values()) {
      if (state === 'complete' && disk.term === 0)
        expect([...voted], `${seed}`).not.toContain(each);
    }
    cluster.elect();
    for (const [each, { term }] of cluster.disks) if (term > 0) voted.add(each);
    for (const each of cluster.nodes.values()) if (random.chance(0.5)) each.catchUp();
  }
  cluster.isolated = null;
  for (const id of ids) if (!cluster.nodes.has(addressOf(id))) cluster.start(id);
  for (let second = 0; second < 10; second += 1) {
    await pass(1000);
    cluster.elect();
    for (const each of cluster.nodes.values()) each.catchUp();
  }
  const states = [...cluster.nodes.values()].map(({ state }) => state);
  expect(states, `seed ${seed}`).toEqual(['complete', 'complete', 'complete']);
  return lost;
}

it('a cluster begins, and goes on, in whatever order its nodes start and stop', async () => {
  let lost = 0;
  for (let seed = 0; seed < 40; seed += 1) {
    cluster = new Cluster();
    lost += await walk(seed);
  }
  expect(lost).toBeGreaterThan(10);
});
