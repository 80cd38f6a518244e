/** Recognises LevelDB folders, and the files that `rxraft migrate` leaves in a converted one. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from '../../codec/checksum.js';
import { damaged, numberBytes, readNumber } from '../records.js';
import { StoreError } from '../store.js';
import { hasCode } from './system.js';

/** The subfolder that exists until a migration is complete. */
export const migrationPart = 'migration.part';

/** The subfolder that keeps the database after a migration. */
export const originalName = 'before-migration';

/** An empty file in a folder whose commands were converted to those of today's key-value store. */
export const keyValueMark = 'migrated-key-value';

export function hasDiskStore(names: readonly string[]): boolean {
  return names.some((name) => /^(log|lost)-\d/.test(name));
}

/** A `resync` of release 0.2 leaves LevelDB's files beside a newer store. */
export function needsMigration(names: readonly string[]): boolean {
  return names.includes(migrationPart) || (names.includes('CURRENT') && !hasDiskStore(names));
}

/**
 * Rejects with a StoreError 'version' that names the command. `isRaw`: the caller has its own
 * codecs, and so needs the bytes that LevelDB had.
 */
export async function rejectUnmigrated(folder: string, isRaw = false): Promise<void> {
  const names = await readdir(folder).catch((): string[] => []);
  if (needsMigration(names)) {
    const text = `it is a LevelDB folder: run "rxraft migrate --data ${folder}" first`;
    throw new StoreError('version', folder, text);
  }
  if (!isRaw || !names.includes(keyValueMark)) return;
  const original = join(folder, originalName);
  const text =
    'it was migrated as a key-value store. If your own program wrote it, run ' +
    `"rxraft migrate --kind program --data ${original}", and use that folder`;
  throw new StoreError('version', folder, text);
}

/**
 * `replica()` and a bare replica of release 0.1 wrote the same bytes, but need different snapshots.
 * So the migration converts the snapshot for `replica()`, and keeps its bytes in this file for a
 * store with the codec `snapshots`. The file is deleted at the first start with a later snapshot.
 */
export function rawSnapshotPath(folder: string, digest: string): string {
  return join(folder, `snapshot-${digest}.raw`);
}

export function packRawSnapshot(data: Uint8Array): Uint8Array {
  return Buffer.concat([numberBytes(crc32(data)), data]);
}

/** Resolves with null if the snapshot has no such file. */
export async function readRawSnapshot(folder: string, digest: string): Promise<Uint8Array | null> {
  const path = rawSnapshotPath(folder, digest);
  try {
    const bytes = await readFile(path);
    const data = new Uint8Array(bytes.subarray(8));
    if (readNumber(bytes.subarray(0, 8)) !== crc32(data)) throw damaged(path);
    return data;
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return null;
    throw error;
  }
}
