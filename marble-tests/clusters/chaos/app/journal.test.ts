import { expect, it } from 'vitest';
import type { Entry } from './journal.js';
import { checkJournal } from './journal.js';

const [one, two] = [{ id: 'a#1' }, { id: 'a#2' }];
const due = (call: Entry, dueAt: number): Entry => ({ ...call, dueAt });
const fired = (call: Entry, firedAt: number): Entry => ({ ...call, firedAt });

it.each<[string, Entry[], string]>([
  ['is applied after #2', [two, one], 'unknown'],
  ['was applied, and is now applied', [one, one], '1'],
  ['is now reported as not applied', [one], 'notApplied'],
  ['is not committed', [two], '1'],
  ['does not fire', [due(one, 5)], '1'],
  ['fires early', [due(one, 5), fired(one, 4)], '1'],
  ['is not pending', [due(one, 5), fired(one, 5), fired(one, 5)], '1'],
  ['fires before a#1', [due(one, 5), due(two, 5), fired(two, 5), fired(one, 5)], '1'],
  ['fires before a#2', [due(one, 5), due(two, 4), fired(one, 5), fired(two, 5)], '1'],
  ['a field is lost', [one, two].map((call) => ({ ...call, stamps: 0 })), '1'],
])('the check of a journal reports "%s"', (rule, journal, outcome) => {
  const violations = checkJournal(journal, new Map([[one.id, outcome]]));
  expect(violations).toEqual([expect.stringContaining(rule)]);
});
