/** Kills and suspends nodes under load. Acknowledged writes are kept, and the cluster recovers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { cleanUp, Cluster, until } from './cluster.js';
import { get, Load, LoadClient, put } from './load.js';

afterEach(cleanUp);

/** Waits until a write from after `begin` is acknowledged. Returns the milliseconds until then. */
async function nextWrite(load: Load, begin: number): Promise<number> {
  await until('a write is acknowledged', async () => load.sentAt > begin + 1);
  return Math.round(performance.now() - begin);
}

/** Every node must have applied the same entries, and return the last value by a stale read. */
async function expectSameEverywhere(cluster: Cluster, load: Load): Promise<void> {
  await until('all nodes have applied the same', async () => {
    const { leader, followers } = await cluster.live();
    return followers.every((node) => node.applied === leader.applied && node.keys === leader.keys);
  });
  const [last] = [...load.acknowledged].slice(-1);
  for (const node of cluster.nodes) {
    const client = new LoadClient([node]);
    const answer = await client.ask(get(last?.[0] ?? '', true));
    client.close();
    expect(answer).toEqual({ type: 'value', value: new Uint8Array(Buffer.from(last?.[1] ?? '')) });
  }
}

describe('under load', () => {
  it('keeps all acknowledged writes after kill -9 of the leader', async () => {
    const cluster = await Cluster.start();
    const load = new Load(cluster.nodes, 'a');
    for (let round = 0; round < 2; round += 1) {
      const { leader } = await cluster.live();
      await load.more(51);
      process.kill(leader.pid, 'SIGKILL');
      // A signal does not take effect at once.
      await sleep(20);
      const elapsedMs = 20 + (await nextWrite(load, performance.now()));
      console.log(`writes again ${elapsedMs} ms after kill -9 of the leader`);
      await cluster.run.waitForOutput(new RegExp(`${leader.id} runs again`));
    }
    await load.stop();
    expect(load.acknowledged.size).toBeGreaterThan(100);
    expect(await load.check()).toEqual([]);
    await expectSameEverywhere(cluster, load);
  });

  it('keeps all acknowledged writes while each node is stopped in turn', async () => {
    const cluster = await Cluster.start();
    const load = new Load(cluster.nodes, 'a');
    const { leader, followers } = await cluster.live();
    for (const { id, pid } of [leader, ...followers]) {
      // The hangup of a terminal does not stop a node.
      process.kill(pid, 'SIGHUP');
      await sleep(100);
      process.kill(pid, 'SIGTERM');
      await sleep(20);
      const elapsedMs = 20 + (await nextWrite(load, performance.now()));
      console.log(`writes again ${elapsedMs} ms after SIGTERM of ${id}`);
      await cluster.run.waitForOutput(new RegExp(`${id} runs again`));
      await cluster.live();
    }
    await load.stop();
    expect(await load.check()).toEqual([]);
    await expectSameEverywhere(cluster, load);
  });

  it('acknowledges no write without a majority, and recovers with it', async () => {
    const cluster = await Cluster.start();
    const load = new Load(cluster.nodes, 'a');
    await load.more(51);
    const { leader, followers } = await cluster.live();
    const [other] = followers;
    for (const node of [leader, other]) process.kill(node?.pid ?? 0, 'SIGKILL');
    const begin = performance.now() + 50;
    await sleep(1000);
    expect(load.sentAt).toBeLessThan(begin);
    // `rxraft start` restarts both after 2 s.
    console.log(`writes again ${await nextWrite(load, begin)} ms after kill -9 of two nodes`);
    await load.stop();
    expect(await load.check()).toEqual([]);
    await expectSameEverywhere(cluster, load);
  });

  it('keeps all acknowledged writes after kill -9 of all nodes', async () => {
    const before = await Cluster.start();
    const load = new Load(before.nodes, 'a');
    await load.more(51);
    const { leader, followers } = await before.live();
    before.run.kill('SIGKILL');
    for (const { pid } of [leader, ...followers]) process.kill(pid, 'SIGKILL');
    await before.run.ended;
    await load.stop();
    const { folder, ports } = before;
    const after = await Cluster.start({ folder, ports });
    expect(load.acknowledged.size).toBeGreaterThan(50);
    expect(await load.check()).toEqual([]);
    await expectSameEverywhere(after, load);
  });

  it('replaces a suspended leader, which follows after it resumes', async () => {
    const cluster = await Cluster.start();
    const load = new Load(cluster.nodes, 'a');
    const { leader } = await cluster.live();
    await load.more(51);
    process.kill(leader.pid, 'SIGSTOP');
    await sleep(20);
    const elapsedMs = 20 + (await nextWrite(load, performance.now()));
    console.log(`writes again ${elapsedMs} ms after the leader hangs`);
    await sleep(1000);
    process.kill(leader.pid, 'SIGCONT');
    await load.stop();
    expect(await load.check()).toEqual([]);
    await expectSameEverywhere(cluster, load);
    expect((await cluster.live()).followers.map(({ pid }) => pid)).toContain(leader.pid);
  });
});

describe('a follower that is far behind', () => {
  it('installs the snapshot of the leader', async () => {
    const cluster = await Cluster.start({ snapshotEvery: 40 });
    const { leader, followers } = await cluster.live();
    const { id, pid } = followers[0] ?? { id: '', pid: 0 };
    process.kill(pid, 'SIGSTOP');
    const client = new LoadClient([leader.address]);
    // 80 MB: more than the leader keeps in its log, and than can be under way.
    const padding = ' '.repeat(200_000);
    for (let i = 0; i < 400; i += 1) {
      expect(await client.ask(put(`key ${i}`, `value ${i}${padding}`))).toEqual({ type: 'done' });
    }
    process.kill(pid, 'SIGCONT');
    await cluster.run.waitForOutput(
      new RegExp(`${id} was far behind and installed the leader's snapshot`),
    );
    await until('it has applied everything', async () => {
      const live = await cluster.live();
      return live.followers.every(({ applied }) => applied === live.leader.applied);
    });
    const address = followers[0]?.address ?? '';
    const follower = new LoadClient([address]);
    for (const i of [0, 200, 399]) {
      const answer = await follower.ask(get(`key ${i}`, true));
      // As text: comparing the bytes one by one can block this process until a ping fails.
      const text = answer.type === 'value' ? Buffer.from(answer.value).toString() : answer;
      expect(text).toBe(`value ${i}${padding}`);
    }
    client.close();
    follower.close();
  });

  it('recovers from snapshots after a restart of the cluster', async () => {
    const before = await Cluster.start({ snapshotEvery: 25 });
    const client = new LoadClient(before.nodes);
    for (let i = 0; i < 120; i += 1) await client.ask(put(`key ${i}`, `value ${i}`));
    client.close();
    await before.stop();
    const { folder, ports } = before;
    const after = await Cluster.start({ folder, ports, snapshotEvery: 25 });
    const again = new LoadClient(after.nodes);
    for (let i = 0; i < 120; i += 1) {
      const value = new Uint8Array(Buffer.from(`value ${i}`));
      expect(await again.ask(get(`key ${i}`))).toEqual({ type: 'value', value });
    }
    again.close();
  });
});
