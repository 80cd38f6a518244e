/** Recognises the LevelDB folders of the first release, which `rxraft migrate` converts. */
import { readdir } from 'node:fs/promises';
import { StoreError } from '../store.js';

/** The subfolder that exists until a migration is complete. */
export const migrationPart = 'migration.part';

/** A `resync` of release 0.2 leaves LevelDB's files beside a newer store. */
export function needsMigration(names: readonly string[]): boolean {
  const hasNewerStore = names.some((name) => /^(log|lost)-\d/.test(name));
  return names.includes(migrationPart) || (names.includes('CURRENT') && !hasNewerStore);
}

/** Rejects with a StoreError 'version' that names the command. */
export async function rejectUnmigrated(folder: string): Promise<void> {
  if (!needsMigration(await readdir(folder).catch(() => []))) return;
  const text = `it has the format of release 0.1: run "rxraft migrate --data ${folder}" first`;
  throw new StoreError('version', folder, text);
}
