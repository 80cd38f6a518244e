/** The imports of a version that a node on `loop`, a `customReplica` or a room needs. */
import type { Version } from './versions.js';

export async function partsOf(version: Version) {
  return {
    ...(await version.import<typeof import('rxraft')>('rxraft')),
    ...(await version.import<typeof import('rxraft/clock')>('rxraft/clock')),
    ...(await version.import<typeof import('rxraft/codec')>('rxraft/codec')),
    ...(await version.import<typeof import('rxraft/network/channel')>('rxraft/network/channel')),
    ...(await version.import<typeof import('rxraft/network/websocket')>(
      'rxraft/network/websocket',
    )),
    ...(await version.import<typeof import('rxraft/replica/custom')>('rxraft/replica/custom')),
    ...(await version.import<typeof import('rxraft/room')>('rxraft/room')),
    ...(await version.import<typeof import('rxraft/state-machine')>('rxraft/state-machine')),
    ...(await version.import<typeof import('rxraft/storage')>('rxraft/storage')),
    ...(await version.import<typeof import('rxraft/storage/disk')>('rxraft/storage/disk')),
    ...(await version.import<typeof import('rxraft/storage/indexed-db')>(
      'rxraft/storage/indexed-db',
    )),
  };
}
