/** Measures a store with a million keys, beside etcd and beside one with a tenth of the keys. */
import type { ClusterContender } from '../cluster/contender.js';
import type { Work } from '../cluster/load.js';
import { smallValues } from '../cluster/load.js';
import { inFolder, peakOf, rounds, rowsOf } from '../cluster/part.js';
import { blockKeys } from '../cluster/requests.js';
import { rxraftCluster } from '../cluster/rxraft.js';
import type { Context, Part } from '../part.js';
import { etcdCluster } from '../peers/etcd.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import { massExpiry } from './expiry.js';

const cases: readonly { name: string; work: Work; withEtcd?: boolean }[] = [
  { name: 'put', work: 'put' },
  { name: 'get', work: 'get' },
  { name: 'transaction on two keys', work: 'transaction', withEtcd: true },
  { name: 'list of 100 keys', work: 'list', withEtcd: true },
  { name: 'count of 100 keys', work: 'count' },
  { name: 'start of a watch of 100 keys', work: 'watch' },
  { name: 'new key, deleted by range', work: 'deleteRange' },
  { name: 'put with a time to live', work: 'putWithTtl' },
];

export const storePart: Part = {
  name: 'store',
  about: 'transactions, ranges and expiry of 64 clients, with a million keys (--quick: a tenth)',
  run: async (context) => {
    context.progress('100,000 keys expire');
    const expiry = await inFolder(massExpiry);
    return [expiry, ...(await inFolder((folder) => measure(folder, context)))];
  },
};

async function measure(folder: string, context: Context): Promise<Row[]> {
  const started: ClusterContender[] = [];
  const filled = async (cluster: ClusterContender, keys: number): Promise<ClusterContender> => {
    started.push(cluster);
    context.progress(`${cluster.name} gets ${keys} keys`);
    const blocks = keys / blockKeys;
    await cluster.load({
      ...smallValues,
      work: 'fillBlocks',
      clients: 8,
      seconds: 0,
      keys: blocks,
    });
    // V8 compiles code that runs once per batch late.
    const seconds = 3 * context.effort.warmUp * context.effort.share;
    await cluster.load({ ...smallValues, work: 'transaction', clients: 4, seconds, keys });
    return { ...cluster, load: (load) => cluster.load({ ...load, keys }) };
  };
  try {
    const keys = 1_000_000 * context.effort.share;
    const own = await filled(await rxraftCluster(folder), keys);
    const tenth = await filled(await rxraftCluster(folder, 'tenth'), keys / 10);
    const peer = await etcdCluster(folder, context);
    const peers = peer === null ? [] : [await filled(peer, keys)];
    const rows = [memoryRow('peak memory, filled', own, peer)];
    for (const { name, work, withEtcd } of cases) {
      const each = { name, load: { work, clients: 64 } };
      const contenders = [own, ...(withEtcd ? peers : []), tenth];
      rows.push(...rowsOf('store', name, await rounds(context, contenders, each)));
    }
    return [...rows, memoryRow('peak memory, at the end', own, peer)];
  } finally {
    for (const each of started) each.stop();
  }
}

function memoryRow(name: string, own: ClusterContender, peer: ClusterContender | null): Row {
  return rowOf(
    { part: 'store', case: name, unit: 'MB' },
    [peakOf(own)],
    peer === null ? undefined : { name: peer.name, values: [peakOf(peer)] },
  );
}
