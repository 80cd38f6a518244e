/** The log of a stopped node is read in steps. */
import { expect, it } from 'vitest';
import { streamEntries } from '../../../adapters/node/server/log-stream.js';
import type { LogEntries } from '../../../lib/entries.js';
import { entriesOf, termAt } from '../../../lib/entries.js';

const large = { type: 'command', command: 600_000 } as const;
const log = entriesOf({ term: 1, index: 4 }, [large, large, { type: 'term', term: 3 }, large]);

it('reads the next megabyte only when the last one is used', async () => {
  const steps: string[] = [];
  const read = async (wanted: LogEntries) => {
    const indexes = [5, 6, 8].filter((at) => at > wanted.prevPosition.index && termAt(wanted, at));
    steps.push(`read ${indexes.join()}`);
    return new Map(indexes.map((at) => [at, Uint8Array.of(at)]));
  };
  for await (const { position, entry } of streamEntries(log, { read })) {
    steps.push(`${position.term}: ${entry.type === 'command' ? entry.command[0] : entry.type}`);
  }
  expect(steps).toEqual(['read 5,6', '1: 5', '1: 6', 'read 8', '3: term', '3: 8']);
});

it('fails instead of skipping a command', async () => {
  const entries = streamEntries(log, { read: async () => new Map() });
  await expect(entries.next()).rejects.toThrow('the log has lost entry 5');
});
