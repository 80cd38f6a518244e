/**
 * Measures durable clusters of processes on one machine, compared with etcd if
 * `--peers` is given. rxraft is measured through `keyValueClient`, and etcd through its own client
 * in Go. Two nodes sync a put before its answer. CPU is the time of all nodes for one request.
 */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { removeInSteps } from '../../adapters/storage/disk/folder.js';
import { etcdCluster } from '../peers/etcd.js';
import type { Context, Part } from '../part.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import { median } from '../statistics.js';
import type { ClusterContender } from './contender.js';
import type { Load, Measured } from './load.js';
import { smallValues } from './load.js';
import { programs, rxraftCluster } from './rxraft.js';

interface Case {
  readonly name: string;
  readonly load: Pick<Load, 'clients'> & Partial<Load>;
}

/** Starts a contender in a folder. Null: it is left out. */
type Start = (folder: string, context: Context) => Promise<ClusterContender | null>;

const rxraft: Start = (folder) => rxraftCluster(folder);

const replicas: Start = async (folder) => {
  const cluster = await rxraftCluster(folder, 'dispatch', { program: programs.replica });
  return {
    ...cluster,
    load: (load) => cluster.load({ ...load, work: 'dispatch', seconds: load.seconds || 1 }),
  };
};

const withClients = (clients: number, load: Partial<Load> = {}): Case => {
  return { name: `${clients} client${clients === 1 ? '' : 's'}`, load: { clients, ...load } };
};

export const clusterPart: Part = {
  name: 'cluster',
  about: 'three durable processes, puts of 128 bytes, one request in flight per client',
  run: (context) =>
    compare(
      context,
      'cluster',
      [rxraft, etcdCluster],
      [
        withClients(1),
        withClients(16),
        withClients(256),
        { ...withClients(256, { via: 'follower' }), name: '256 clients of a follower' },
      ],
    ),
};

export const readsPart: Part = {
  name: 'reads',
  about: 'linearizable reads of the same cluster',
  run: (context) => {
    const cases = [1, 256].map((clients) => withClients(clients, { work: 'get' }));
    return compare(context, 'reads', [rxraft, etcdCluster], cases);
  },
};

export const valuesPart: Part = {
  name: 'values',
  about: 'puts of large values, by 16 clients',
  run: async (context) => {
    const rows: Row[] = [];
    for (const kB of [10, 100, 1000]) {
      const load = { clients: 16, keys: 100, valueBytes: kB * 1000 };
      const cases = [{ name: `${kB} kB`, load }];
      // New clusters for each size, because etcd keeps all old values.
      rows.push(...(await compare(context, 'values', [rxraft, etcdCluster], cases)));
    }
    return rows;
  },
};

export const nodesPart: Part = {
  name: 'nodes',
  about: 'puts of one client, by the number of nodes',
  run: async (context) => {
    const rows: Row[] = [];
    for (const nodes of [1, 3, 5, 7]) {
      const starts: Start[] = [
        (folder) => rxraftCluster(folder, 'rxraft', { nodes }),
        (folder) => etcdCluster(folder, context, nodes),
      ];
      const cases = [{ ...withClients(1), name: `cluster of ${nodes}` }];
      rows.push(...(await compare(context, 'nodes', starts, cases)));
    }
    return rows;
  },
};

export const dispatchPart: Part = {
  name: 'dispatch',
  about: 'commands of a replica() with an OrderedMap, beside puts',
  run: (context) => {
    const cases = [1, 64].map((clients) => withClients(clients));
    return compare(
      context,
      'dispatch',
      [replicas, (folder) => rxraftCluster(folder, 'put')],
      cases,
    );
  },
};

/** Removes the folder after its use. `main.ts` puts the temporary folder on the project's disk. */
export async function inFolder<T>(use: (folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'part-'));
  try {
    return await use(folder);
  } finally {
    // Freeing gigabytes at once would delay the writes of the next measurement.
    for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
      await removeInSteps(join(folder, name)).catch(() => undefined);
    }
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Measures the first contender beside the others. */
function compare(
  context: Context,
  part: string,
  starts: readonly Start[],
  cases: readonly Case[],
): Promise<Row[]> {
  return inFolder(async (folder) => {
    const { effort, progress } = context;
    const contenders: ClusterContender[] = [];
    try {
      for (const start of starts) {
        const contender = await start(folder, context);
        if (contender === null) continue;
        contenders.push(contender);
        await contender.load({ ...smallValues, work: 'fill', clients: 64, seconds: 0 });
        // V8 compiles code that runs once per batch late.
        progress(`${contender.name} warms up`);
        const seconds = 5 * effort.warmUp * effort.share;
        await contender.load({ ...smallValues, work: 'put', clients: 4, seconds });
      }
      const rows: Row[] = [];
      for (const each of cases)
        rows.push(...rowsOf(part, each.name, await rounds(context, contenders, each)));
      return rows;
    } finally {
      for (const each of contenders) each.stop();
    }
  });
}

interface Round extends Measured {
  /** The CPU time of all nodes for one operation, in microseconds. */
  readonly cpuUs: number;
  /** The highest peak memory of any node since it started, also in earlier cases. */
  readonly peakMB: number;
}

interface Rounds {
  readonly name: string;
  readonly rounds: Round[];
}

export async function rounds(
  { effort, progress }: Context,
  contenders: readonly ClusterContender[],
  { name, load }: Case,
): Promise<Rounds[]> {
  const seconds = Math.max(0.5, effort.share);
  const count = effort.rounds;
  const all = contenders.map(({ name }): Rounds => ({ name, rounds: [] }));
  for (let round = 0; round <= count; round += 1) {
    for (const [at, contender] of contenders.entries()) {
      progress(`${name}, ${contender.name}: round ${round} of ${count}`);
      const before = cpuOf(contender);
      const measured = await contender.load({ ...smallValues, work: 'put', seconds, ...load });
      const operations = measured.perSecond * seconds;
      const cpuUs = ((cpuOf(contender) - before) * 1000) / operations;
      const peakMB = peakOf(contender);
      if (round > 0) all[at]?.rounds.push({ ...measured, cpuUs, peakMB });
    }
  }
  return all;
}

export function peakOf({ processes }: ClusterContender): number {
  return Math.max(...processes.map((each) => each.peakMB()));
}

function cpuOf({ processes }: ClusterContender): number {
  return processes.reduce((sum, each) => sum + each.cpuMs(), 0);
}

/** A row of the throughput for each other contender. The first row has the other measures. */
export function rowsOf(part: string, name: string, [own, ...others]: readonly Rounds[]): Row[] {
  const valuesOf = (from: readonly Round[], what: keyof Round): number[] =>
    from.map((each) => each[what]);
  const more = Object.fromEntries(
    [own, ...others].flatMap((each) =>
      each === undefined
        ? []
        : [
            [`p50 ms (${each.name})`, median(valuesOf(each.rounds, 'p50Ms'))],
            [`p99 ms (${each.name})`, median(valuesOf(each.rounds, 'p99Ms'))],
            [`CPU µs (${each.name})`, median(valuesOf(each.rounds, 'cpuUs'))],
            [`peak MB (${each.name})`, Math.max(...valuesOf(each.rounds, 'peakMB'))],
          ],
    ),
  );
  const heading = { part, case: name, unit: 'perSecond' } as const;
  const rates = valuesOf(own?.rounds ?? [], 'perSecond');
  if (others.length === 0) return [rowOf({ ...heading, more }, rates)];
  const rows = others.map((other) =>
    rowOf(heading, rates, { name: other.name, values: valuesOf(other.rounds, 'perSecond') }),
  );
  return rows.map((row, at) => (at === 0 ? { ...row, more } : row));
}
