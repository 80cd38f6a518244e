/** The store of the first release: each batch of actions is one atomic write to LevelDB. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { validateNodeId } from '../../../lib/cluster-config.js';
import { ConfigError } from '../../../lib/config.js';
import type { NodeId } from '../../../lib/position.js';
import type { Codec } from '../../codec/values.js';
import { makeFolder, segmentsIn } from '../../storage/disk/folder.js';
import type { KeyValueBackend } from '../../storage/durable-store.js';
import { openStore } from '../../storage/durable-store.js';
import { released } from '../../storage/group-commit.js';
import type { Identity } from '../../storage/records.js';
import { headKey, openHead } from '../../storage/records.js';
import type { Store } from '../../storage/store.js';
import { StoreError } from '../../storage/store.js';
import { noteAcknowledged, requireAcknowledged } from '../level/acknowledged.js';
import type { Database } from '../level/database.js';
import { identityOf, levelErrorOf, openDatabase } from '../level/database.js';

export { ConfigError } from '../../../lib/config.js';
export type { StoreFault } from '../../storage/store.js';
export { StoreError } from '../../storage/store.js';
export type { Database } from '../level/database.js';

export interface LevelStoreOptions<C, S> {
  /** The node's own folder. It is created if it does not exist. */
  readonly folder: string;
  /** The name of the cluster. A folder of another cluster or node is refused. */
  readonly cluster: string;
  readonly node: NodeId;
  readonly commands: Codec<C>;
  readonly snapshots: Codec<S>;
}

/**
 * Opens a folder and durably increments its generation. Needs the package classic-level. Rejects
 * with a StoreError.
 *
 * @deprecated Use `diskStore` for new data.
 */
export async function levelStore<C, S>(options: LevelStoreOptions<C, S>): Promise<Store<C, S>> {
  const fault = validateNodeId(options.node);
  if (fault !== null) throw new ConfigError('node', fault);
  const folder = resolve(options.folder);
  await released(folder);
  let database: Database | undefined;
  try {
    await makeFolder(folder);
    if ((await segmentsIn(folder)).length > 0) {
      throw new StoreError('version', folder, 'it is no LevelDB folder: open it with diskStore');
    }
    database = await openDatabase(folder);
    await requireAcknowledged(folder, database);
    return await openStore(levelMedium(folder, database), { ...options, where: folder });
  } catch (error) {
    await database?.close();
    throw levelErrorOf(folder, error);
  }
}

/** The node and cluster of a folder, or null if it has no store. Rejects with a StoreError. */
export async function ownerOf(folder: string): Promise<Identity | null> {
  if (!existsSync(join(folder, 'CURRENT'))) return null;
  await released(resolve(folder));
  try {
    const database = await openDatabase(folder);
    return await identityOf(database, folder).finally(() => database.close());
  } catch (error) {
    throw levelErrorOf(folder, error);
  }
}

interface Medium extends KeyValueBackend {
  /** Default of `number`: the one in the head record of the batch. */
  batch(operations: Parameters<KeyValueBackend['batch']>[0], number?: number): Promise<void>;
}

/** A database that also notes the number of each durable batch in its folder. */
export function levelMedium(folder: string, database: Database): Medium {
  return {
    get: (key) => database.get(key),
    iterator: (range) => database.iterator(range),
    async batch(operations, number) {
      await database.batch([...operations], { sync: true });
      if (number !== undefined) return noteAcknowledged(folder, number);
      const head = operations.find(({ key }) => key === headKey);
      if (head?.type === 'put') noteAcknowledged(folder, openHead(head.value, folder).batch);
    },
    close: () => database.close(),
    errorOf: (cause) => levelErrorOf(folder, cause),
  };
}
