/** Opens a LevelDB folder. The optional package classic-level is loaded at the first use. */
import { readdir } from 'node:fs/promises';
import type { Readable } from '../../storage/durable-store.js';
import type { Operation } from '../../storage/log-writer.js';
import type { Identity } from '../../storage/records.js';
import { identityKey, openIdentity, replaceNode } from '../../storage/records.js';
import type { StoreFault } from '../../storage/store.js';
import { StoreError } from '../../storage/store.js';

/** `batch` is atomic, and resolves when it is on the disk. */
export interface Database extends Readable {
  batch(operations: Operation[], options: { readonly sync: true }): Promise<void>;
  close(): Promise<void>;
}

/** Creates the database if the folder has none. */
export async function openDatabase(folder: string): Promise<Database> {
  const { ClassicLevel } = await import('classic-level').catch((cause: unknown) => {
    const text =
      'a LevelDB folder needs the package classic-level: run "npm install classic-level"';
    throw new StoreError('failed', folder, text, { cause });
  });
  const names = await readdir(folder);
  // A database that has lost its table of contents must not start empty.
  const isUsed = names.some((name) => /^acknowledged$|\.(log|ldb|sst)$/.test(name));
  const database = new ClassicLevel<Uint8Array, Uint8Array>(folder, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    createIfMissing: !isUsed,
    writeBufferSize: 16 << 20,
  });
  await database.open();
  return database;
}

export async function identityOf(database: Readable, folder: string): Promise<Identity | null> {
  const sealed = await database.get(identityKey);
  return sealed === undefined ? null : openIdentity(sealed, `${folder}, identity`);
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
