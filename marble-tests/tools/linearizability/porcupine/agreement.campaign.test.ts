/** Our checker and porcupine agree on seeded histories, of which about half are faulty. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, expect, it } from 'vitest';
import { checkHistory } from '../../../../adapters/tools/testing/linearizability/checker.js';
import type { Operation } from '../../../../adapters/tools/testing/linearizability/history.js';
import { Random } from '../../../../adapters/tools/testing/simulation/faults.js';
import { toCheckable } from '../../../clusters/chaos/history-file.js';
import { cleanUp, temporaryFolder } from '../../../clusters/processes/cluster.js';
import { seed } from '../../../search.js';
import { randomHistory } from '../random-history.js';
import { changeRead, reads, sequentialHistory } from '../sequential.js';
import { judge } from './judge.js';

afterEach(cleanUp);

/** Each of these changes one answer of a correct store. The history may still be linearizable. */
const faults: readonly ((history: Operation[], random: Random) => Operation[])[] = [
  // A read returns the value of another write of its key.
  (history, random) => {
    const read = random.pick(reads(history));
    const write = random.pick(history.filter(({ key, op }) => key === read?.key && op !== 'get'));
    return read === undefined ? history : changeRead(history, read, write?.value ?? null);
  },
  // A write is reported as failed.
  (history, random) => changeOne(history, random, 'put', { outcome: 'fail' }),
  // A delete is reported to have found nothing.
  (history, random) => changeOne(history, random, 'delete', { result: null }),
  // A cas is reported to have failed on a missing key.
  (history, random) => changeOne(history, random, 'cas', { outcome: 'fail', result: null }),
];

function changeOne(
  history: Operation[],
  random: Random,
  op: Operation['op'],
  change: Partial<Operation>,
): Operation[] {
  const chosen = random.pick(history.filter((each) => each.op === op && each.outcome === 'ok'));
  return history.map((each) => (each === chosen ? { ...each, ...change } : each));
}

/** Up to 100 operations with fractional times, and with some of the faults. */
function storeHistory(random: Random): Operation[] {
  const correct = sequentialHistory({
    seed: random.below(2 ** 31),
    operations: random.between(10, 100),
    clients: random.between(1, 8),
    keys: random.between(1, 3),
    values: random.pick([2, 5, Infinity]) ?? Infinity,
    unknown: random.pick([0, 0.05, 0.2]) ?? 0,
  });
  const chosen = faults.filter(() => random.chance(0.23));
  return chosen.reduce((history, fault) => fault(history, random), correct);
}

const toLines = (history: readonly Operation[]): string =>
  history.map((operation) => JSON.stringify(operation)).join('\n');

it('both checkers reject the same keys in 4,000 histories', async () => {
  const random = new Random(seed);
  const histories = [
    ...(await fc.sample(randomHistory, { seed, numRuns: 2000 })),
    ...Array.from({ length: 2000 }, () => storeHistory(random)),
  ];
  const folder = temporaryFolder();
  const paths = histories.map((history, at) => {
    const path = join(folder, `${at}`);
    writeFileSync(path, toLines(history));
    return path;
  });
  const verdicts = await judge(paths);
  let faulty = 0;
  for (const [at, history] of histories.entries()) {
    const { failures, operations } = checkHistory(history.map(toCheckable));
    const illegal = failures.map(({ key }) => key).sort();
    const message = `RXRAFT_SEED=${seed}, history ${at}:\n${toLines(history)}\nporcupine`;
    expect(verdicts[at], message).toEqual({ operations, illegal, undecided: [] });
    if (illegal.length > 0) faulty += 1;
  }
  console.log(`seed ${seed}: both agree on ${histories.length} histories, ${faulty} are faulty`);
  expect(faulty / histories.length).toBeGreaterThanOrEqual(0.4);
  expect(faulty / histories.length).toBeLessThanOrEqual(0.6);
});
