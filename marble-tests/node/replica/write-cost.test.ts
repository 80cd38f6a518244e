/** What one write costs an idle cluster. Each further frame or sync slows a single caller down. */
import { fstatSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { tap } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { Client } from '../../../adapters/data/app/client/client.js';
import { defineApp, table } from '../../../adapters/data/app/index.js';
import { Session } from '../../../adapters/data/app/live/session.js';
import type { Packet } from '../../../adapters/network/memory-network.js';
import { synchronous } from '../../../adapters/storage/disk/system.js';
import { MemoryDisk } from '../../../adapters/storage/memory-store.js';
import { newFolder, startOne } from '../../data/app/served.js';
import { SteppedCluster } from '../../data/app/stepped-cluster.js';
import { fileMethods } from '../../storage/disk/recorded-disk.js';

const { app, command } = defineApp({
  user: z.string(),
  tables: { notes: table(z.object({ text: z.string() })) },
});

afterEach(() => void vi.restoreAllMocks());

function kindOf({ input }: Packet): string {
  if (input.type !== 'received') return input.type;
  const { message } = input;
  if (message.type !== 'appendEntriesCall') return 'reply';
  return message.entries.length > 0 ? 'entry' : 'commit';
}

const notes = app({
  note: command(z.string(), ({ db }, key) => db.notes.set(key, { text: '' })),
});

/** Its disks take 10 ms, and no heartbeat is due for 250 ms. Each key has a page on the leader. */
async function idleCluster() {
  const frames: string[] = [];
  const cluster = new SteppedCluster(notes, {
    writeMs: { a: 10, b: 10, c: 10 },
    heartbeatMs: 300,
    link: (from, to) => tap((packet) => frames.push(`${from}${to} ${kindOf(packet)}`)),
  });
  const pages = new Map(['x', 'y', 'z'].map((key) => [key, cluster.connect(key, ['a'])]));
  const note = (key: string) => pages.get(key)?.command.note(key);
  await cluster.settle(Promise.all(['x', 'y', 'z'].map(async (key) => note(key))));
  await cluster.pass(3000);
  frames.length = 0;
  await cluster.until(() => frames.length > 0);
  frames.length = 0;
  const writes = vi.spyOn(MemoryDisk.prototype, 'write');
  const syncsOf = (id: string) =>
    writes.mock.contexts.filter((disk) => disk === cluster.disks.get(id)).length;
  const noteAt = (at: number, key: string) =>
    new Promise((resolve, reject) =>
      cluster.virtual.schedule(() => void note(key)?.then(resolve, reject), at),
    );
  return { cluster, frames, noteAt, syncs: () => cluster.ids.map(syncsOf) };
}

const entry = ['ab entry', 'ac entry', 'ba reply', 'ca reply'];
const commit = ['ab commit', 'ac commit', 'ba reply', 'ca reply'];

describe('a command of a page', () => {
  it('takes one sync on each node, four frames for its entry and four for its commit', async () => {
    const { cluster, frames, noteAt, syncs } = await idleCluster();
    const received = vi.spyOn(Session.prototype, 'receive');
    const answered = vi.spyOn(Client.prototype, 'onStep');
    await cluster.settle(noteAt(0, 'x'));
    await cluster.pass(100);
    expect(syncs()).toEqual([1, 1, 1]);
    expect(frames).toEqual([...entry, ...commit]);
    expect(received).toHaveBeenCalledTimes(1);
    expect(answered.mock.calls.flat(2)).toHaveLength(1);
  });

  it('carries the commit of the command just before it', async () => {
    const { cluster, frames, noteAt, syncs } = await idleCluster();
    await cluster.settle(Promise.all([noteAt(0, 'x'), noteAt(12, 'x'), noteAt(24, 'x')]));
    await cluster.pass(100);
    expect(syncs()).toEqual([3, 3, 3]);
    expect(frames).toEqual([...entry, ...entry, ...entry, ...commit]);
  });

  it('takes one synced write to a real disk', async () => {
    const folder = newFolder();
    const node = await startOne({ folder });
    const add = () => node.as({ name: 'ann' }).command.add();
    await add();
    const methods = await fileMethods();
    const spies = (['write', 'sync', 'datasync'] as const).map((name) => vi.spyOn(methods, name));
    for (let count = 0; count < 20; count += 1) await add();
    // No write waits for this file, and it is not synced.
    const { ino } = statSync(join(folder, 'acknowledged'));
    const [writes = 0, ...syncs] = spies.map(
      ({ mock }) => mock.contexts.filter(({ fd }) => fstatSync(fd).ino !== ino).length,
    );
    // A new leader has a few entries of its own.
    expect(Math.floor(writes / 10)).toBe(2);
    expect(syncs).toEqual([0, synchronous === 0 ? writes : 0]);
  });
});

it('commands that arrive during a write share the next one', async () => {
  const { cluster, frames, noteAt, syncs } = await idleCluster();
  await cluster.settle(Promise.all([noteAt(0, 'x'), noteAt(2, 'y'), noteAt(5, 'z')]));
  expect(syncs()).toEqual([2, 2, 2]);
  expect(frames.filter((frame) => frame.endsWith('entry'))).toHaveLength(4);
});
