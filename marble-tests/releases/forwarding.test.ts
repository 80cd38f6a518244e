/** The baseline has no streams for requests on `websocketNetwork`. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { filter, firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder, cleanUp } from '../clusters/processes/cluster.js';
import { partsOf } from './parts.js';
import { baseline, current, type Version } from './versions.js';

const ids = ['a', 'b', 'c'];
const previous = {
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: 'version 1' }),
};
const rules = {
  initialState: 0,
  reducer: (sum: number, by: number) => ({ state: sum + by, result: 'version 2' }),
  version: 2,
  previous,
};

it('a follower names a leader of the baseline, and the upgrade lets a version start', async () => {
  onTestFinished(cleanUp);
  const folder = temporaryFolder();
  const servers = new Map(ids.map((id) => [id, createServer().listen(0, '127.0.0.1')]));
  await Promise.all([...servers.values()].map((server) => once(server, 'listening')));
  onTestFinished(() => servers.forEach((server) => server.close()));
  const peers = (id: string) => `127.0.0.1:${(servers.get(id)?.address() as AddressInfo).port}`;
  const warnings: string[] = [];
  vi.spyOn(console, 'warn').mockImplementation((text: string) => warnings.push(text));
  onTestFinished(() => void vi.restoreAllMocks());
  async function start(version: Version, id: string) {
    const parts = await partsOf(version);
    const common = { cluster: 'sums', commands: parts.byteCodec, snapshots: parts.byteCodec };
    const sockets = parts.acceptPeers(servers.get(id) ?? createServer());
    const node = parts.customReplica({
      ...rules,
      id,
      initialVoters: ids,
      priority: id === 'a' ? 1 : 'never',
      timeoutMs: 30_000,
      store: parts.diskStore({ ...common, node: id, folder: `${folder}/${id}` }),
      network: parts.websocketNetwork({ ...common, id, sockets, peers }),
    });
    onTestFinished(() => node.stop());
    return node;
  }

  const [a, ...followers] = await Promise.all(ids.map((id) => start(baseline, id)));
  expect(await a?.dispatch(1)).toBe('version 1');
  expect(warnings.splice(0)).toEqual([expect.stringContaining('begins with version 1')]);
  const upgraded = [];
  for (const old of followers) {
    await old.stop();
    const node = await start(current, old.id);
    await firstValueFrom(node.leader$.pipe(filter((id) => id === 'a')));
    await expect(node.dispatch(1)).rejects.toMatchObject({
      name: 'NotLeader',
      leaderId: 'a',
      message: expect.stringMatching(/a runs rxraft 0.8.*Upgrade a/) as string,
    });
    expect(await a?.dispatch(1)).toBe('version 1');
    upgraded.push(node);
  }

  await a?.stop();
  await start(current, 'a');
  for (const node of upgraded) await expect.poll(() => node.dispatch(0)).toBe('version 2');
  expect(await upgraded[0]?.read((sum) => sum)).toBe(3);
  expect(warnings).toEqual([]);
});
