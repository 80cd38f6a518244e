/** A store as the replicated state of a machine. */
import type { Machine } from '../../node/replica/internal.js';
import { trustedReplay } from '../../node/replica/internal.js';
import type { Store } from './store.js';

type State = Pick<
  Machine,
  | 'apply'
  | 'snapshot'
  | 'restore'
  | 'checksums'
  | 'fingerprint'
  | 'watchedState'
  | 'format'
  | 'replay'
  | 'file'
  | 'loader'
  | 'fork'
  | 'trailer'
  | 'capacity'
>;

export function stateOf(store: Store): State {
  return {
    apply: (command, at) => store.apply(command, at),
    snapshot: (reuseBuffer) => store.snapshot(reuseBuffer),
    restore: (pieces) => store.restore(pieces),
    checksums: () => store.checksums(),
    fingerprint: () => null,
    format: store.format,
    replay: trustedReplay,
    file: store.file,
    loader: undefined,
    fork: undefined,
    trailer: undefined,
    watchedState: undefined,
    capacity: {
      ownLimit: () => store.ownLimit,
      keepTo: (other) => void (store.otherLimit = other),
      bytesAgainst: () => store.bytes,
    },
  };
}
