/** A disk store whose snapshots are bytes, as the acceptance suite and its model expect. */
import { concatMap, from, map, of } from 'rxjs';
import type { DiskStore, SnapshotFile } from '../../../adapters/storage/disk/disk-store.js';
import type { Store } from '../../../adapters/storage/store.js';
import type { Bytes } from '../../../adapters/tools/testing/storage-model.js';

/** Small pieces, so that a snapshot of a test has several. */
const pieceBytes = 100_000;

/** Writes each snapshot in pieces before the action that refers to it. */
export async function withByteSnapshots(store: DiskStore<Bytes>): Promise<Store<Bytes, Bytes>> {
  const { recovered, snapshots } = store;
  const { snapshot } = recovered;
  const data = snapshot === null ? null : await readSnapshot(store, snapshot.data);
  return {
    recovered: { ...recovered, snapshot: snapshot && data && { ...snapshot, data } },
    storage: (action$) =>
      action$.pipe(
        concatMap((action) => {
          const { snapshot } = action;
          if (snapshot === null) return of({ ...action, snapshot });
          return from(writeSnapshot(snapshots, snapshot.data)).pipe(
            map((file) => ({ ...action, snapshot: { ...snapshot, data: file } })),
          );
        }),
        store.storage,
      ),
    close: () => store.close(),
  };
}

export async function writeSnapshot(
  snapshots: DiskStore<Bytes>['snapshots'],
  bytes: Bytes,
  size = pieceBytes,
): Promise<SnapshotFile> {
  const writer = snapshots.create();
  for (let at = 0; at < bytes.length; at += size) await writer.write(bytes.subarray(at, at + size));
  return writer.finish();
}

export async function readSnapshot(store: DiskStore<Bytes>, file: SnapshotFile): Promise<Bytes> {
  const pieces: Bytes[] = [];
  for await (const piece of store.snapshots.read(file)) pieces.push(piece);
  return Uint8Array.from(Buffer.concat(pieces));
}
