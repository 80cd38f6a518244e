/**
 * Tells a lost archive from a first one, by two empty files:
 *
 *     DATA/archived-CHECKSUM       the node has archived to the subfolder whose path has this sum
 *     HISTORY/NODE/begun-again     this subfolder replaces one that the node did not find
 *
 * The second file is the alarm. It is in the archive, so it lasts through restarts, a mounted disk
 * hides it, and it shows again if that disk is missing a second time.
 */
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from '../../codec/internal.js';
import { fileMode, readMarks, syncFolder, writeMark } from '../../storage/disk/internal.js';
import { namesIn } from './files.js';

const begunAgain = 'begun-again';

const sumOf = (subfolder: string): number => crc32(Buffer.from(subfolder));

export async function hasArchivedTo(dataFolder: string, subfolder: string): Promise<boolean> {
  return (await readMarks(dataFolder, 'archived')).some(([sum]) => sum === sumOf(subfolder));
}

/** Replaces the note of another subfolder. */
export async function noteArchived(dataFolder: string, subfolder: string): Promise<void> {
  if (await hasArchivedTo(dataFolder, subfolder)) return;
  await writeMark(dataFolder, 'archived', [sumOf(subfolder)]);
}

export async function markBegunAgain(subfolder: string): Promise<void> {
  await (await open(join(subfolder, begunAgain), 'a', fileMode)).close();
  await syncFolder(subfolder);
}

/** The alarm of a subfolder, if it has one. It follows the id of the node. */
export async function lossNotice(subfolder: string): Promise<string | undefined> {
  if (!(await namesIn(subfolder)).includes(begunAgain)) return undefined;
  const advice = `mount its disk, or accept the loss and delete ${join(subfolder, begunAgain)}`;
  return `has not found its earlier archive, and writes a new one: ${advice}`;
}
