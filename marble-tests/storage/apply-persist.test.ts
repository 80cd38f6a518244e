import { expect, it } from 'vitest';
import { applyPersist } from '../../adapters/storage/index.js';
import type { StorageAction } from '../../lib/index.js';
import { clusterOf, entriesOf, origin } from '../../lib/index.js';

const none = {
  type: 'persist',
  sequence: 1,
  hardState: null,
  entries: null,
  snapshot: null,
} as const;
const after = (index: number, commands: string) =>
  entriesOf(
    { ...origin, index },
    Array.from(commands, (command) => ({ type: 'command', command }) as const),
  );
const snapshot = { position: { term: 0, index: 1 }, config: clusterOf(['a']), data: 'a' };
const hardState = { currentTerm: 2, votedFor: 'b' };
const actions: StorageAction<string, string>[] = [
  { ...none, hardState, entries: after(0, 'abc') },
  { ...none, snapshot },
  { ...none, entries: after(2, 'xy') },
];

it('gives the same content for actions one by one and together', () => {
  const content = { generation: 3, ...hardState, snapshot, entries: after(1, 'bxy') };
  expect(applyPersist({ generation: 3 }, actions)).toEqual(content);
  expect(actions.reduce<object>(applyPersist, { generation: 3 })).toEqual(content);
});

it('refuses a gap, and leaves the saved content as it was', () => {
  const saved = applyPersist({}, actions.slice(0, 1));
  const before = structuredClone(saved);
  const withGap = [...actions, { ...none, entries: after(9, 'z') }];
  expect(() => applyPersist(saved, withGap)).toThrow(RangeError);
  expect(saved).toEqual(before);
});
