/** Fills an archive, and asks nodes how far theirs is behind. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startApp } from '../../adapters/data/app/node.js';
import { askStatus } from '../../adapters/node/server/ask-node.js';
import { freeAddresses } from '../cluster/node-process.js';
import { bankApp } from '../transfers/app.js';
import { blockSize } from '../transfers/bank.js';

const timeoutMs = 60_000;

/** As `rxraft status` shows it. 0 for a node without an archive. */
export async function behindMsAt(address: string): Promise<number> {
  const status = await askStatus(address, timeoutMs);
  if (status instanceof Error) throw status;
  // An archive that skips writes would look fast.
  if (status.archive?.gaps) throw new Error(`the archive of ${status.id} has a gap`);
  return status.archive?.behindMs ?? 0;
}

export async function untilArchived(behindMs: () => Promise<number>): Promise<void> {
  for (let lagMs = await behindMs(); lagMs > 0; lagMs = await behindMs()) {
    if (lagMs > timeoutMs) throw new Error(`the archive is ${lagMs} ms behind`);
    await sleep(50);
  }
}

/** Opens accounts on a single node, may close them again, and returns the folder of its archive. */
export async function fillArchive(home: string, records: number, closes = false): Promise<string> {
  const [address = ''] = await freeAddresses(1);
  const archive = { folder: join(home, 'archive') };
  const folder = join(home, 'data');
  const node = startApp(bankApp, { id: 'a', nodes: { a: address }, folder, archive, timeoutMs });
  try {
    for (let first = 0; first < records; first += blockSize) await node.command.open(first);
    const closed = closes ? records : 0;
    for (let first = 0; first < closed; first += blockSize) await node.command.close(first);
    await untilArchived(() => behindMsAt(address));
    return archive.folder;
  } finally {
    await node.stop();
  }
}
