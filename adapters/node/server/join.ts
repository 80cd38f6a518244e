/** Finds the name of the cluster that a node joins. */
import type { Observable } from 'rxjs';
import { defer, filter, firstValueFrom, map, merge, repeat, take } from 'rxjs';
import type { DialTls } from '../../network/websocket/internal.js';
import { peerConnectTimeoutMs } from './node-connection.js';
import { ownerOf } from '../../storage/disk/disk-store.js';
import { askStatus } from './ask-node.js';
import { plannedRecovery } from './recovery.js';

export interface JoinOptions {
  readonly folder: string;
  readonly contacts: readonly string[];
  readonly stop$: Observable<unknown>;
  readonly tls?: DialTls | undefined;
  /** The wait for each contact. Default 3,000. */
  readonly timeoutMs?: number;
  /** Called once, when no contact has answered in the first round. */
  readonly onNoAnswer: () => void;
  /** The pause between two rounds. Default 500. */
  readonly retryDelayMs?: number;
}

/**
 * Resolves with the name of the cluster that a node joins: from its folder, if it was a member
 * before, otherwise from the first contact that answers. Null if `stop$` emits first. Rejects with
 * a StoreError.
 */
export async function findCluster(options: JoinOptions): Promise<string | null> {
  const { folder, contacts, stop$, onNoAnswer, retryDelayMs = 500, tls } = options;
  const { timeoutMs = peerConnectTimeoutMs } = options;
  const owner = (await plannedRecovery(folder)) ?? (await ownerOf(folder));
  if (owner !== null) return owner.cluster;
  let isReported = false;
  const askContacts = async (): Promise<string | null> => {
    for (const address of contacts) {
      const status = await askStatus(address, timeoutMs, undefined, tls);
      if (!(status instanceof Error)) return status.cluster;
    }
    if (!isReported) onNoAnswer();
    isReported = true;
    return null;
  };
  const found$ = defer(askContacts).pipe(
    repeat({ delay: retryDelayMs }),
    filter((cluster) => cluster !== null),
    take(1),
  );
  return firstValueFrom(merge(found$, stop$.pipe(map(() => null))), { defaultValue: null });
}
