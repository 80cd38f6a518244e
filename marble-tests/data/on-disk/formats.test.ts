/**
 * What earlier versions have written with `onDisk` can be read. Each version has a file
 * `on-disk.json` in `formats/`, with the same rules as its `recorded.json`.
 */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { FileStore } from '../../../adapters/data/store/disk/file-store.js';
import { cleanUp, temporaryFolder } from '../../clusters/processes/cluster.js';
import { club } from '../../formats/club.js';
import type { Data } from '../../formats/records.js';
import {
  checkBackup,
  checkFolder,
  recordData,
  Records,
  releasesWithout,
} from '../../formats/records.js';
import { app, type Sample, store } from '../../formats/samples.js';

const samples = { store, app, club };
const records = new Records<Record<keyof typeof samples, Data>>('on-disk.json');

function onDisk(sample: Sample): Sample {
  return (folder, address, cluster) => sample(folder, address, cluster, { onDisk: true });
}

/** Checks the data. A node clears its file before each rebuild, also where it does not warn. */
async function isRebuilt(sample: Sample, data: Data): Promise<boolean> {
  const open = vi.spyOn(FileStore.prototype, 'open');
  const clear = vi.spyOn(FileStore.prototype, 'clear');
  await checkFolder(onDisk(sample), data, temporaryFolder());
  expect(open).toHaveBeenCalled();
  return clear.mock.calls.length > 0;
}

afterEach(cleanUp);
afterEach(() => vi.restoreAllMocks());

it('this version has a record: commit the new file', async () => {
  const isNew = await records.addIfMissing(async () => ({
    store: await recordData(onDisk(store), temporaryFolder()),
    app: await recordData(onDisk(app), temporaryFolder()),
    club: await recordData(onDisk(club), temporaryFolder()),
  }));
  expect(isNew).toBe(false);
});

it('each release since 0.4 has a record', () => {
  expect(releasesWithout(records.versions)).toEqual(['0.1.0', '0.2.0', '0.3.0']);
});

describe.each(records.versions)('version %s', (version) => {
  describe.each(['store', 'app', 'club'] as const)('the %s', (name) => {
    const sample = samples[name];
    const data = records.read(version)[name];

    it('starts from its file of records', async () => {
      expect(await isRebuilt(sample, data)).toBe(false);
    });

    it('rebuilds a missing file from its snapshot and log', async () => {
      const others = Object.entries(data.folder).filter(([file]) => !file.startsWith('records.'));
      expect(await isRebuilt(sample, { ...data, folder: Object.fromEntries(others) })).toBe(true);
    });

    it('is restored from its backup, into memory', () =>
      checkBackup(sample, data, temporaryFolder()));
  });
});
