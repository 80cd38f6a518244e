/** The file of the option `onDisk`. Log and snapshot have all of its data. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { removeInSteps } from './folder.js';

export const recordsFileName = 'records.sqlite';

/** Includes the files that SQLite keeps beside it. */
export function isRecordsFile(name: string): boolean {
  return ['', '-wal', '-shm', '-journal'].some((end) => name === recordsFileName + end);
}

/** The caller has the lock of the folder. */
export async function removeRecordsFile(folder: string): Promise<void> {
  const names = (await readdir(folder)).filter(isRecordsFile);
  for (const name of names.sort()) await removeInSteps(join(folder, name));
}
