/** Measures the start of an app with tables on disk, beside one with tables in memory. */
import { freeAddresses } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import type { Part } from '../part.js';
import type { Heading, Row } from '../row.js';
import { rowOf } from '../row.js';
import type { State } from '../size/states.js';
import { parseState } from '../size/states.js';
import { CommentsNode, elapsedMs } from './comments-node.js';

/** A larger state is measured only on disk. */
const maxBytesInMemory = 1.5e9;
/** The key, the other fields, and the entries of both indexes. */
const recordOverheadBytes = 300;

/** In the order of the results of `measure`. */
const headings: readonly Omit<Heading, 'part'>[] = [
  { case: 'fill', unit: 'ms' },
  { case: 'peak RssAnon of the fill', unit: 'MB' },
  { case: 'start after SIGKILL', unit: 'ms' },
  { case: 'peak RssAnon after SIGKILL', unit: 'MB' },
  { case: 'start after SIGTERM', unit: 'ms' },
  { case: 'peak RssAnon after SIGTERM', unit: 'MB' },
];

export const restartPart: Part = {
  name: 'restart',
  about: 'the first answer and the memory of an app with tables on disk, beside tables in memory',
  async run({ effort, states = [effort.share < 1 ? '10000x100' : '1000000x100'], progress }) {
    const rows: Row[] = [];
    for (const state of states.map(parseState)) {
      progress(`${state.keys} records`);
      const fits = state.keys * (state.valueBytes + recordOverheadBytes) <= maxBytesInMemory;
      const onDisk = await inFolder((folder) => measure(folder, state, true));
      const inMemory = fits ? await inFolder((folder) => measure(folder, state, false)) : undefined;
      for (const [at, heading] of headings.entries()) {
        const named = { ...heading, part: 'restart', case: `${state.keys}: ${heading.case}` };
        const baseline = inMemory && { name: 'in memory', values: inMemory.slice(at, at + 1) };
        rows.push(rowOf(named, onDisk.slice(at, at + 1), baseline));
      }
    }
    return rows;
  },
};

async function measure(folder: string, state: State, onDisk: boolean): Promise<number[]> {
  const [listen = ''] = await freeAddresses(1);
  const options = { folder, listen, onDisk };
  let node = new CommentsNode(options);
  try {
    const values = [
      await elapsedMs(() => node.write(0, state.keys, state.valueBytes)),
      node.peakMB(),
    ];
    for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
      await node.kill(signal);
      node = new CommentsNode(options);
      values.push(await elapsedMs(() => node.check(state.keys)), node.peakMB());
    }
    return values;
  } finally {
    await node.kill();
  }
}
