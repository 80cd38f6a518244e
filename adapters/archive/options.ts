/** The option `archive` of stores and apps. */
import { resolve, sep } from 'node:path';
import { ConfigError } from '../../lib/config.js';

/**
 * Keeps every write, so that `rxraft export --from FOLDER --at TIME` can read any past moment.
 *
 *     startApp(app, { archive: { folder: '/backup/shop', keepDays: 7 } });
 */
export interface ArchiveOptions {
  /** Keep it private: it has secrets and deleted data. Nodes may share it. */
  readonly folder: string;
  /** How far back every moment can be read. Default 7. */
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
