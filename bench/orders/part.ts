/** Measures inserts and reads of a table with two indexes: on disk, in memory, and in Postgres. */
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inFolder } from '../cluster/part.js';
import type { LineProcess } from '../line-process.js';
import { lineProcess } from '../line-process.js';
import type { Context, Part } from '../part.js';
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

const names = { disk: 'table on disk', memory: 'table in memory', postgres: 'Postgres' };

interface Running {
  readonly kind: Contender['kind'];
  readonly child: LineProcess;
}

interface Case {
  readonly name: string;
  readonly line: string;
  readonly rounds: number;
  readonly warmUp: number;
  /** The aim of the table on disk, relative to Postgres. */
  readonly least: number;
}

export const ordersPart: Part = {
  name: 'orders',
  about: 'one caller inserts 200,000 orders with two indexes, and reads ten, beside Postgres',
  run: (context) =>
    inFolder(async (folder) => {
      const { rounds, share } = context.effort;
      const customers = (share * allOrders) / ordersPerCustomer;
      const all = kinds(context).map((kind) => {
        const contender: Contender = { kind, customers, folder: join(folder, kind) };
        return { kind, child: lineProcess(process.execPath, [program, JSON.stringify(contender)]) };
      });
      try {
        const rows: Row[] = [];
        for (const each of cases(rounds, share)) rows.push(...(await measure(all, each, context)));
        return rows;
      } finally {
        await Promise.all(all.map(({ child }) => child.kill('SIGKILL')));
      }
    }),
};

function kinds({ note }: Context): Contender['kind'][] {
  const all: Contender['kind'][] = ['memory'];
  if (isBuiltin('node:sqlite')) all.unshift('disk');
  else note('The table on disk is left out: it needs Node 22.13.');
  if (process.env['RXRAFT_BENCH_POSTGRES']) all.push('postgres');
  else note('Postgres is left out: set RXRAFT_BENCH_POSTGRES to the URL of a database.');
  return all;
}

/** The rounds of inserts fill the table for the reads. */
function cases(rounds: number, share: number): Case[] {
  const insertRounds = Math.min(rounds, maxInsertRounds);
  const transactions = Math.ceil((share * allOrders) / ordersPerTransaction / insertRounds);
  const reads = Math.ceil(share * readsPerRound);
  return [
    {
      name: 'inserts',
      line: `insert ${transactions}`,
      rounds: insertRounds,
      warmUp: 0,
      least: 0.5,
    },
    { name: 'reads of ten', line: `read ${reads}`, rounds, warmUp: 2, least: 2 },
  ];
}

/** Compares each table with Postgres, if that runs. */
async function measure(all: readonly Running[], each: Case, { progress }: Context): Promise<Row[]> {
  const rates = await alternate(
    all.map(
      ({ child }) =>
        async () =>
          (await child.ask(each.line))[0] ?? NaN,
    ),
    each,
    (round) => progress(`${each.name}, round ${round} of ${each.rounds}`),
  );
  const values = rates[all.findIndex(({ kind }) => kind === 'postgres')];
  const baseline = values && { name: names.postgres, values };
  return all.flatMap(({ kind }, at) => {
    if (kind === 'postgres') return [];
    const heading = {
      part: 'orders',
      case: `${each.name}, ${names[kind]}`,
      unit: 'perSecond',
    } as const;
    const aim = { of: 'ratio', least: each.least } as const;
    return rowOf(kind === 'disk' ? { ...heading, aim } : heading, rates[at] ?? [], baseline);
  });
}
