/**
 * Measures what it costs to write the file of records anew, and to add an index to it. The figures
 * include the start of the process, and memory is the peak of `RssAnon`.
 *
 * A new member does the same work, and also writes the snapshot that it receives. SQLite writes
 * each page twice, and index entries also pass through the file while the node sorts them.
 */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { askNode } from '../../adapters/node/server/ask-node.js';
import { freeAddresses } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import { statusOf } from '../cluster/rxraft.js';
import type { Part } from '../part.js';
import type { Row } from '../row.js';
import type { State } from '../size/states.js';
import { parseState } from '../size/states.js';
import type { CommentsOptions } from './comments-node.js';
import { CommentsNode, elapsedMs } from './comments-node.js';

export const loadPart: Part = {
  name: 'load',
  about: 'the CPU, the written bytes and the memory of loading tables on disk, and of new indexes',
  async run({ effort, states = [effort.share < 1 ? '10000x100' : '300000x100'], progress }) {
    const rows: Row[] = [];
    for (const state of states.map(parseState)) {
      progress(`${state.keys} records`);
      rows.push(...(await inFolder((folder) => measure(folder, state))));
    }
    return rows;
  },
};

async function measure(root: string, state: State): Promise<Row[]> {
  const [listen = ''] = await freeAddresses(1);
  const [first, second] = [join(root, 'first'), join(root, 'second')];
  await writeSnapshot({ folder: first, listen }, state);
  cpSync(first, second, { recursive: true });
  const start = async (name: string, folder: string, hasIndexes: boolean): Promise<Row> => {
    const node = new CommentsNode({ folder, listen, onDisk: true, hasIndexes });
    try {
      const value = await elapsedMs(() => node.check(state.keys));
      const dataMB = ((await statusOf(listen))?.bytes ?? NaN) / 1e6;
      const more = { dataMB, ...(await node.stopAndMeasure()), peakMB: node.peakMB() };
      return { part: 'load', case: `${state.keys}: ${name}`, value, unit: 'ms', more };
    } finally {
      await node.kill();
    }
  };
  return [
    await start('a snapshot, with two indexes', first, true),
    await start('a snapshot, without indexes', second, false),
    await start('two new indexes', second, true),
  ];
}

/** In memory and without indexes, which is fastest. A snapshot has no indexes anyway. */
async function writeSnapshot(
  options: CommentsOptions & { readonly listen: string },
  { keys, valueBytes }: State,
): Promise<void> {
  const node = new CommentsNode({ ...options, hasIndexes: false });
  try {
    await node.write(0, keys, valueBytes);
    const answer = await askNode(options.listen, { type: 'snapshot' }, 600_000);
    if (answer instanceof Error) throw answer;
    if (answer.type !== 'snapshotTaken') throw new Error(`no snapshot: ${JSON.stringify(answer)}`);
  } finally {
    await node.kill('SIGTERM');
  }
}
