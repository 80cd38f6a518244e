/** Each removes one rule by which a store shows whose data it has. */
import type { Mutant } from '../mutant.js';

const marks = 'adapters/storage/disk/own-marks.ts';
const copies = 'storage/disk/copies.slow.test.ts';
const seeds = 'storage/disk/seeds.slow.test.ts';

const removed: readonly [
  name: string,
  file: string,
  before: string,
  after: string,
  testFile: string,
  title: string,
][] = [
  [
    'a new folder gets no identity',
    marks,
    'actions.some(isOfCore)',
    'false',
    copies,
    'the copy of a single voter starts',
  ],
  [
    'a seeded folder gets an identity',
    marks,
    'actions.some(isOfCore)',
    'true',
    copies,
    'a seeded folder may be copied to its machine',
  ],
  [
    'opening a copy makes it the original',
    marks,
    '!this.isCopy && !this.hasIdentity',
    '!this.hasIdentity',
    copies,
    'a copy stays one when it is read',
  ],
  [
    'any write makes a copy the original',
    marks,
    ' && !hardState.isCopy',
    '',
    copies,
    'a copy beside a leader ends with the steps',
  ],
  [
    'the id of a seeded cluster ignores its source',
    'adapters/storage/seed-store.ts',
    'digestOf(seed));',
    "'');",
    seeds,
    'a voter with a seed from another source ends',
  ],
  [
    'a seeded cluster skips no index',
    'adapters/codec/shown-position.ts',
    ' + seeds * skippedIndexes',
    '',
    seeds,
    'cursors on loop grow over seeds',
  ],
];

export const stores: readonly Mutant[] = removed.map(
  ([name, file, before, after, testFile, title]) => ({
    name,
    failure: 'G11',
    file,
    before,
    after,
    test: { file: testFile, title },
    because: 'scripted',
  }),
);
