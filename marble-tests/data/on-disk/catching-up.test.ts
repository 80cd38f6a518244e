/** A member on disk gets the log after a short absence, and a fresh snapshot if it has no data. */
import { rmSync } from 'node:fs';
import { afterEach, expect, it } from 'vitest';
import type { KeyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { keyValueNode } from '../../../adapters/data/key-value/embedded.js';
import { askNode } from '../../../adapters/node/server/ask-node.js';
import { cleanUp, temporaryFolder } from '../../clusters/processes/cluster.js';
import { freeAddresses } from '../../free-addresses.js';
import { inCampaign } from '../../search.js';

type Row = [title: string, dataMb: number, missedMb: number, disk: 'empty' | 'intact'];

const running = new Map<string, KeyValueNode<string, string>>();

afterEach(async () => {
  await Promise.allSettled([...running.values()].map((node) => node.stop()));
  await cleanUp();
});

it.each<Row>([
  ['an empty node gets a snapshot, although the leader had none', 0, 18, 'empty'],
  ['a node that has missed less than a quarter keeps its file', 80, 18, 'intact'],
  ...inCampaign<Row>(['an empty node gets a newer snapshot than the leader had', 18, 3, 'empty']),
])('%s', async (_, dataMb, missedMb, disk) => {
  const [a = '', b = '', c = ''] = await freeAddresses(3);
  const root = temporaryFolder();
  const installed: number[] = [];
  const start = (id: string): KeyValueNode<string, string> => {
    const node = keyValueNode({
      id,
      nodes: { a, b, c },
      folder: `${root}/${id}`,
      onDisk: true,
      timeoutMs: 60_000,
      onWarning: () => undefined,
      onEvent: (event) => {
        if (id === 'c' && event.type === 'snapshotInstalled') installed.push(event.index);
      },
    });
    running.set(id, node);
    return node;
  };
  const [writer, , absent] = [start('a'), start('b'), start('c')];
  const write = async (count: number, value: string): Promise<void> => {
    for (let at = 0; at < count; at += 1) await writer.put(`k${at}`, value.padEnd(1e6));
  };
  const hasCaughtUp = async (node: typeof writer, mark: string): Promise<void> => {
    await writer.put('mark', mark);
    await expect.poll(() => node.get('mark', { consistency: 'stale' })).toBe(mark);
  };
  const snapshot = (): Promise<unknown> =>
    Promise.all([a, b].map((address) => askNode(address, { type: 'snapshot' }, 60_000)));

  await write(dataMb, 'old');
  await hasCaughtUp(absent, 'before');
  await absent.stop();
  if (dataMb > 0 && disk === 'empty') await snapshot();
  await write(missedMb, 'new');
  const { revision } = await writer.list({ prefix: 'none' });
  if (disk === 'empty') rmSync(`${root}/c`, { recursive: true });
  else await snapshot();

  await hasCaughtUp(start('c'), 'after');
  const areFresh = installed.map((index) => index >= Math.floor(revision / 4096));
  expect(areFresh).toEqual(disk === 'empty' ? [true] : []);
});
