/** An EventSource that a load balancer sends from node to node during an upgrade. */
import { expect } from 'vitest';
import { commandLine, type Version } from './versions.js';

async function lastId(address: string, id = ''): Promise<string | undefined> {
  const reply = await fetch(`http://${address}/kv/k?watch`, { headers: { 'last-event-id': id } });
  expect(reply.status).toBe(200);
  let text = '';
  for await (const chunk of reply.body as unknown as AsyncIterable<Uint8Array>) {
    text += Buffer.from(chunk).toString();
    if (/data: .*\n\n$/s.test(text)) break;
  }
  return text.match(/(?<=^id: ).*/gm)?.at(-1);
}

export async function expectSharedIds(release: Version): Promise<void> {
  const cluster = await release.cluster(commandLine);
  const [upgraded = '', old = ''] = cluster.addresses;
  await cluster.stop('SIGTERM', [0]);
  await cluster.start([0]);
  await expect
    .poll(async () => lastId(old, await lastId(upgraded, await lastId(old))))
    .toMatch(/^\d+/);
  await cluster.stop('SIGTERM', [1, 2]);
  await cluster.start([1, 2]);
  await expect.poll(() => lastId(upgraded)).toMatch(/^\d+\.\d+$/);
}
