/** Comparisons of two reducers on a log. */
import { describe, expect, it } from 'vitest';
import { codecsOf } from '../../../adapters/node/reducer/codecs.js';
import type { LogEntries } from '../../../lib/entries.js';
import { appendEntries, emptyEntries, positionedEntries } from '../../../lib/entries.js';
import { formatRehearsal } from '../../../adapters/tools/cli/rehearse/rehearse-reducer.js';
import type { LogItem } from '../../../adapters/node/replica/requests/command-log.js';
import { packBatch } from '../../../adapters/node/replica/requests/command-log.js';
import { ReducerMachine } from '../../../adapters/node/reducer/machine.js';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';
import type {
  Rehearsal,
  RehearsalOptions,
} from '../../../adapters/node/reducer/checks/rehearsal.js';
import { rehearse } from '../../../adapters/node/reducer/checks/rehearsal.js';

type Sum = (sum: number, by: number) => { readonly state: number; readonly result: unknown };
const add: Sum = (sum, by) => ({ state: sum + by, result: null });
const previous = { initialState: 0, reducer: add };

/** Compares with `add`, on a log that adds 1 to 9 after a snapshot of the sum 100. */
async function compare(
  reducer: Sum,
  more: Partial<RehearsalOptions> = {},
  lastItems: readonly LogItem[] = [],
): Promise<Rehearsal> {
  const codecs = codecsOf<unknown, unknown>();
  const application = new ReducerMachine<unknown, unknown, unknown>(
    { initialState: 100, reducer: add as never },
    codecs,
  );
  let entries: LogEntries<Uint8Array> = emptyEntries({ index: 10, term: 1 });
  for (let by = 1; by <= 9; by += 1) {
    const item = { requestId: null, command: codecs.commands.encode(by) };
    entries = appendEntries(entries, {
      type: 'command',
      command: packBatch(by < 9 ? [item] : [item, ...lastItems]),
    });
  }
  const pieces = [...new ReplicatedState(application).snapshot()];
  const options = { version: 2, initialState: 0, reducer: reducer as never, previous, ...more };
  return rehearse({ pieces, entries: [...positionedEntries(entries)] }, options);
}

describe('a rehearsal', () => {
  it('finds no difference between reducers that do the same', async () => {
    const rehearsal = await compare((sum, by) => ({ state: by + sum, result: null }));
    expect(formatRehearsal(rehearsal)).toBe('The reducers do the same with all 9 commands.\n');
  });

  it.each<[string, Sum, string]>([
    [
      'another result',
      (sum, by) => ({ state: sum + by, result: by === 7 ? 'seven' : null }),
      "entry 17 on, in the result:\n\n  command    7\n  version 1  null\n  version 2  'seven'\n",
    ],
    [
      'an exception',
      (sum, by) => {
        if (by > 4) throw new RangeError('too much');
        return add(sum, by);
      },
      'entry 15 on, in the result:\n\n  command    5\n  version 1  null\n  version 2  throws too much\n',
    ],
    [
      'another state',
      (sum, by) => ({ state: sum + by + (sum > 110 ? 1 : 0), result: null }),
      'entry 16 on, in the state:\n\n  command    6\n  version 1  null\n  version 2  null\n',
    ],
  ])('names the first entry with %s', async (_, reducer, text) => {
    const shown = formatRehearsal(await compare(reducer));
    expect(shown).toBe(`The reducers differ from log ${text}`);
  });

  it('does not compare states that the new version has converted', async () => {
    const more = { initialState: 1, migrate: (sum: number) => sum + 1 };
    const doubled: Sum = (sum, by) => ({ state: sum + 2 * by, result: null });
    expect(formatRehearsal(await compare(doubled, more))).toBe(
      'The reducers give the same results for all 9 commands.\n' +
        'Their states were not compared, because the new version has migrate.\n',
    );
  });

  it('refuses a reducer with the version that is active already', async () => {
    const doubled: Sum = (sum, by) => ({ state: sum + 2 * by, result: null });
    const rehearsal = compare(doubled, { version: 1, previous: undefined as never });
    await expect(rehearsal).rejects.toThrow('version: 1 is active in this data already');
  });

  it('refuses a version that was activated after the snapshot', async () => {
    await expect(compare(add, {}, [{ version: 2 }])).rejects.toThrow('version: 2 is active');
  });
});
