/** Bugs of the archive. */
import type { Mutant } from '../mutant.js';

export const archives: readonly Mutant[] = [
  {
    name: 'a snapshot replaces entries that the archive lacks',
    failure: 'G20',
    file: 'adapters/node/replica/state/snapshots.ts',
    before: 'await this.archiver.catchUp();',
    after: ';',
    scenario: { store: 'faults of the only file' },
  },
  {
    name: 'a gap in the archive has no name',
    failure: 'G20',
    file: 'adapters/data/archive/writer.ts',
    before: 'hasGap ? gap.first : undefined',
    after: 'undefined',
    scenario: { store: 'jumping clocks' },
  },
  {
    name: 'a file of the archive gets its name before it is synced',
    failure: 'G20',
    file: 'adapters/data/archive/files.ts',
    before: 'await file.datasync();\n    } finally',
    after: '} finally',
    scenario: { store: 'faults of the only file' },
  },
];
