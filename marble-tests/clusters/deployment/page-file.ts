/** Replaces `sqlite-file.ts`, because SQLite does not use `node:fs`. */
import type { FileHandle } from 'node:fs/promises';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { storeErrorOf } from '../../../adapters/storage/disk/folder.js';
import { recordsFileName, removeRecordsFile } from '../../../adapters/storage/disk/records-file.js';
import type { OpenPageFile, PageFile } from '../../../adapters/storage/page-file.js';
import { longRead, pageLimits, Pages } from '../../../adapters/data/store/disk/pages.js';
import { sortLimits } from '../../../adapters/data/store/sorter.js';
import type { Cluster } from './cluster.js';
import { Database, databaseIn } from './database.js';

let cluster: Cluster;
let isInspecting = false;

/** Until the end of the run, nodes open their files in this cluster, and cache few pages. */
export function mountPageFiles(next: Cluster): void {
  const { system, random } = (cluster = next);
  system.replace(pageLimits, {
    cacheBytes: random.oneOf(0, 16 << 10, 128 << 10),
    commitBytes: random.oneOf(16 << 10, 64 << 10, pageLimits.commitBytes),
  });
  // Each slow read makes a node fetch pages together.
  system.replace(longRead, { share: 0 });
  // A few records then take several runs and merges.
  system.replace(sortLimits, { runBytes: 2000, chunkBytes: 500, mergedRuns: 4 });
  const keep = Reflect.get(Pages.prototype, 'keep') as (block: unknown) => void;
  system.replace(Pages.prototype, {
    keep(this: Pages, block: unknown): void {
      if (!isInspecting) keep.call(this, block);
    },
  });
  // The garbage collector must not decide when pages are freed.
  system.replace(globalThis, {
    WeakRef: class {
      constructor(private readonly target: object) {}

      deref(): object {
        return this.target;
      }
    },
  });
}

/** The reads of a check take no time, leave the cache as it is, and leave damage to the node. */
export function inspect<T>(check: () => T): T {
  isInspecting = true;
  try {
    return check();
  } finally {
    isInspecting = false;
  }
}

/** The reader of an archive keeps its copy in memory. */
export function hasSqlite(): boolean {
  return false;
}

export function sqliteFile(folder: string): OpenPageFile {
  const path = join(folder, recordsFileName);
  return async (isFresh) => {
    if (isFresh) await removeRecordsFile(folder);
    const { folder: disk } = cluster.system.current;
    const database = databaseIn(disk) ?? new Database();
    disk.files.set(recordsFileName, database);
    // SQLite syncs the folder of a new file.
    if (isFresh) disk.sync();
    return pageFileOf(database, await open(path, 'r+'), path);
  };
}

/** The calls of `handle` take time, hang and fail like those of any other file. */
function pageFileOf(database: Database, handle: FileHandle, path: string): PageFile {
  const { system, random } = cluster;
  const slowShare = random.oneOf(0, 0, 0.02);
  let phase: 'idle' | 'writing' | 'closed' = 'idle';
  const enter = (next: typeof phase): void => {
    cluster.hold(phase === 'idle', `a file is ${phase}, and then ${next}`);
    phase = next;
  };
  return {
    retired: database.retired,
    read: (id) => {
      cluster.hold(phase !== 'closed', 'a closed file is read');
      if (!isInspecting && random.chance(slowShare)) system.compute(random.between(1, 9));
      return database.read(id, isInspecting);
    },
    readTogether: (ids) => {
      cluster.hold(phase !== 'closed', 'a closed file is read');
      const pages = new Map<number, Uint8Array>();
      // A thread may fail to answer.
      for (const id of ids.filter((each) => each % 7 !== 0)) {
        const page = database.read(id, isInspecting);
        if (page !== null) pages.set(id, page);
      }
      return pages;
    },
    write: async (batch) => {
      enter('writing');
      const buffers = Array.from(batch.pages.values(), ({ buffer }) => buffer as ArrayBuffer);
      const taken = structuredClone(batch, { transfer: [...new Set(buffers)] });
      try {
        await handle.write('');
        database.commit(taken);
        // Readers see the batch before the writer reports it.
        await handle.sync();
      } catch (error) {
        throw storeErrorOf(path, error);
      } finally {
        phase = 'idle';
      }
    },
    close: () => {
      enter('closed');
      return handle.close();
    },
  };
}
