/** Measures what a node of an app needs, by the number of its records. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freeAddresses } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import { lineProcess } from '../line-process.js';
import type { Part } from '../part.js';
import type { Row } from '../row.js';

const program = fileURLToPath(new URL('node.js', import.meta.url));

export const capacityPart: Part = {
  name: 'capacity',
  about: 'state, memory, disk and start of one node of an app, by the number of its records',
  async run({ effort, progress }) {
    const rows: Row[] = [];
    for (const records of effort.share < 1 ? [10_000] : [10_000, 100_000, 1_000_000]) {
      progress(`${records} records`);
      rows.push(...(await inFolder((folder) => measure(folder, records))));
    }
    return rows;
  },
};

/** Writes each record twice, kills the node, and starts it again. */
async function measure(folder: string, records: number): Promise<Row[]> {
  const args = [program, folder, ...(await freeAddresses(1))];
  let node = lineProcess(process.execPath, args);
  let disk = 0;
  const sampling = setInterval(() => (disk = Math.max(disk, bytesOf(folder))), 100);
  try {
    await node.ask(`${records}`);
    const [state = NaN, memory = NaN] = await node.ask(`${records}`);
    node.stop();
    await sleep(1000);
    node = lineProcess(process.execPath, args);
    const [, memoryAtStart = NaN, micros = NaN] = await node.ask('0');
    const row = (name: string, value: number, unit: Row['unit']): Row => ({
      part: 'capacity',
      case: `${records} records: ${name}`,
      value,
      unit,
    });
    return [
      row('state', state / 1e6, 'MB'),
      row('peak memory', Math.max(memory, memoryAtStart) / 1e6, 'MB'),
      row('peak disk', disk / 1e6, 'MB'),
      row('CPU time of a start', micros / 1000, 'ms'),
    ];
  } finally {
    clearInterval(sampling);
    node.stop();
  }
}

function bytesOf(folder: string): number {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, bytes) => sum + bytes, 0);
}
