/** The file of the option `onDisk`. Log and snapshot have all of its data. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isRecordsFile, recordsFileName, removeInSteps } from './folder.js';

export { isRecordsFile, recordsFileName };

/** The caller has the lock of the folder. */
export async function removeRecordsFile(folder: string): Promise<void> {
  const names = (await readdir(folder)).filter(isRecordsFile);
  for (const name of names.sort()) await removeInSteps(join(folder, name));
}
