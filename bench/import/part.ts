/** Compares `rxraft import` with commands that set 500 records each, one after the other. */
import { createReadStream, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { WebSocket } from 'ws';
import { connect } from '../../adapters/data/app/client/connect.js';
import { AdminClient } from '../../adapters/tools/cli/app/admin-client.js';
import { RecordImport } from '../../adapters/tools/cli/app/import.js';
import { freeAddresses } from '../cluster/node-process.js';
import { inFolder } from '../cluster/part.js';
import { leaderOf, startNodes } from '../cluster/rxraft.js';
import type { Part } from '../part.js';
import { alternate } from '../rounds.js';
import type { Heading } from '../row.js';
import { rowOf } from '../row.js';
import type { shop } from './shop.js';
import { customersOf } from './shop.js';

type Customers = ReturnType<typeof customersOf>;
type Format = keyof typeof formats;

const formats = {
  CSV: (rows: Customers): string =>
    [Object.keys(rows[0] ?? {}), ...rows.map((row) => Object.values(row))].join('\n'),
  'a JSON array': (rows: Customers): string => JSON.stringify(rows),
  'an export': (rows: Customers): string =>
    rows
      .map((row) =>
        JSON.stringify({ key: row.id, record: { ...row, since: { $date: row.since } } }),
      )
      .join('\n'),
};
const program = [fileURLToPath(new URL('node.js', import.meta.url))];
const batch = 500;

export const importPart: Part = {
  name: 'import',
  about: 'rows that an import writes to three nodes, against bulk commands',
  async run({ effort, progress }) {
    const count = 30_000 * effort.share;
    const names = Object.keys(formats) as Format[];
    const rate = (format: Format | null, rows: number) => (): Promise<number> =>
      inFolder((folder) => measure(folder, format, rows));
    const [bulk = [], large = [], ...imports] = await alternate(
      [rate(null, count), rate('CSV', 10 * count), ...names.map((name) => rate(name, count))],
      { rounds: Math.min(effort.rounds, 5), warmUp: 0 },
      (round) => progress(`round ${round}`),
    );
    const commands = { name: 'bulk commands', values: bulk };
    const small = { name: `${count} rows`, values: imports[0] ?? [] };
    return [
      ...names.map((name, at) => rowOf(heading(name, count), imports[at] ?? [], commands)),
      rowOf(heading('CSV', 10 * count), large, small),
    ];
  },
};

function heading(format: Format, count: number): Heading {
  return { part: 'import', case: `${count} rows of ${format}`, unit: 'perSecond' };
}

/** Rows per second in a new cluster, after a warm-up. Without a format, it sends commands. */
async function measure(folder: string, format: Format | null, count: number): Promise<number> {
  const addresses = await freeAddresses(3);
  const pagesOf = (id: string): string => addresses[Number(id.slice(1)) - 1] ?? '';
  const nodes = await startNodes(folder, { program, flagsOf: (id) => ['--pages', pagesOf(id)] });
  try {
    const { id, address } = await leaderOf(nodes);
    const write = (rows: Customers): Promise<number> =>
      format
        ? importMs(address, join(folder, 'rows'), format, rows)
        : commandsMs(pagesOf(id), rows);
    await write(customersOf(count, Math.min(count, 10_000)));
    return (1000 * count) / (await write(customersOf(0, count)));
  } finally {
    for (const node of nodes) node.process.kill();
  }
}

async function importMs(
  address: string,
  file: string,
  format: Format,
  customers: Customers,
): Promise<number> {
  writeFileSync(file, formats[format](customers));
  const client = new AdminClient({ nodes: [address], timeout: 120 });
  const rows = format === 'an export' ? undefined : { key: 'id' };
  const begin = performance.now();
  await new RecordImport(client, { table: 'customers', rows }).run(createReadStream(file));
  return performance.now() - begin;
}

async function commandsMs(address: string, rows: Customers): Promise<number> {
  const page = connect<typeof shop>(`ws://${address}/live`, {
    webSocket: WebSocket,
    timeoutMs: 120_000,
  });
  try {
    await page.command.add([]);
    const begin = performance.now();
    for (let at = 0; at < rows.length; at += batch)
      await page.command.add(rows.slice(at, at + batch));
    return performance.now() - begin;
  } finally {
    page.close();
  }
}
