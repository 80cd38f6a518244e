import { afterEach, describe, expect, it, vi } from 'vitest';
import { byteCodec } from '../../adapters/codec/values.js';
import { noteAcknowledged } from '../../adapters/compat/level/acknowledged.js';
import { levelStore, ownerOf } from '../../adapters/compat/paths/level-store.js';
import { migrate } from '../../adapters/compat/level/migrate.js';
import { storageAcceptance } from '../../adapters/testing/storage-acceptance.js';
import { cleanUp, temporaryFolder } from '../cluster/cluster.js';

const owner = { cluster: 'test', node: 'a' };
const open = (folder: string) =>
  levelStore({ ...owner, folder, commands: byteCodec, snapshots: byteCodec });

afterEach(async () => {
  vi.doUnmock('classic-level');
  await cleanUp();
});

describe('levelStore', () => {
  const test = (name: string, body: () => void | Promise<void>) =>
    it(name, async () => expect(await body()).toBeUndefined());
  storageAcceptance(test, () => {
    const folder = temporaryFolder();
    return { open: () => open(folder) };
  });

  it('refuses a database that lacks an acknowledged batch, and so does migrate', async () => {
    const folder = temporaryFolder();
    await (await open(folder)).close();
    noteAcknowledged(folder, 2);
    await expect(open(folder)).rejects.toMatchObject({ reason: 'missing' });
    await expect(migrate(folder)).rejects.toMatchObject({ reason: 'missing' });
    expect(await ownerOf(folder)).toEqual(owner);
  });

  it('refuses a migrated folder', async () => {
    const folder = temporaryFolder();
    await (await open(folder)).close();
    await migrate(folder);
    await expect(open(folder)).rejects.toMatchObject({ reason: 'version' });
  });

  it('names the package that is missing', async () => {
    vi.doMock('classic-level', () => Promise.reject(new Error('not installed')));
    await expect(open(temporaryFolder())).rejects.toThrow('npm install classic-level');
  });
});
