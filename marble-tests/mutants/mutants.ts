/** All planted bugs. */
import { apps } from './list/apps.js';
import { archives } from './list/archives.js';
import { changes } from './list/changes.js';
import { defects } from './list/defects.js';
import { disks } from './list/disks.js';
import { files } from './list/files.js';
import { holds } from './list/holds.js';
import { ownData } from './list/own-data.js';
import { pieces } from './list/pieces.js';
import { rooms } from './list/rooms.js';
import { stores } from './list/stores.js';
import { triggers } from './list/triggers.js';
import type { Mutant } from './mutant.js';

export const mutants: readonly Mutant[] = [
  ...defects,
  ...disks,
  ...pieces,
  ...changes,
  ...apps,
  ...rooms,
  ...files,
  ...archives,
  ...triggers,
  ...holds,
  ...ownData,
  ...stores,
];

/** The change of a planted bug in `list/`, for another test that must find it. */
export function existing(name: string): Pick<Mutant, 'name' | 'file' | 'before' | 'after'> {
  const mutant = mutants.find((each) => each.name === name);
  if (mutant === undefined) throw new Error(`no planted bug is named "${name}"`);
  return mutant;
}
