/** Writes a data folder with a long log, with one put in each entry. */
import { firstValueFrom, lastValueFrom, share, Subject } from 'rxjs';
import type { StorageAction } from '../../lib/index.js';
import { clusterOf, entriesOf, lastPosition, origin } from '../../lib/index.js';
import { byteCodec } from '../../adapters/codec/values.js';
import { encodeCommand } from '../../adapters/data/store/commands.js';
import { packBatch } from '../../adapters/node/replica/requests/command-log.js';
import type { SnapshotFile } from '../../adapters/storage/disk/disk-store.js';
import { diskStore } from '../../adapters/storage/disk/disk-store.js';

/** The entries of one write. */
const entriesPerWrite = 1000;

export async function fillLog(folder: string, entries: number): Promise<void> {
  const store = await diskStore({ folder, cluster: 'bench', node: 'n1', commands: byteCodec });
  const action$ = new Subject<StorageAction<Uint8Array, SnapshotFile>>();
  const persisted$ = action$.pipe(store.storage, share());
  const closed = lastValueFrom(persisted$);
  let sequence = 0;
  const persist = async (
    written: Pick<StorageAction<Uint8Array>, 'hardState' | 'entries'>,
  ): Promise<void> => {
    const answer = firstValueFrom(persisted$);
    action$.next({ type: 'persist', sequence: (sequence += 1), snapshot: null, ...written });
    await answer;
  };
  const first = entriesOf<Uint8Array>(origin, [
    { type: 'config', config: clusterOf(['n1']) },
    { type: 'term', term: 1 },
  ]);
  await persist({ hardState: { currentTerm: 1, votedFor: 'n1' }, entries: first });
  let position = lastPosition(first);
  while (position.index < entries) {
    const list = Array.from({ length: entriesPerWrite }, (_, at) => ({
      type: 'command' as const,
      command: batchOf(position.index + at),
    }));
    const more = entriesOf(position, list);
    await persist({ hardState: null, entries: more });
    position = lastPosition(more);
  }
  action$.complete();
  await closed;
  await store.close();
}

function batchOf(number: number): Uint8Array {
  const key = Buffer.alloc(8);
  key.writeUInt32BE(number % 10_000, 4);
  const value = Buffer.alloc(128, 1);
  const command = encodeCommand({ type: 'put', key, value, condition: null });
  return packBatch([{ requestId: null, command }]);
}
