/** Porcupine passes and fails long histories, on the same path as those of the chaos test. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import type { Operation } from '../../../../adapters/tools/testing/linearizability/history.js';
import { checkLinearizability } from '../../../clusters/chaos/check-linearizability.js';
import { HistoryFile } from '../../../clusters/chaos/history-file.js';
import { cleanUp, temporaryFolder } from '../../../clusters/processes/cluster.js';
import { seed } from '../../../search.js';
import { sequentialHistory } from '../sequential.js';

afterEach(cleanUp);

const sizes = { operations: 10_000, clients: 14, keys: 10, values: Infinity, unknown: 0.03 };
const correct = sequentialHistory({ seed, ...sizes });

function recorded(operations: readonly Operation[]): HistoryFile {
  const history = new HistoryFile(join(temporaryFolder(), 'history.jsonl'));
  for (const operation of operations) history.add(operation);
  history.flush();
  return history;
}

it('passes a correct history, and says how many operations it has judged', async () => {
  const { violations, summary } = await checkLinearizability(recorded(correct));
  expect(violations).toEqual([]);
  expect(summary).toMatch(new RegExp(`^porcupine: ${correct.length} operations .*, linearizable$`));
});

it('fails a history that ends with a stale read', async () => {
  const common = { client: 'late', key: 'key 3', outcome: 'ok' } as const;
  const history = recorded([
    ...correct,
    { ...common, op: 'put', value: 'old', call: 20_000, return: 20_001 },
    { ...common, op: 'put', value: 'new', call: 20_002, return: 20_003 },
    { ...common, op: 'get', result: 'old', call: 20_004, return: 20_005 },
  ]);
  expect((await checkLinearizability(history)).violations).toEqual([
    expect.stringContaining('no order explains these operations on "key 3"'),
    'porcupine: "key 3" is not linearizable',
  ]);
});

it('fails a correct history if the time runs out', async () => {
  // Porcupine tries all 2^40 sets of the other puts before it moves the first one to the end.
  const common = { client: 1, key: 'x', outcome: 'ok' } as const;
  const puts = Array.from({ length: 41 }, (_, at): Operation => {
    return { ...common, op: 'put', value: `${at}`, call: at, return: 50 };
  });
  const history = recorded([...puts, { ...common, op: 'get', result: '0', call: 51, return: 52 }]);
  const { violations } = await checkLinearizability(history, 50);
  expect(violations).toEqual(['porcupine: "x" is undecided']);
});

it.each([
  ['lacks operations', '', 'it read 0 of'],
  ['has an invalid line', '{"op":"increment"}', 'operation 1: invalid op "increment"'],
])('fails if the file %s', async (_, text, cause) => {
  const history = recorded(correct);
  writeFileSync(history.path, text);
  const { violations } = await checkLinearizability(history);
  expect(violations).toEqual([expect.stringContaining(cause)]);
});
