/** Bugs of a node that keeps its records in a file. */
import type { Mutant } from '../mutant.js';

export const files: readonly Mutant[] = [
  {
    name: 'a snapshot replaces the log before the file has its entries',
    failure: 'G18',
    file: 'adapters/node/replica/file/filed-state.ts',
    before: 'await commits.flush();',
    after: '',
    scenario: { store: 'faults of the only file' },
  },
  {
    name: 'the applied position is saved apart from the records',
    failure: 'G18',
    file: 'adapters/node/replica/file/commits.ts',
    before: 'this.committed = position;',
    after: '[position, this.committed] = [this.committed ?? position, position];',
    scenario: { store: 'faults of the only file' },
  },
  {
    name: 'the head of the file is written apart from its pages',
    failure: 'G18',
    file: 'adapters/data/store/disk/pages.ts',
    before: 'pages.set(headId, await head());',
    after:
      'await this.file.write({ pages: new Map([[0, await head()]]), retired: [], freed: [] });',
    test: {
      file: 'data/store/pages.test.ts',
      title: 'G18: a commit writes the head and its pages in one atomic write',
    },
    because: 'rare',
  },
  {
    name: 'the sessions are not saved with the records',
    failure: 'C15',
    file: 'adapters/node/replica/file/checkpoint.ts',
    before: 'state.ownPieces()',
    after: 'state.ownPieces.call({ ...state, sessions: { pieces: () => [] } })',
    scenario: { store: 'faults of the file' },
  },
  {
    name: 'a node uses the file of another cluster',
    failure: 'G19',
    file: 'adapters/node/replica/file/checkpoint.ts',
    before: 'history !== log.storedHistory',
    after: 'false',
    scenario: { store: 'other histories' },
  },
  {
    name: 'a node uses a file whose position its log lacks',
    failure: 'G19',
    file: 'adapters/node/replica/file/checkpoint.ts',
    before: '!isInLog',
    after: 'false',
    scenario: { store: 'other histories' },
  },
  {
    name: 'the checksum of a page is not checked',
    failure: 'G19',
    file: 'adapters/data/store/disk/pages.ts',
    before: 'crc32(page) === checksum',
    after: 'true',
    scenario: { store: 'faults of the only file' },
  },
  {
    name: 'a snapshot reads pages that change meanwhile',
    failure: 'C12',
    file: 'adapters/data/store/disk/pages.ts',
    before: 'this.views.needs(block.id)',
    after: 'false',
    scenario: { store: 'faults of the file' },
  },
];
