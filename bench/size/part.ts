/**
 * Writes while snapshots are taken, by the size of the state. Then a restart, and the catch-up of a
 * node with an empty disk, both while the writes go on.
 */
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { errorMessage } from '../../adapters/errors.js';
import type { RaftContender } from '../cluster/contender.js';
import { eventually } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import { programs, rxraftCluster } from '../cluster/rxraft.js';
import type { Context, Part } from '../part.js';
import { etcdCluster } from '../peers/etcd.js';
import type { Row } from '../row.js';
import type { State } from './states.js';
import { describeState, fill, flagsOf, parseState, write } from './states.js';

/** The number of keys, and the bytes of each value. */
const allStates = [
  '10000x1000',
  '100000x1000',
  '500000x1000',
  '2000000x1000',
  '100x100000',
  '20000x100000',
  '1000000x16',
];

const secondsOfWrites = 20;

const startRxraft = (folder: string): Promise<RaftContender> =>
  rxraftCluster(folder, 'rxraft', {
    program: ['--import', new URL('pause-probe.js', import.meta.url).href, ...programs.keyValue],
    flagsOf,
  });

export const sizePart: Part = {
  name: 'size',
  about: 'p99 of 300 puts a second while snapshots are taken, by the size of the state',
  run: async (context) => {
    const { states = context.effort.share < 1 ? ['1000x1000'] : allStates } = context;
    const rows: Row[] = [];
    for (const state of states.map(parseState)) {
      for (const start of [startRxraft, etcdCluster]) {
        await inFolder(async (folder) => {
          const cluster = await start(folder, context);
          if (cluster === null) return;
          const name = `${cluster.name}, ${describeState(state)}`;
          try {
            rows.push(await measure(name, cluster, state, context));
          } catch (error) {
            context.note(`${name} failed: ${errorMessage(error)}`);
          }
          cluster.stop();
          await Promise.allSettled(cluster.processes.map(({ ended }) => ended));
        });
      }
    }
    return rows;
  },
};

async function measure(
  name: string,
  cluster: RaftContender,
  state: State,
  { progress, effort }: Context,
): Promise<Row> {
  const { snapshot } = cluster;
  const term = await cluster.term();
  progress(`${name}: writing the state`);
  await fill(cluster, state);
  await write(cluster, state, 5 * effort.share);
  progress(`${name}: writes while snapshots are taken`);
  if (snapshot) await longestPauseMs(cluster);
  const writing = write(cluster, state, secondsOfWrites * effort.share);
  const [{ p50Ms, p99Ms, longestMs }, snapshots] = snapshot
    ? await repeatDuring(writing, snapshot)
    : [await writing, 0];
  const more = {
    'p50 ms': p50Ms,
    'longest ms': longestMs,
    ...(snapshot && { snapshots, 'longest turn, CPU ms': await longestPauseMs(cluster) }),
    'peak memory MB': Math.max(...cluster.processes.map((each) => each.peakMB())),
    'disk MB': Math.max(...cluster.folders.map(diskMB)),
  };
  progress(`${name}: restart and catch-up`);
  const writeOneSecond = () => write(cluster, state, 1);
  const [restartMs] = await repeatDuring(cluster.restart('kept'), writeOneSecond);
  const [catchUpMs] = await repeatDuring(cluster.restart('empty'), writeOneSecond);
  const elections = (await cluster.term()) - term;
  return {
    part: 'size',
    case: name,
    unit: 'ms',
    value: p99Ms,
    more: { ...more, 'restart s': restartMs / 1000, 'catch-up s': catchUpMs / 1000, elections },
  };
}

/** Repeats the step until the work is done. Resolves with its result, and the number of steps. */
function repeatDuring<T>(work: Promise<T>, step: () => Promise<unknown>): Promise<[T, number]> {
  const done = new AbortController();
  const repeat = async (): Promise<number> => {
    let steps = 0;
    for (; !done.signal.aborted; steps += 1) await step();
    return steps;
  };
  return Promise.all([work.finally(() => done.abort()), repeat()]);
}

/** Of all nodes, since the last call: see `pause-probe.ts`. */
async function longestPauseMs({ processes, folders }: RaftContender): Promise<number> {
  const files = folders.map((folder) => `${folder}.pause`);
  for (const file of files) rmSync(file, { force: true });
  for (const { pid } of processes) process.kill(pid, 'SIGUSR2');
  const texts = files.map((file) => eventually(async () => readFileSync(file, 'utf8') || null));
  return Math.max(...(await Promise.all(texts)).map(Number));
}

function diskMB(folder: string): number {
  const blocks = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((name) => statSync(join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0)
    .reduce((sum, each) => sum + each, 0);
  return (blocks * 512) / 1e6;
}
