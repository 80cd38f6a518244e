import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { isCopy, saveIdentity } from '../../../adapters/storage/disk/copy-detection.js';

it('a folder keeps its identity when it is written or renamed, but not when it is copied', async () => {
  const parent = mkdtempSync(join(tmpdir(), 'rxraft-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const [first, renamed, copy] = [join(parent, 'a'), join(parent, 'b'), join(parent, 'c')];
  mkdirSync(first);
  writeFileSync(join(first, 'acknowledged'), '1');
  await saveIdentity(first, 1);
  writeFileSync(join(first, 'acknowledged'), '2');
  renameSync(first, renamed);
  cpSync(renamed, copy, { recursive: true, preserveTimestamps: true });
  expect([await isCopy(renamed), await isCopy(copy)]).toEqual([false, true]);
  await saveIdentity(renamed, 2);
  // Keeps the inodes, as `cp` does.
  for (const name of readdirSync(copy)) copyFileSync(join(copy, name), join(renamed, name));
  expect(await isCopy(renamed)).toBe(true);
  await saveIdentity(renamed, 3);
  expect(await isCopy(renamed)).toBe(false);
});
