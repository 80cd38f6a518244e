/** The number of an acknowledged record shows that the end of the log is missing (failures G2). */
import { mkdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Acknowledged, readAcknowledged } from '../../../adapters/storage/disk/acknowledged.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { history, memories, newFolder, openAt, opened, optionsAt, written } from './history.js';

it('G16: the file is overwritten with the newest number', async () => {
  const folder = newFolder();
  await mkdir(folder);
  const peerLogs = new Map([['b\n', { term: 2, index: 5, wasLeader: true }]]);
  for (const first of [1, 80_000]) {
    const acknowledged = await Acknowledged.open(folder, {
      number: first,
      commitIndex: first,
      peerLogs,
    });
    for (const number of [2, 300, 70_000]) acknowledged.note({ number });
    acknowledged.note({ commitIndex: 9 });
    await acknowledged.close();
    expect((await stat(join(folder, 'acknowledged'))).size).toBeLessThan(90);
    expect(await readAcknowledged(folder)).toEqual({ number: 70_000, commitIndex: 9, peerLogs });
    peerLogs.clear();
  }
});

it('the next run knows what was committed', async () => {
  const folder = newFolder();
  for (const known of [0, 3]) {
    const store = await diskStore(optionsAt(folder));
    expect(store.recovered.commitIndex).toBe(known);
    store.noteCommitted?.(3);
    await store.close();
  }
});

it('a stop during replay does not lower the saved commit index', async () => {
  const folder = await written(newFolder());
  for (const applied of [10, 9]) {
    const store = await diskStore(optionsAt(folder));
    store.noteCommitted?.(applied);
    await store.close();
  }
  expect(await readAcknowledged(folder)).toMatchObject({ commitIndex: 10 });
});

it('the next run knows what the followers have acknowledged, unless that is damaged', async () => {
  const folder = newFolder();
  const store = await diskStore(optionsAt(folder));
  store.peerLogs.set('b', { term: 2, index: 555, wasLeader: false });
  await store.close();
  const next = await diskStore(optionsAt(folder));
  await next.close();
  expect(next.peerLogs).toEqual(store.peerLogs);
  const path = join(folder, 'acknowledged');
  await writeFile(path, (await readFile(path, 'latin1')).replace('555', '955'), 'latin1');
  expect((await readAcknowledged(folder)).peerLogs).toEqual(new Map());
});

it('the marks of the replay check outlast runs that note none, unless they are damaged', async () => {
  const folder = newFolder();
  const marks = {
    outcomes: { index: 3, fingerprint: 555 },
    starts: [],
    state: null,
  };
  for (const saved of [null, marks, marks]) {
    const store = await diskStore(optionsAt(folder));
    expect(store.marks?.saved).toEqual(saved);
    if (saved === null) store.marks?.note(marks, true);
    await expect.poll(() => readAcknowledged(folder)).toMatchObject({ marks });
    await store.close();
  }
  const path = join(folder, 'acknowledged');
  await writeFile(path, (await readFile(path, 'latin1')).replace('555', '955'), 'latin1');
  expect((await readAcknowledged(folder)).marks).toBeUndefined();
});

it('a log without its last acknowledged record is refused (G2)', async () => {
  const folder = await written(newFolder(), history, { segmentBytes: 1 << 16 });
  const path = join(folder, 'log-0000000001');
  await truncate(path, (await readFile(path)).lastIndexOf('rxl'));
  await expect(openAt(folder)).rejects.toMatchObject({ reason: 'missing' });
  await expect(openAt(folder)).rejects.toThrow('was acknowledged');
  await rm(join(folder, 'acknowledged'));
  expect(await opened(folder)).toEqual(memories.at(-2));
});
