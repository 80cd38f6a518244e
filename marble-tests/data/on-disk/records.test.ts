import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { recordsFileName } from '../../../adapters/storage/disk/records-file.js';
import { sqliteFile } from '../../../adapters/storage/disk/sqlite-file.js';
import { fill, name, recordsAcceptance } from '../store/records-acceptance.js';
import { recordsIn, withSmallCache } from '../store/records-in-file.js';

let folder: string;
let opened: ReturnType<typeof recordsIn>;
const files = () => readdirSync(folder).map((each) => statSync(join(folder, each)));
const bytes = () => files().reduce((sum, { size }) => sum + size, 0);

withSmallCache();
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'rxraft-records-'));
  opened = recordsIn(await sqliteFile(folder)(false));
});
afterEach(async () => {
  await opened.pages.close();
  rmSync(folder, { recursive: true });
});

recordsAcceptance(
  () => opened.records,
  () => opened.commit(),
);

it('hides its files from other users', () => {
  expect(files().map(({ mode }) => mode & 0o777)).toEqual([0o600, 0o600]);
});

it('returns the room of deleted records to the system', async () => {
  fill(opened.records, 20_000, 500);
  await opened.commit();
  expect(bytes()).toBeGreaterThan(10e6);
  for (let key = 0; key < 19_000; key += 1) opened.records.delete(name(key));
  await opened.commit();
  await expect.poll(bytes).toBeLessThan(2e6);
});

it('remembers retired pages until they are freed', async () => {
  await opened.pages.close();
  const first = await sqliteFile(folder)(true);
  const pages = new Map([7, 8].map((id) => [id, Uint8Array.of(id)]));
  await first.write({ pages, retired: [7, 8], freed: [7] });
  await first.close();
  const next = await sqliteFile(folder)(false);
  opened = recordsIn(next);
  expect([next.retired, next.read(7), next.read(8)]).toEqual([[8], null, Uint8Array.of(8)]);
});

it('reports a file of other bytes as damaged, and replaces it on request', async () => {
  await opened.pages.close();
  writeFileSync(join(folder, recordsFileName), 'text'.repeat(5000));
  await expect(sqliteFile(folder)(false)).rejects.toMatchObject({ reason: 'damaged' });
  opened = recordsIn(await sqliteFile(folder)(true));
  await opened.commit();
  expect(opened.faults).toEqual([]);
});
