/** The archives that each version has written can be restored. See `formats.slow.test.ts`. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { withPast } from '../../adapters/data/archive/internal.js';
import { writeNewCluster } from '../../adapters/node/server/new-cluster.js';
import { freeAddresses } from '../free-addresses.js';
import type { Data } from './records.js';
import { base64, check, fromBase64, Records, releasesWithout } from './records.js';
import type { Sample } from './samples.js';
import { app, store } from './samples.js';

const samples = { store, app };
const records = new Records<Record<keyof typeof samples, Omit<Data, 'backup'>>>('archive.json');
const scratch = fs.mkdtempSync(join(tmpdir(), 'formats-'));
afterAll(() => fs.rmSync(scratch, { recursive: true }));
afterEach(() => vi.restoreAllMocks());

async function record(sample: Sample) {
  const archive = fs.mkdtempSync(join(scratch, 'archive-'));
  const [address = ''] = await freeAddresses(1);
  const node = sample(`${archive}.data`, address, 'formats', { archive: { folder: archive } });
  const facts = [await node.write('tea'), await node.write('milk')];
  await node.stop();
  const files = fs
    .readdirSync(archive, { recursive: true, encoding: 'utf8' })
    .filter((name) => fs.statSync(join(archive, name)).isFile())
    .map((name) => [name, base64(fs.readFileSync(join(archive, name)))] as const);
  return { folder: Object.fromEntries(files), facts };
}

it('this version has a record: commit the new file', async () => {
  const both = async () => ({ store: await record(store), app: await record(app) });
  expect(await records.addIfMissing(both)).toBe(false);
});

it('each release since 0.5 has a record', () => {
  expect(releasesWithout(records.versions)).toEqual(['0.1.0', '0.2.0', '0.3.0', '0.4.0']);
});

describe.each(records.versions)('version %s', (of) => {
  it.each(['store', 'app'] as const)('has an archive that restores its %s', async (kind) => {
    const data = records.read(of)[kind];
    const archive = fs.mkdtempSync(join(scratch, 'read-'));
    for (const [name, text] of Object.entries(data.folder)) {
      fs.mkdirSync(dirname(join(archive, name)), { recursive: true });
      fs.writeFileSync(join(archive, name), fromBase64(text));
    }
    const folder = `${archive}.restored`;
    await withPast(archive, {}, (past) => {
      expect(past.isApp).toBe(kind === 'app');
      const source = { ...past.position, time: new Date().toISOString() };
      return writeNewCluster({ folder, cluster: 'new', id: 'a', pieces: past.snapshot(), source });
    });
    await check(samples[kind], data, folder, 'new');
  });
});
