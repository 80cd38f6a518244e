import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { byteCodec } from '../../adapters/codec/values.js';
import { unpackBatch } from '../../adapters/node/replica/requests/command-log.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';
import { fillLog } from '../../bench/start/fill-log.js';

it('fillLog writes a valid log', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'rxraft-bench-'));
  try {
    await fillLog(folder, 2500);
    const store = await diskStore({ folder, cluster: 'bench', node: 'n1', commands: byteCodec });
    const { entries, currentTerm, votedFor } = store.recovered;
    expect({ currentTerm, votedFor, length: entries?.length }).toEqual({
      currentTerm: 1,
      votedFor: 'n1',
      length: 3002,
    });
    const [, , batch = new Uint8Array()] = entries?.commands ?? [];
    expect(unpackBatch(batch)).toHaveLength(1);
    await store.close();
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
});
