/** Opens a LevelDB folder. The optional package classic-level is loaded at the first use. */
import { byteCodec } from '../../../codec/index.js';
import type { Identity, Readable } from '../../../storage/internal.js';
import { identityKey, openIdentity, openStore, replaceNode } from '../../../storage/internal.js';
import type { Store, StoreFault } from '../../../storage/index.js';
import { StoreError } from '../../../storage/index.js';
import { requireAcknowledged } from './acknowledged.js';

export interface Database extends Readable {
  close(): Promise<void>;
}

export async function openDatabase(folder: string): Promise<Database> {
  const { ClassicLevel } = await import('classic-level').catch((cause: unknown) => {
    const text =
      'a LevelDB folder needs the package classic-level: run "npm install classic-level", ' +
      'with --global if rxraft is installed globally';
    throw new StoreError('failed', folder, text, { cause });
  });
  const database = new ClassicLevel<Uint8Array, Uint8Array>(folder, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    createIfMissing: false,
  });
  await database.open();
  return database;
}

export type Content = Pick<Store<Uint8Array, Uint8Array>, 'recovered' | 'marks'> & {
  readonly owner: Identity;
};

/** Reads everything that was acknowledged, and writes nothing. Rejects with a StoreError. */
export async function readDatabase(database: Readable, folder: string): Promise<Content> {
  await requireAcknowledged(folder, database);
  const sealed = await database.get(identityKey);
  if (sealed === undefined) {
    throw new StoreError('foreign', folder, 'its database has no data of a node: check --data');
  }
  const owner = openIdentity(sealed, `${folder}, identity`);
  const skip = (): Promise<void> => Promise.resolve();
  const store = await openStore(
    {
      get: (key) => database.get(key),
      iterator: (range) => database.iterator(range),
      batch: skip,
      putUnsynced: skip,
      close: skip,
      errorOf: (cause) => levelErrorOf(folder, cause),
    },
    { ...owner, where: folder, commands: byteCodec, snapshots: byteCodec },
  );
  await store.close();
  return { ...store, owner };
}

/** Converts an error of LevelDB or of the file system. */
export function levelErrorOf(folder: string, cause: unknown): StoreError {
  if (cause instanceof StoreError) return cause;
  const messages: string[] = [];
  let code: unknown;
  for (let each: unknown = cause; each instanceof Error; each = each.cause) {
    messages.push(each.message);
    code = (each as NodeJS.ErrnoException).code ?? code;
  }
  const text = messages.join(': ');
  const [reason, hint] = faultOf(code, text);
  return new StoreError(reason, folder, `${hint} (${text})`, { cause });
}

function faultOf(code: unknown, text: string): [StoreFault, string] {
  if (code === 'LEVEL_LOCKED') return ['locked', 'it is in use: stop the node that has it open'];
  if (code === 'LEVEL_CORRUPTION') return ['damaged', `the database is damaged: ${replaceNode}`];
  if (/create_if_missing|no such file/i.test(text)) {
    return ['missing', `a part of the database is missing: ${replaceNode}`];
  }
  if (/no space left|disk quota|ENOSPC|EDQUOT/i.test(text)) {
    return ['failed', 'no space left: make room on this disk, and try again'];
  }
  return ['failed', 'a read or a write failed: check this disk, and try again'];
}
