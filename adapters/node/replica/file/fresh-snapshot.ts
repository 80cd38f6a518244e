/**
 * Gives a fresh snapshot to a member that has to load all data, if a long log follows the last one.
 * A file takes the sorted records of a snapshot far faster than random writes. The leader reads
 * all its records for that snapshot, which takes minutes per gigabyte on an uncached cloud disk.
 *
 *     action$      -i-h-e-h---I-      i, I: install the old, the new snapshot; e: entries
 *     take          -------|          h: a heartbeat, whose answer still counts for the quorum
 *     sent         ---h---h---I-
 *     input$       --------s----      s: snapshotSent, after which the core tries again
 *
 * It only drops messages, which Raft allows any network to do.
 */
import { defer, filter, map, mergeWith, Subject, tap } from 'rxjs';
import type { Adapters, NetworkAction, NetworkInput, NodeId } from '../../../../lib/index.js';
import { defaultLimits } from '../../../../lib/internal.js';

/** The longest log that a member replays after it has loaded all data. */
export const maxReplay = {
  /** After a snapshot: these bytes plus a share of its size. */
  bytes: 1 << 20,
  share: 1 / 32,
  /** From the first entry on. The core would keep a shorter log, and send it in any case. */
  wholeLogBytes: defaultLimits.trailingBytes,
};

export interface SnapshotSource<S> {
  /** Of the applied entries after the snapshot. */
  tailBytes(): number;
  sizeOf(snapshot: S): number;
  /** If it rejects, the member gets the old snapshot and the log. */
  take(): Promise<unknown>;
}

export function withFreshSnapshots<C, S>(
  network: Adapters<C, S>['network'],
  source: SnapshotSource<S>,
): Adapters<C, S>['network'] {
  return (action$) =>
    defer(() => {
      const members = new LoadingMembers<C, S>(source);
      return action$.pipe(
        map((action) => members.admit(action)),
        filter((action) => action !== null),
        network,
        tap({ next: (input) => members.onInput(input), complete: () => members.retry$.complete() }),
        mergeWith(members.retry$),
      );
    });
}

class LoadingMembers<C, S> {
  readonly retry$ = new Subject<NetworkInput<C, S>>();
  /** A member causes one snapshot until it acknowledges, so that a broken transfer can resume. */
  private readonly loading = new Set<NodeId>();
  /** They share the snapshot that is being taken. */
  private readonly waiting = new Set<NodeId>();

  constructor(private readonly source: SnapshotSource<S>) {}

  /** Removes the waiting members from the receivers of data. Null: no receiver is left. */
  admit(action: NetworkAction<C, S>): NetworkAction<C, S> | null {
    const { waiting, source } = this;
    if (action.type === 'installSnapshot') {
      const { bytes, share } = maxReplay;
      this.onLoad(action.to, bytes + share * source.sizeOf(action.snapshot.data));
    } else {
      const { message } = action;
      if (message.type !== 'appendEntriesCall' || message.entries.length === 0) return action;
      if (message.entries.prevPosition.term === 0) {
        for (const id of [action.to].flat()) this.onLoad(id, maxReplay.wholeLogBytes);
      }
    }
    if (waiting.size === 0) return action;
    if (action.type !== 'broadcastMessage') return waiting.has(action.to) ? null : action;
    const to = action.to.filter((id) => !waiting.has(id));
    return to.length === 0 ? null : { ...action, to };
  }

  onInput(input: NetworkInput<C, S>): void {
    if (input.type !== 'received' || input.message.type !== 'appendEntriesReply') return;
    const { from, refused, lastPosition } = input.message;
    if (!refused && lastPosition.term > 0) this.loading.delete(from);
  }

  private onLoad(id: NodeId, maxTailBytes: number): void {
    if (this.loading.has(id)) return;
    this.loading.add(id);
    if (this.source.tailBytes() <= maxTailBytes) return;
    if (this.waiting.size === 0) this.source.take().then(this.release, this.release);
    this.waiting.add(id);
  }

  private readonly release = (): void => {
    const ids = [...this.waiting];
    this.waiting.clear();
    for (const to of ids) this.retry$.next({ type: 'snapshotSent', to });
  };
}
