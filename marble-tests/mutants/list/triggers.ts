/** Bugs in triggers and their passes. */
import type { Mutant } from '../mutant.js';

export const triggers: readonly Mutant[] = [
  {
    name: 'a trigger sees a write beyond the cursor, and sees the record again in its pass',
    failure: 'E12',
    file: 'adapters/data/app/leader/triggers/trigger-entries.ts',
    before: 'return id >= next;',
    after: 'return false;',
    scenario: { shop: 'deploys to all nodes at once' },
  },
  {
    name: 'a trigger misses its own write to an earlier record of the same batch',
    failure: 'E9',
    file: 'adapters/data/app/leader/triggers/trigger-queue.ts',
    before: 'pass?.key === cursorKey(each)',
    after: 'false',
    scenario: { shop: 'deploys to all nodes at once' },
  },
  {
    name: 'a write stays if its command catches the throw of a trigger',
    failure: 'E11',
    file: 'adapters/data/app/leader/triggers/trigger-queue.ts',
    before: 'draft.atomically(',
    after: '((work) => work())(',
    scenario: { shop: 'deploys to all nodes at once' },
  },
  {
    name: 'a leader without triggers lets a write pass one by',
    failure: 'E9',
    file: 'adapters/data/app/data/triggers.ts',
    before: 'for (const each of this.stored) if (each.table === table) return true;',
    after: '',
    scenario: { shop: 'rolling deploys and rollbacks' },
  },
];
