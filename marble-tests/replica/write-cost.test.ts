/** What one write costs an idle cluster. Each further frame or sync slows a single caller down. */
import { fstatSync, statSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { tap } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineApp, table } from '../../adapters/app/index.js';
import { Session } from '../../adapters/app/live/session.js';
import { RunLimit } from '../../adapters/app/run/run-limit.js';
import type { Packet } from '../../adapters/network/memory-network.js';
import { synchronous } from '../../adapters/storage/disk/system.js';
import { MemoryDisk } from '../../adapters/storage/memory-store.js';
import { newFolder, startOne } from '../app/served.js';
import { SteppedCluster } from '../app/stepped-cluster.js';
import { fileMethods } from '../storage/disk/recorded-disk.js';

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

/** Its disks take 10 ms, and no heartbeat is due for 250 ms. `note` computes for `ms`. */
async function idleCluster() {
  const frames: string[] = [];
  const runs: Record<string, number> = {};
  let begin = 0;
  const notes = app({
    note: command(z.object({ key: z.string(), ms: z.number() }), ({ db }, { key, ms }) => {
      runs[key] = cluster.virtual.now() - begin;
      cluster.block(ms);
      db.notes.set(key, { text: '' });
    }),
  });
  const cluster: SteppedCluster<typeof notes> = new SteppedCluster(notes, {
    writeMs: { a: 10, b: 10, c: 10 },
    heartbeatMs: 300,
    link: (from, to) => tap((packet) => frames.push(`${from}${to} ${kindOf(packet)}`)),
  });
  const pages = new Map([...'xyz'].map((key) => [key, cluster.connect(key)]));
  const note = (key: string, ms = 0) => pages.get(key)?.command.note({ key, ms });
  await cluster.settle(Promise.all([...'xyz'].map(async (key) => note(key))));
  await cluster.pass(3000);
  frames.length = 0;
  await cluster.until(() => frames.length > 0);
  frames.length = 0;
  begin = cluster.virtual.now();
  const writes = vi.spyOn(MemoryDisk.prototype, 'write');
  const syncsOf = (id: string) =>
    writes.mock.contexts.filter((disk) => disk === cluster.disks.get(id)).length;
  const noteAt = (at: number, key: string, ms = 0) =>
    new Promise((resolve) =>
      cluster.virtual.schedule(() => void note(key, ms)?.then(resolve, resolve), at),
    );
  return { cluster, frames, runs, note, noteAt, syncs: () => cluster.ids.map(syncsOf) };
}

const entry = ['ab entry', 'ac entry', 'ba reply', 'ca reply'];
const commit = ['ab commit', 'ac commit', 'ba reply', 'ca reply'];

describe('a command of a page', () => {
  it('takes one sync on each node, four frames for its entry and four for its commit', async () => {
    const { cluster, frames, noteAt, syncs } = await idleCluster();
    const received = vi.spyOn(Session.prototype, 'receive');
    const sent = [...cluster['sessions'].get('a')!['users'].values()]
      .flatMap(({ sessions }) => [...sessions])
      .map(({ peer }) => vi.spyOn(peer, 'send'));
    await cluster.settle(noteAt(0, 'x'));
    await cluster.pass(100);
    expect(syncs()).toEqual([1, 1, 1]);
    expect(frames).toEqual([...entry, ...commit]);
    expect(received).toHaveBeenCalledTimes(1);
    expect(sent.flatMap(({ mock }) => mock.calls.flat(2))).toHaveLength(1);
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
      ({ mock }) =>
        (mock.contexts as FileHandle[]).filter(({ fd }) => fstatSync(fd).ino !== ino).length,
    );
    // A new leader has a few entries of its own.
    expect(Math.floor(writes / 10)).toBe(2);
    expect(syncs).toEqual([0, synchronous === 0 ? writes : 0]);
  });
});

describe('commands that arrive during a write', () => {
  it('run after it, under one watchdog, and share one sync', async () => {
    const { cluster, runs, noteAt, syncs } = await idleCluster();
    const watch = vi.spyOn(RunLimit.prototype, 'watch');
    await cluster.settle(Promise.all([noteAt(0, 'x', 1), noteAt(2, 'y'), noteAt(5, 'z')]));
    expect(runs).toEqual({ x: 0, y: 11, z: 11 });
    expect(watch).toHaveBeenCalledTimes(2);
    expect(syncs()).toEqual([2, 2, 2]);
  });

  it.each([0, 5])('run beside it if the last slice has taken %i ms', async (ms) => {
    const { cluster, runs, noteAt } = await idleCluster();
    await cluster.settle(Promise.all([noteAt(0, 'x', ms), noteAt(7, 'y')]));
    expect(runs).toMatchObject({ x: 0, y: 7 });
  });

  it('reach the next leader if that write never ends', async () => {
    const { cluster, noteAt } = await idleCluster();
    cluster.disks.get('a')?.hold();
    const outcomes = await cluster.settle(Promise.all([noteAt(0, 'x', 1), noteAt(2, 'y')]));
    cluster.disks.get('a')?.release();
    expect(outcomes).toEqual([undefined, undefined]);
    expect(cluster.leading).not.toBe('a');
  });
});
