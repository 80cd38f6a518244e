/** The number of an acknowledged record shows that the end of the log is missing (failures G2). */
import { mkdir, readFile, rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Acknowledged, readAcknowledged } from '../../../adapters/storage/disk/acknowledged.js';
import { diskStore } from '../../../adapters/storage/disk/disk-store.js';
import { history, memories, newFolder, openAt, opened, optionsAt, written } from './history.js';

it('G16: the file is overwritten with the newest number', async () => {
  const folder = newFolder();
  await mkdir(folder);
  for (const first of [1, 80_000]) {
    const acknowledged = await Acknowledged.open(folder, { number: first, commitIndex: first });
    for (const number of [2, 300, 70_000]) acknowledged.note({ number });
    acknowledged.note({ commitIndex: 9 });
    await acknowledged.close();
    expect((await stat(join(folder, 'acknowledged'))).size).toBe(24);
    expect(await readAcknowledged(folder)).toEqual({ number: 70_000, commitIndex: 9 });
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

it('a log without its last acknowledged record is refused (G2)', async () => {
  const folder = await written(newFolder(), history, { segmentBytes: 1 << 16 });
  const path = join(folder, 'log-0000000001');
  await truncate(path, (await readFile(path)).lastIndexOf('rxl'));
  await expect(openAt(folder)).rejects.toMatchObject({ reason: 'missing' });
  await expect(openAt(folder)).rejects.toThrow('was acknowledged');
  await rm(join(folder, 'acknowledged'));
  expect(await opened(folder)).toEqual(memories.at(-2));
});
