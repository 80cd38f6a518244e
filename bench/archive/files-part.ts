/** Reads and verifies the archive of a week, and one of a tenth of its files, in a small heap. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { inFolder } from '../cluster/part.js';
import type { Context, Part } from '../part.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import { writeSmallFiles } from './small-files.js';
import type { Run } from './small-heap.js';
import { heapMB, runCommand } from './small-heap.js';

const part = 'archive-files';
const smallFiles = 60_000;
const filesPerDay = 86_400;
const maxRounds = 3;

export const archiveFilesPart: Part = {
  name: part,
  about: `get and verify on archives of 60,000 and 600,000 files, in a heap of ${heapMB} MB`,
  run: (context) =>
    inFolder((folder) => {
      // `inFolder` would list all files at once.
      const remove = (): void => rmSync(join(folder, 'all'), { recursive: true, force: true });
      return measure(folder, context).finally(remove);
    }),
};

async function measure(folder: string, { effort, progress }: Context): Promise<Row[]> {
  const small = Math.round(smallFiles * effort.share);
  const pathOf = (files: number): string => join(folder, 'all', String(files));
  for (const last of [10 * small, small]) {
    progress(`writing ${last} files`);
    const days = Math.floor(last / filesPerDay);
    const bases = Array.from({ length: days }, (_, day) => (day + 1) * filesPerDay);
    await writeSmallFiles(join(pathOf(last), 'history', 'a'), { last, bases });
  }
  const compare = async (name: string, run: (files: number) => Promise<Run>) => {
    const [many, few]: [Run[], Run[]] = [[], []];
    for (let round = 1; round <= Math.min(effort.rounds, maxRounds); round += 1) {
      progress(`${name}, round ${round}`);
      const [long, short] = await beside(run(10 * small), () => run(small));
      many.push(long);
      few.push(short);
    }
    const row = (text: string, unit: 'ms' | 'MB', field: keyof Run): Row =>
      rowOf(
        { part, case: `${text}, ${10 * small} files`, unit },
        many.map((each) => each[field]),
        { name: `${small} files`, values: few.map((each) => each[field]) },
      );
    return [row(name, 'ms', 'ms'), row(`${name}: peak memory`, 'MB', 'peakMB')];
  };
  const get = (files: number): Promise<Run> =>
    runCommand(String(files), 'get', 'k', '--from', pathOf(files));
  const verify = (files: number): Promise<Run> => runCommand('complete', 'verify', pathOf(files));
  return [...(await compare('get', get)), ...(await compare('verify', verify))];
}

/** Repeats a short run during a long one, so that both meet the same load. Takes the mean time. */
async function beside(long: Promise<Run>, short: () => Promise<Run>): Promise<[Run, Run]> {
  const state = { hasEnded: false };
  const ended = long.finally(() => (state.hasEnded = true));
  const repeat = async (): Promise<Run> => {
    const runs: Run[] = [];
    do runs.push(await short());
    while (!state.hasEnded);
    const ms = runs.reduce((sum, each) => sum + each.ms, 0) / runs.length;
    return { ms, peakMB: Math.max(...runs.map(({ peakMB }) => peakMB)) };
  };
  return Promise.all([ended, repeat()]);
}
