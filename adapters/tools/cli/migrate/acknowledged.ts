/**
 * The file `acknowledged` has the number of the newest durable batch. LevelDB silently drops a
 * damaged end of its log, and this number reveals that. It is written without a sync, so it may lag
 * or be unreadable after a power loss.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from '../../../codec/internal.js';
import type { Readable } from '../../../storage/internal.js';
import { headKey, openHead, readNumber, replaceNode } from '../../../storage/internal.js';
import { StoreError } from '../../../storage/index.js';

/** Rejects with a StoreError if the database lacks an acknowledged batch. */
export async function requireAcknowledged(folder: string, database: Readable): Promise<void> {
  const bytes = await readFile(join(folder, 'acknowledged')).catch(() => Buffer.alloc(0));
  const number = bytes.subarray(0, 8);
  if (bytes.length !== 12 || bytes.readUInt32BE(8) !== crc32(number)) return;
  const head = await database.get(headKey);
  const newest = head === undefined ? 0 : openHead(head, `${folder}, head`).batch;
  if (newest >= readNumber(number)) return;
  const text = `batch ${readNumber(number)} was acknowledged, but the newest is ${newest}`;
  throw new StoreError('missing', folder, `${text}: ${replaceNode}`);
}
