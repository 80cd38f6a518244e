/** Where a single node listens if its program names no address. The command line looks there. */
import { resolve } from 'node:path';
import { crc32 } from '../../../codec/internal.js';

/** The same after a restart, and rarely that of another app. Systems assign higher ports. */
export function defaultAddress(folder: string): string {
  return `127.0.0.1:${12_000 + (crc32(Buffer.from(resolve(folder))) % 8000)}`;
}
