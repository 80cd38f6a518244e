/**
 * Measures inserts and reads of a table with two indexes: on disk, in memory, and in Postgres.
 * Postgres is reached over a socket, with prepared statements. Each result is checked.
 */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inFolder } from '../cluster/part.js';
import type { LineProcess } from '../line-process.js';
import { lineProcess } from '../line-process.js';
import type { Context, Part } from '../part.js';
import type { Postgres } from '../peers/postgres.js';
import { postgresPeers } from '../peers/postgres.js';
import { alternate } from '../rounds.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import type { Contender } from './contender.js';
import { ordersPerCustomer, ordersPerTransaction } from './workload.js';

const program = fileURLToPath(new URL('contender.js', import.meta.url));

/** They take about three times the pages that a node on disk caches. */
const allOrders = 200_000;
/** A node on disk makes its last commit after its turn, so a turn must have many commits. */
const maxInsertRounds = 5;
const readsPerRound = 2000;

interface Named extends Pick<Contender, 'kind' | 'place'> {
  readonly name: string;
}

interface Running extends Named {
  readonly child: LineProcess;
}

interface Case {
  readonly name: string;
  readonly line: string;
  readonly rounds: number;
  readonly warmUp: number;
}

export const ordersPart: Part = {
  name: 'orders',
  about: 'one caller inserts 200,000 orders with two indexes, and reads ten, beside Postgres',
  run: (context) =>
    inFolder(async (folder) => {
      const { rounds, share } = context.effort;
      const customers = (share * allOrders) / ordersPerCustomer;
      const servers = await postgresPeers(folder, context);
      const all = contenders(folder, servers).map((each) => {
        const contender: Contender = { ...each, customers };
        return {
          ...each,
          child: lineProcess(process.execPath, [program, JSON.stringify(contender)]),
        };
      });
      try {
        const rows: Row[] = [];
        for (const each of cases(rounds, share)) rows.push(...(await measure(all, each, context)));
        return rows;
      } finally {
        await Promise.all(all.map(({ child }) => child.kill('SIGKILL')));
        for (const each of servers) each.stop();
      }
    }),
};

function contenders(folder: string, servers: readonly Postgres[]): Named[] {
  return [
    { name: 'table on disk', kind: 'disk', place: join(folder, 'disk') },
    { name: 'table in memory', kind: 'memory', place: join(folder, 'memory') },
    ...servers.map(({ name, url }): Named => ({ name, kind: 'postgres', place: url })),
  ];
}

/** The rounds of inserts fill the table for the reads. */
function cases(rounds: number, share: number): Case[] {
  const insertRounds = Math.min(rounds, maxInsertRounds);
  const transactions = Math.ceil((share * allOrders) / ordersPerTransaction / insertRounds);
  const reads = Math.ceil(share * readsPerRound);
  return [
    { name: 'inserts', line: `insert ${transactions}`, rounds: insertRounds, warmUp: 0 },
    { name: 'reads of ten', line: `read ${reads}`, rounds, warmUp: 2 },
  ];
}

/** Compares the first contender with each of the others. */
async function measure(all: readonly Running[], each: Case, { progress }: Context): Promise<Row[]> {
  const [own = [], ...others] = await alternate(
    all.map(
      ({ child }) =>
        async () =>
          (await child.ask(each.line))[0] ?? NaN,
    ),
    each,
    (round) => progress(`${each.name}, round ${round} of ${each.rounds}`),
  );
  const heading = { part: 'orders', case: each.name, unit: 'perSecond' } as const;
  if (all.length === 1) return [rowOf(heading, own)];
  return all
    .slice(1)
    .map(({ name }, at) => rowOf(heading, own, { name, values: others[at] ?? [] }));
}
