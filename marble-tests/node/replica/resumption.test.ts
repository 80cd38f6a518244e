import { map } from 'rxjs';
import { it, vi } from 'vitest';
import { resumeAt, Resumption } from '../../../adapters/node/replica/state/resumption.js';
import type { StateMachineAction } from '../../../lib/action.js';
import { noCluster } from '../../../lib/cluster-config.js';
import { entriesOf, lastIndex } from '../../../lib/entries.js';
import { at } from '../../lib/alphabet.js';
import { marbles } from '../../marbles.js';

type Action = StateMachineAction<Uint8Array, string>;

const entry = { type: 'command', command: new Uint8Array() } as const;
const apply = (first: number, count = 1): Action => ({
  type: 'apply',
  entries: entriesOf(at(1, first - 1), Array<typeof entry>(count).fill(entry)),
});
const restore = (index: number, data: string): Action => ({
  type: 'restore',
  snapshot: { position: at(1, index), config: noCluster, data },
});

/** R, T, L: snapshots at 1, 3 and 4. 2 to 5: an entry. b: the entries 2 to 4. */
const actions = {
  R: restore(1, 'R'),
  T: restore(3, 'T'),
  L: restore(4, 'L'),
  b: apply(2, 3),
  ...Object.fromEntries([2, 3, 4, 5].map((index) => [index, apply(index)])),
};

it.each([
  ['replaces the snapshot and the entries up to 3', 'R-2-3-4', '----S-4'],
  ['divides the entries around it', 'R-b----5', '--(S4)-5'],
  ['replaces a snapshot at 3', 'T-4', 'S-4'],
  ['yields to a newer snapshot of the leader', 'R-2-L-5', '----L-5'],
])('a stored state S at 3 %s', (_, given, expected) =>
  marbles((m) => {
    const stored = new Resumption('R', { entries: 2, bytes: 0 }, vi.fn());
    const name$ = m.cold<Action>(given, actions).pipe(
      resumeAt<string>(at(1, 3), stored),
      map((action) => {
        if (action.type === 'restore')
          return action.snapshot.data === stored ? 'S' : action.snapshot.data;
        return action.type === 'apply' && action.entries.length === 1
          ? `${lastIndex(action.entries)}`
          : '?';
      }),
    );
    m.expect(name$).toBeObservable(expected);
  })(),
);
