/** Keeps the folder of a node usable for its owner after root has run a command on it. */
import { constants, lstatSync, openSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { errorMessage } from '../../../errors.js';
import { changeOwner, stablePath } from './ownership.js';
import { exitCodes } from './output.js';

/** At the exit, gives the new files in the folder of `--data` to the owner of that folder. */
export function keepOwnerOfData(command: Command): void {
  const { data } = command.opts<{ data?: string }>();
  if (data === undefined || process.geteuid?.() !== 0) return;
  try {
    const folder = stablePath(data, openSync(data, constants.O_DIRECTORY));
    const { uid, gid } = statSync(folder);
    if (uid === 0) return;
    const before = namesOfRoot(folder);
    const isLog = (name: string): boolean => name.startsWith('log-');
    const isNewNode = ['node', 'start'].includes(command.name()) && !readdirSync(data).some(isLog);
    // The node itself runs as root, as in a container with a folder of its host.
    if (isNewNode || before.some(isLog)) return;
    process.once('exit', () => {
      try {
        const added = namesOfRoot(folder).filter((name) => !before.includes(name));
        for (const name of added) changeOwner(join(folder, name), uid, gid);
      } catch (error) {
        const hint = `run chown -R ${uid}:${gid} on it (${errorMessage(error)})`;
        process.stderr.write(`rxraft: ${data} has files of root: ${hint}\n`);
        process.exitCode ||= exitCodes.refused;
      }
    });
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
