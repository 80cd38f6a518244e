/** The option `archive` of stores and apps. */
import { resolve, sep } from 'node:path';
import { ConfigError } from '../../../lib/index.js';

/**
 * Saves every write in a folder, so that `rxraft export --from FOLDER --at TIME` can read any past
 * moment. The node adds its new writes each second. If the folder is slow, full or missing, the
 * node keeps serving, and warns. Give the option to at least two nodes.
 *
 * - A node writes up to 86,400 uncompressed files a day.
 * - If a snapshot removes entries from the log before they are archived, the archive has a gap, and
 *   `rxraft` reads those moments from the subfolder of another node.
 * - Give a node that runs on a copied data folder no archive, or another folder.
 * - A node that starts with a date far in the future deletes the files that then seem old.
 * - If you mount the archive's disk while the node runs, the archive that the node has written
 *   meanwhile stays hidden under the mount point, where nothing deletes it.
 * - A missing disk raises no alarm at the first start with an empty or restored data folder, so
 *   check the mount yourself.
 *
 * @example
 * ```ts
 * import { startApp } from 'rxraft/app/node';
 *
 * declare const shop: Parameters<typeof startApp>[0];
 *
 * startApp(shop, { archive: { folder: '/backup/shop', keepDays: 7 } });
 * ```
 */
export interface ArchiveOptions {
  /**
   * A folder outside of the node's data folder, best on another disk. The node creates it, and
   * several nodes may share it. Keep it private: it has secrets and deleted data, unencrypted.
   */
  readonly folder: string;
  /**
   * For how many days back every moment can be read. Fractions are allowed. Deleted data stays up
   * to a day longer, and longer still on a node that gets no writes. Default 7.
   */
  readonly keepDays?: number | undefined;
}

export interface ArchiveSettings {
  readonly folder: string;
  readonly keepMs: number;
  readonly dataFolder: string;
}

export const dayMs = 86_400_000;

/** Throws a ConfigError. */
export function archiveSettings(given: unknown, dataFolder: string): ArchiveSettings {
  const { folder, keepDays = 7, ...rest } = Object(given) as Record<string, unknown>;
  if (typeof folder !== 'string' || folder === '') {
    throw new ConfigError('archive', "give a folder, as in { folder: '/backup/shop' }");
  }
  const [other] = Object.keys(rest);
  if (other !== undefined) {
    throw new ConfigError('archive', `it has folder and keepDays, but not ${other}`);
  }
  if (typeof keepDays !== 'number' || !(keepDays > 0)) {
    throw new ConfigError('archive', 'give keepDays as a number above 0');
  }
  if (/^\w{2,}:\/\//.test(folder)) {
    throw new ConfigError(
      'archive',
      'give a folder instead of a URL, and copy it with a sync tool',
    );
  }
  if ((resolve(folder) + sep).startsWith(resolve(dataFolder) + sep)) {
    throw new ConfigError('archive', 'give a folder outside of the data folder of the node');
  }
  return { folder: resolve(folder), keepMs: keepDays * dayMs, dataFolder: resolve(dataFolder) };
}
