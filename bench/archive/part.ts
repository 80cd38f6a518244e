/** Measures what an archive costs an app, how far it lags, and how fast it is read. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { inFolder } from '../cluster/part.js';
import { elapsedMs } from '../on-disk/comments-node.js';
import type { Context, Part } from '../part.js';
import { alternate } from '../rounds.js';
import type { Heading, Row } from '../row.js';
import { rowOf } from '../row.js';
import { randomTransfers } from '../transfers/bank.js';
import { Contender } from '../transfers/contender.js';
import { behindMsAt, fillArchive, untilArchived } from './archives.js';

const program = fileURLToPath(new URL('../../adapters/cli/main.js', import.meta.url));
const part = 'archive';
const clients = 256;
/** A round must span several writes of the archive, which come once a second. */
const roundSeconds = 4;
const maxRounds = 5;
const sampleMs = 200;
const smallRecords = 50_000;

export const archivePart: Part = {
  name: part,
  about: 'transfers with and without an archive, its lag, and the time to read it',
  async run(context) {
    const rows = await inFolder((folder) => transfers('app', folder, context));
    rows.push(...(await inFolder((folder) => transfers('appOnDisk', folder, context))));
    return [...rows, await inFolder((folder) => growth(folder, context))];
  },
};

/** Both clusters have three nodes. In the first one, each node writes an archive. */
async function transfers(
  kind: 'app' | 'appOnDisk',
  folder: string,
  { effort, progress }: Context,
): Promise<Row[]> {
  const name = kind === 'app' ? 'in memory' : 'on disk';
  const archive = join(folder, 'archive');
  const archived = new Contender('with an archive', kind, 3);
  const plain = new Contender('without an archive', kind, 3);
  const next = randomTransfers(0);
  const rateOf = async (contender: Contender): Promise<number> =>
    (await contender.load(next, clients, roundSeconds * effort.share)).perSecond;
  const seen = { lagMs: 0, writeMs: 0 };
  // Both clusters are sampled, because that costs time.
  const round = (contender: Contender) => async (): Promise<number> => {
    const begin = performance.now();
    const rate = rateOf(contender).finally(() => {
      if (contender === archived) seen.writeMs += performance.now() - begin;
    });
    seen.lagMs = Math.max(seen.lagMs, await largestLagMs(contender.addresses, rate));
    return rate;
  };
  const rates: number[][] = [];
  try {
    await archived.start(folder, archive);
    await plain.start(folder);
    const rounds = Math.min(effort.rounds, maxRounds);
    const onRound = (at: number): void => progress(`${name}, round ${at} of ${rounds}`);
    rates.push(...(await alternate([archived, plain].map(round), { rounds, warmUp: 1 }, onRound)));
  } finally {
    await Promise.all([archived.stop(), plain.stop()]);
  }
  progress(`${name}, replay`);
  // Other commands would begin at the newest base, and so skip writes.
  const replayMs = await timeOf('verify', join(archive, 'n0'));
  const [own = [], values = []] = rates;
  const heading = (text: string, unit: Row['unit']): Heading => ({
    part,
    case: `${name}: ${text}`,
    unit,
  });
  return [
    rowOf(heading('transfers', 'perSecond'), own, { name: plain.name, values }),
    rowOf(heading('largest lag', 'ms'), [seen.lagMs]),
    rowOf(heading('replay', 'ms'), [replayMs], {
      name: 'the writes',
      values: [seen.writeMs],
    }),
  ];
}

/** Samples the nodes until the load has ended and all of it is archived. */
async function largestLagMs(addresses: readonly string[], load: Promise<unknown>): Promise<number> {
  const ended = load.then(() => true);
  let largest = 0;
  const sample = async (): Promise<number> => {
    const lagMs = Math.max(...(await Promise.all(addresses.map(behindMsAt))));
    largest = Math.max(largest, lagMs);
    return lagMs;
  };
  while (!(await Promise.race([ended, sleep(sampleMs, false)]))) await sample();
  await untilArchived(sample);
  return largest;
}

/** Exports the archives of two apps, of which one has ten times the records. */
async function growth(folder: string, { effort, progress }: Context): Promise<Row> {
  const small = Math.round(smallRecords * effort.share);
  const times: number[] = [];
  for (const records of [10 * small, small]) {
    progress(`${records} records`);
    const home = join(folder, String(records));
    const archive = await fillArchive(home, records);
    times.push(await timeOf('export', join(home, 'all.jsonl'), '--from', archive));
  }
  return rowOf({ part, case: `export of ${10 * small} records`, unit: 'ms' }, times.slice(0, 1), {
    name: `${small} records`,
    values: times.slice(1),
  });
}

/** Of a command of `rxraft`, with the start of its process. Rejects if the command fails. */
function timeOf(...args: string[]): Promise<number> {
  return elapsedMs(() => promisify(execFile)(process.execPath, [program, ...args]));
}
