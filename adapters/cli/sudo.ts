/** Keeps the folder of a node usable for its owner after root has run a command on it. */
import {
  closeSync,
  constants,
  fchownSync,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { errorMessage } from '../errors.js';
import { exitCodes } from './output.js';

/** At the exit, gives the new files in the folder of `--data` to the owner of that folder. */
export function keepOwnerOfData(command: Command): void {
  const { data } = command.opts<{ data?: string }>();
  if (data === undefined || process.geteuid?.() !== 0) return;
  try {
    const { uid, gid } = statSync(data);
    if (uid === 0) return;
    const before = namesOfRoot(data);
    const isLog = (name: string): boolean => name.startsWith('log-');
    const isNewNode = ['node', 'start'].includes(command.name()) && !readdirSync(data).some(isLog);
    // The node itself runs as root, as in a container with a folder of its host.
    if (isNewNode || before.some(isLog)) return;
    process.once('exit', () => handOver(data, before, uid, gid));
  } catch {
    // The command creates the folder, or explains why it can't use it.
  }
}

function namesOfRoot(folder: string): string[] {
  return readdirSync(folder).filter((name) => {
    const found = lstatSync(join(folder, name), { throwIfNoEntry: false });
    return found?.uid === 0 && (found.isFile() || found.isDirectory());
  });
}

/** Follows no link and enters no subfolder: the owner could point those at any file. */
function handOver(folder: string, except: readonly string[], uid: number, gid: number): void {
  try {
    for (const name of namesOfRoot(folder).filter((each) => !except.includes(each))) {
      const file = openSync(join(folder, name), constants.O_NOFOLLOW | constants.O_NONBLOCK);
      const found = fstatSync(file);
      if (found.isDirectory() || found.nlink === 1) fchownSync(file, uid, gid);
      closeSync(file);
    }
  } catch (error) {
    const hint = `run chown -R ${uid}:${gid} on it (${errorMessage(error)})`;
    process.stderr.write(`rxraft: ${folder} has files of root: ${hint}\n`);
    process.exitCode ||= exitCodes.refused;
  }
}
