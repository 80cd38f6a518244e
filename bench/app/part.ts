/**
 * Measures the commands and live queries of an app, beside the store, etcd and `ws`. The pages
 * connect to the leader, each as another user. A command reads a record, increments a number in it,
 * and writes it with its outcome. One process holds all pages of the broadcast, so its times
 * include parsing their frames. Three processes run `startApp` and `attach`, with raised
 * `userLimits` and a table without indexes.
 */
import type { ClusterContender } from '../cluster/contender.js';
import { smallValues } from '../cluster/load.js';
import { inFolder, peakOf, rounds, rowsOf } from '../cluster/part.js';
import { blockKeys } from '../cluster/requests.js';
import { rxraftCluster } from '../cluster/rxraft.js';
import type { Context, Part } from '../part.js';
import { etcdCluster } from '../peers/etcd.js';
import type { Row } from '../row.js';
import { rowOf } from '../row.js';
import { broadcast } from './broadcast.js';
import type { AppCluster } from './cluster.js';
import { appCluster, keepLive } from './cluster.js';
import { constantKey } from './counters.js';

const queriesPerPage = 100;

export const appPart: Part = {
  name: 'app',
  about: 'commands of 64 clients and live queries, with a million records (--quick: a tenth)',
  run: (context) => inFolder((folder) => measure(folder, context)),
};

async function measure(folder: string, context: Context): Promise<Row[]> {
  const keys = 1_000_000 * context.effort.share;
  const blocks = keys / blockKeys;
  const compare = async (name: string, all: ClusterContender[], among = keys): Promise<Row[]> => {
    const each = { name, load: { clients: 64, keys: among } };
    return rowsOf('app', name, await rounds(context, all, each));
  };
  const app = await appCluster(folder);
  const started: ClusterContender[] = [app];
  try {
    await fill(app, keys, context);
    const store = await rxraftCluster(folder, 'put');
    started.push(store);
    await fill(store, keys, context);
    const rows = await compare('read-modify-write', [app, store]);
    rows.push(memoryRow('peak memory', app));
    store.stop();

    const name = `${blocks.toLocaleString('en')} unaffected live queries`;
    rows.push(...(await compare(name, [withQueries(app, blocks), { ...app, name: 'without' }])));
    rows.push(await broadcast(app, context));

    const etcd = await etcdCluster(folder, context);
    const peers: ClusterContender[] =
      etcd === null ? [] : [{ ...etcd, load: (load) => etcd.load({ ...load, work: 'increment' }) }];
    started.push(...peers);
    rows.push(...(await compare('one hot record', [app, ...peers], 1)));
    return [...rows, memoryRow('peak memory, at the end', app)];
  } finally {
    for (const each of started) each.stop();
  }
}

async function fill(cluster: ClusterContender, keys: number, context: Context): Promise<void> {
  context.progress(`${cluster.name} gets ${keys} records`);
  const load = { ...smallValues, clients: 8 };
  await cluster.load({ ...load, work: 'fillBlocks', seconds: 0, keys: keys / blockKeys });
  // V8 compiles code that runs once per batch late.
  const seconds = 2 * context.effort.warmUp * context.effort.share;
  await cluster.load({ ...load, work: 'put', seconds, keys });
}

/** During each load, the constant record of each block has a live query. */
function withQueries(app: AppCluster, blocks: number): ClusterContender {
  return {
    ...app,
    load: (load) =>
      app.withPages(blocks / queriesPerPage, async (pages) => {
        const queries = pages.flatMap(({ query }, page) =>
          Array.from({ length: queriesPerPage }, (_, at) =>
            query[at % 2 === 0 ? 'byKey' : 'byPrefix'](constantKey(page * queriesPerPage + at)),
          ),
        );
        await Promise.all(queries.map(keepLive));
        return app.load(load);
      }),
  };
}

function memoryRow(name: string, app: AppCluster): Row {
  return rowOf({ part: 'app', case: name, unit: 'MB' }, [peakOf(app)]);
}
