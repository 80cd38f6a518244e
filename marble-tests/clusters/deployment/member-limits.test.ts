/** Nodes of different sizes, and nodes that have stored more than they have applied. */
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { startApp } from '../../../adapters/data/app/node.js';
import { clusterReport, formatReport } from '../../../adapters/tools/cli/cluster/status.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { replica } from '../../../adapters/node/reducer/replica.js';
import type { NodeHandle } from '../../../adapters/node/replica/handle.js';
import type { MembershipChange, NodeStatus } from '../../../adapters/node/replica/protocol.js';
import { askNode, askStatus } from '../../../adapters/node/server/ask-node.js';
import { FileStore } from '../../../adapters/data/store/disk/file-store.js';
import { Store } from '../../../adapters/data/store/store.js';
import { inCampaign, seeds } from '../../search.js';
import type { Member, StartOptions } from './cluster.js';
import { Cluster } from './cluster.js';
import { Folder, systemError } from './disk.js';
import { verdict } from './operator.js';
import { mountPageFiles } from './page-file.js';
import { simulate } from './scenarios.js';
import { System } from './system.js';

vi.mock('../../../adapters/storage/disk/sqlite-file.js', () => import('./page-file.js'));

const value = 'x'.repeat(10_000);
const [small, large] = [100_000, 1_000_000];

interface Program {
  readonly node: NodeHandle;
  put(key: string): Promise<unknown>;
  delete(key: string): Promise<unknown>;
}

type Options = StartOptions & { readonly maxStateBytes?: number };
type Change = readonly [key: string, value?: string];

const programs = {
  'a store': (options: Options): Program => {
    const node = keyValueNode(options);
    return { node, put: (key) => node.put(key, value), delete: (key) => node.delete(key) };
  },
  'an app': (options: Options): Program => {
    const { app, command } = defineApp({ user: z.string(), tables: { texts: table(z.string()) } });
    const texts = app({
      put: command(z.string(), ({ db }, key) => db.texts.set(key, value)),
      remove: command(z.string(), ({ db }, key) => void db.texts.delete(key)),
    });
    const node = startApp(texts, options);
    const { put, remove } = node.as('ann').command;
    return { node, put: (key) => put(key), delete: (key) => remove(key) };
  },
  'a reducer': (options: Options): Program => {
    const node = replica({
      ...options,
      initialState: {},
      reducer: (state: Record<string, string>, [key, text = '']: Change) => ({
        state: { ...state, [key]: text },
        result: null,
      }),
      shrinksState: (change: Change) => change.length === 1,
    });
    const put = (key: string) => node.dispatch([key, value]);
    return { node, put, delete: (key) => node.dispatch([key]) };
  },
};

type Kind = keyof typeof programs;

class SizedCluster extends Cluster {
  /** For the next start, by id. Default: large. `disk`: the limit follows the disk. */
  readonly limits = new Map<string, number | 'disk'>();
  readonly programs = new Map<Member, Program>();
  /** Of the acknowledged puts. */
  readonly keys: string[] = [];
  private lastKey = 0;

  constructor(
    system: System,
    private readonly kind: Kind,
  ) {
    super(system, 3);
    mountPageFiles(this);
  }

  /** Sends a burst of puts, and resolves with the text of a refusal, if there is one. */
  async put(member: Member, length: number): Promise<string | undefined> {
    const putOne = async (): Promise<void> => {
      const key = `k${(this.lastKey += 1)}`;
      await this.programs.get(member)?.put(key);
      this.keys.push(key);
    };
    const burst = () => Promise.allSettled(Array.from({ length }, putOne));
    const outcomes = await this.run(burst, member.process);
    return outcomes.flatMap((each) => (each.status === 'rejected' ? String(each.reason) : []))[0];
  }

  async deleteAll(member: Member): Promise<void> {
    const program = this.programs.get(member) as Program;
    for (const key of this.keys.splice(0))
      await this.run(() => program.delete(key), member.process);
  }

  async restart(member: Member, folder = member.folder): Promise<void> {
    this.end(member, 'kill');
    member.folder = folder;
    this.start(member);
    await this.wait(3000);
  }

  async startNew(prepare?: (folder: Folder) => void): Promise<Member> {
    const member = this.newMember('d');
    this.members.push(member);
    this.updateOptions(member);
    prepare?.(member.folder);
    this.start(member);
    await this.wait(1000);
    return member;
  }

  async change(change: MembershipChange): Promise<unknown> {
    const { address } = await this.elected();
    return this.run(() => askNode(address, change, 20_000));
  }

  async statusOf({ address }: Member): Promise<NodeStatus> {
    const status = await this.run(() => askStatus(address, 1500));
    if (status instanceof Error) throw status;
    return status;
  }

  /** Each of these nodes takes a put every two seconds. */
  async keepsWriting(members: readonly Member[], seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 2) {
      for (const each of members) expect(await this.put(each, 1)).toBeUndefined();
      await this.wait(2000);
    }
  }

  get voters(): string {
    return [...(this.leader?.status?.config.voters ?? [])].sort().join('');
  }

  protected override launch(member: Member, options: StartOptions): NodeHandle {
    const limit = this.limits.get(member.id) ?? large;
    const size = limit === 'disk' ? { onDisk: true } : { maxStateBytes: limit };
    const program = programs[this.kind]({ ...options, ...size });
    this.programs.set(member, program);
    return program.node;
  }
}

/** No node completes the load of a snapshot while `isSlow` is true. */
function slowLoad(system: System) {
  const load = { isSlow: true };
  const restore = Reflect.get(Store.prototype, 'restore');
  system.replace(Store.prototype, {
    async restore(this: Store, ...values: Parameters<Store['restore']>) {
      while (load.isSlow) await system.delay(100);
      return restore.apply(this, values);
    },
  });
  return load;
}

type Story = (cluster: SizedCluster, a: Member, b: Member, c: Member) => Promise<void>;

describe.each(seeds)('with seed %i', (seed) => {
  /** The story begins before the nodes have started. Node c leads only if it must. */
  const story = (kind: Kind, tell: Story) => async (): Promise<void> => {
    const cluster = new SizedCluster(new System(seed), kind);
    const [a, b, c] = cluster.members as [Member, Member, Member];
    [a.priority, c.priority] = [2, 0];
    await simulate(cluster, seed, () => {
      for (const each of cluster.members) cluster.start(each);
      return tell(cluster, a, b, c);
    });
  };

  describe.each(Object.keys(programs) as Kind[])('%s', (kind) => {
    it(
      'keeps to what a majority can hold from the first burst on, and until that has more room',
      story(kind, async (cluster, a, _, c) => {
        cluster.limits.set('b', small).set('c', small);
        await cluster.until('a starts', () => a.handle !== null);
        expect(await cluster.put(a, 30)).toMatch(/is full.*make room on [bc]: /);
        expect(cluster.keys.length).toBeLessThanOrEqual(11);
        await cluster.wait(2000);
        expect(await verdict(cluster)).toContain('make room on b: ');
        await cluster.deleteAll(a);
        expect(await cluster.put(a, 3)).toBeUndefined();
        cluster.limits.delete('c');
        await cluster.restart(c);
        expect(await cluster.put(a, 20)).toBeUndefined();
      }),
    );

    it(
      'outgrows one small follower, but not while a majority needs that node',
      story(kind, async (cluster, a, b) => {
        cluster.limits.set('c', small);
        await cluster.wait(3000);
        expect(await cluster.put(a, 15)).toBeUndefined();
        await cluster.wait(6000);
        expect(await verdict(cluster)).toMatch(/^c uses 1\d\d % .*make room on c: /);
        cluster.end(b, 'kill');
        await cluster.wait(6000);
        expect(await cluster.put(a, 1)).toMatch(/is full.*make room on c: /);
        await cluster.restart(b);
        expect(await cluster.put(a, 1)).toBeUndefined();
      }),
    );

    it(
      'keeps to the maxStateBytes of its leader',
      story(kind, async (cluster, a) => {
        cluster.limits.set('a', small);
        await cluster.until('a leads', () => cluster.leader === a);
        expect(await cluster.put(a, 30)).toMatch(/is full.*make room on a: /);
      }),
    );

    it(
      'refuses a node that is too small before it gets data',
      story(kind, async (cluster) => {
        // A voter that is even smaller is no reason to take it.
        cluster.limits.set('c', small / 2).set('d', small);
        await cluster.wait(3000);
        await cluster.put(await cluster.elected(), 15);
        const d = await cluster.startNew();
        const add = { type: 'add', id: 'd', address: d.address } as const;
        const text: unknown = expect.stringMatching(/^d is too small.* 100000 bytes.*on d, raise/);
        expect(await cluster.change(add)).toMatchObject({ reason: 'wrongNode', text });
        expect(d.status?.appliedIndex).toBe(0);
      }),
    );
  });

  it(
    'waits for the limit of a node that is added while it opens its folder',
    story('a store', async (cluster) => {
      const { system } = cluster;
      await cluster.put(await cluster.elected(), 15);
      const open = Reflect.get(FileStore.prototype, 'open');
      system.replace(FileStore.prototype, {
        async open(this: FileStore) {
          await system.delay(2000);
          return open.call(this);
        },
      });
      cluster.limits.set('d', 'disk');
      const d = await cluster.startNew((folder) => cluster.files.freeBytes.set(folder, 12 * small));
      const add = { type: 'add', id: 'd', address: d.address } as const;
      expect(await cluster.change(add)).toMatchObject({ reason: 'wrongNode' });
      expect(cluster.leader?.status?.config.nonVoters).toEqual([]);
    }),
  );

  it.each([
    ['a store', 'a', 'the leader'],
    ['a store', 'b', 'a follower'],
    ['a store', 'c', 'a follower'],
    ['an app', 'a', 'the leader'],
    ...inCampaign(['an app', 'b', 'a follower'] as const, ['an app', 'c', 'a follower'] as const),
  ] as const)('%s goes on while the disk of %s, %s, fills, and that node returns', (kind, id) =>
    story(kind, async (cluster, a) => {
      for (const each of cluster.members) cluster.limits.set(each.id, 'disk');
      const { files } = cluster;
      const member = cluster.members.find((each) => each.id === id) as Member;
      const others = cluster.others(member);
      await cluster.until('a leads', () => cluster.leader === a);
      for (const freeBytes of [100 * small, 10 * small, 4096]) {
        files.freeBytes.set(member.folder, freeBytes);
        await cluster.keepsWriting(others, 26);
      }
      const { role, lowestLimit, bytes = 0 } = await cluster.statusOf(a);
      expect([role, lowestLimit?.node]).toEqual(['leader', id]);
      expect(lowestLimit?.maxBytes).toBeLessThan(bytes);
      expect(await verdict(cluster)).toMatch(new RegExp(`^${id} uses .*on ${id}: add disk space`));

      files.onCall = (call) => {
        if (call.id === id && call.type === 'write') throw systemError('ENOSPC');
      };
      // A supervisor starts it again, twice in vain.
      for (let run = 0; run < 3; run += 1) {
        cluster.start(member);
        member.expectedError = /no space left/;
        await cluster.keepsWriting(others, 4);
        expect(member.process.isAlive).toBe(false);
      }

      files.onCall = () => undefined;
      files.freeBytes.delete(member.folder);
      cluster.start(member);
      await cluster.keepsWriting(others, 6);
      expect(await verdict(cluster)).toMatch(/^Healthy/);
      expect((await cluster.statusOf(member)).bytes).toBe((await cluster.statusOf(a)).bytes);
      cluster.end(others[0] as Member, 'kill');
      await cluster.keepsWriting([member], 8);
    })(),
  );

  it.each(['is killed', 'freezes'])('drops the limit of a voter that %s', (how) =>
    story('a store', async (cluster, a, b, c) => {
      cluster.limits.set('c', small);
      await cluster.wait(8000);
      expect((await cluster.statusOf(b)).lowestLimit?.node).toBe('c');
      if (how === 'freezes') cluster.freeze(c);
      else cluster.end(c, 'kill');
      expect(await cluster.put(a, 15)).toBeUndefined();
      await cluster.wait(20_000);
      for (const each of [a, b]) {
        const { limits = [] } = await cluster.statusOf(each);
        expect(limits.map(({ node }) => node).sort()).toEqual(['a', 'b']);
      }
      await cluster.restart(a);
      expect(await cluster.put(a, 15)).toBeUndefined();
    })(),
  );

  it(
    'refuses writes if the disks of the leader and a follower fill, and still deletes',
    story('a store', async (cluster, a, _, c) => {
      for (const each of cluster.members) cluster.limits.set(each.id, 'disk');
      await cluster.wait(3000);
      for (const each of [a, c]) cluster.files.freeBytes.set(each.folder, 12 * small);
      await cluster.wait(25_000);
      expect(await cluster.put(a, 30)).toMatch(/is full.*on a: add disk space/);
      await cluster.deleteAll(a);
      expect(await cluster.put(a, 1)).toBeUndefined();
    }),
  );

  it(
    'follows the disks of the followers, although the leader has its data in memory',
    story('a store', async (cluster, a, b, c) => {
      cluster.limits.set('b', 'disk').set('c', 'disk');
      await cluster.wait(3000);
      cluster.files.freeBytes.set(b.folder, 6 * small);
      cluster.files.freeBytes.set(c.folder, 12 * small);
      await cluster.wait(25_000);
      expect(await cluster.put(a, 30)).toMatch(/on c: add disk space/);
      const report = await cluster.run(() => clusterReport([a.address]));
      expect(formatReport(report)).toMatch(/^b has the lowest limit: .* on disk$/m);
    }),
  );

  it(
    'takes writes if a voter reports no limit any more, or never answers',
    story('a store', async (cluster, a, b, c) => {
      cluster.limits.set('b', small).set('c', small);
      await cluster.wait(3000);
      cluster.limits.set('c', Infinity);
      await cluster.restart(c);
      await cluster.wait(6000);
      expect(await cluster.put(a, 15)).toBeUndefined();
      await cluster.wait(500);
      expect(await verdict(cluster)).not.toContain('make room on c');
      cluster.limits.delete('b');
      cluster.freeze(c);
      for (const each of [a, b]) cluster.end(each, 'kill');
      for (const each of [a, b]) cluster.start(each);
      expect(await cluster.put(await cluster.elected(), 1)).toBeUndefined();
    }),
  );

  it(
    'leaves a node that returns too small without a vote, until the data fits',
    story('a store', async (cluster, a, _, c) => {
      await cluster.put(await cluster.elected(), 15);
      cluster.limits.set('c', small);
      await cluster.wait(2000);
      await cluster.ask({ type: 'snapshot' }, ...cluster.members);
      const load = slowLoad(cluster.system);
      await cluster.restart(c, new Folder());
      expect(await verdict(cluster)).toContain('gets its data');
      load.isSlow = false;
      await cluster.wait(3000);
      expect(await verdict(cluster)).toContain('c is too small to become a voter');
      expect(await verdict(cluster)).toContain('c has its data, and waits to become a voter');
      const change = { type: 'changeVoters', voters: ['a', 'b', 'c'] } as const;
      expect(await cluster.change(change)).toMatchObject({ reason: 'wrongNode' });
      expect([cluster.voters, await cluster.put(a, 1)]).toEqual(['ab', undefined]);
      await cluster.deleteAll(a);
      await cluster.until('c votes', () => cluster.voters === 'abc');
    }),
  );

  it(
    'replaces a node by one of the same size, although the data exceeds all limits',
    story('a store', async (cluster, _a, _b, c) => {
      await cluster.put(await cluster.elected(), 15);
      for (const each of cluster.members) {
        cluster.limits.set(each.id, small);
        await cluster.restart(each, each === c ? new Folder() : each.folder);
      }
      await cluster.until('c votes', () => c.status?.config.voters.length === 3);
    }),
  );

  it(
    'gives no vote to a node that still loads its snapshot, and then one under steady writes',
    story('a store', async (cluster, a) => {
      const { system } = cluster;
      await cluster.put(await cluster.elected(), 3);
      await cluster.wait(2000);
      await cluster.ask({ type: 'snapshot' }, ...cluster.members);
      const d = await cluster.startNew();
      const load = slowLoad(system);
      for (const change of [
        { type: 'add', id: 'd', address: d.address },
        ...inCampaign({ type: 'changeVoters', voters: ['a', 'b', 'd'] } as const),
      ] as const) {
        expect(await cluster.change(change)).toMatchObject({ reason: 'notCaughtUp' });
      }
      expect([cluster.voters, d.status?.commitIndex]).toEqual(['abc', a.status?.commitIndex]);
      const write = (): void => void cluster.programs.get(a)?.delete('k').catch(String);
      system.after(a.process, 0, () => void setInterval(write, 20));
      load.isSlow = false;
      await cluster.until('d votes', () => cluster.voters === 'abcd');
    }),
  );
});
