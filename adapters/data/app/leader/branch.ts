/**
 * Makes commands strictly serializable, although none waits for the commit of another.
 *
 * Work runs on the applied state plus the proposed writes, and becomes a transaction of the store.
 * That sets the key `$chain` to a new id, and checks that it has the id of the transaction after
 * which the work ran. So it is applied only to the very state that the work saw. Otherwise it
 * changes nothing, nor do its successors.
 */
import { randomInteger } from '../../../node/replica/internal.js';
import type { Operation } from '../../store/internal.js';
import { encodeTransaction, valueOf } from '../../store/internal.js';
import type { AppState } from '../data/app-state.js';
import { isIndexKey, ownKeys } from '../data/layout.js';
import type { TriggerReporting } from './triggers/trigger-queue.js';
import { linkOf } from '../data/chain.js';
import type { Write } from './draft.js';
import { Draft } from './draft.js';
import { PendingWrites } from './pending-writes.js';

/** Drafts that follow each other, and are not applied yet. */
export class Branch {
  private readonly writes = new PendingWrites();
  private readonly id = randomInteger();
  private links = 0;
  private last: Uint8Array | null;
  private readonly secretNames: Uint8Array | null;
  private readonly cursorSecret: Uint8Array | null;
  private drafts = 0;
  private bytes = 0;

  /** Throws a NotApplied while a snapshot is being loaded. */
  constructor(
    private readonly state: AppState,
    private readonly reporting: TriggerReporting,
  ) {
    const record = state.store.keys.get(ownKeys.chain);
    this.last = record && valueOf(record).slice();
    this.secretNames = state.secrets.update();
    this.cursorSecret = state.cursors.update(state.store.keys);
  }

  get isEmpty(): boolean {
    return this.drafts === 0;
  }

  /** Keep or undo it before the next one. */
  newDraft(): Draft {
    const { state } = this;
    return new Draft(
      state,
      this.writes,
      state.now(),
      state.store.maxBytes - state.store.bytes - this.bytes,
      this.reporting,
    );
  }

  keep(draft: Draft): void {
    this.drafts += 1;
    this.bytes += draft.bytes;
  }

  /** The next transaction, for the oldest writes that have none. */
  link(writes: readonly Write[]): Uint8Array {
    const id = linkOf(this.id, (this.links += 1));
    const checks = [{ key: ownKeys.chain, expected: this.last }];
    const operations: Operation[] = [];
    // No node may have a secret before it has the name of its table.
    if (this.links === 1 && this.secretNames !== null) {
      const value = this.secretNames;
      operations.push({ type: 'put', key: ownKeys.secrets, value, ttlMs: 0, lease: 0 });
    }
    if (this.links === 1 && this.cursorSecret !== null) {
      const value = this.cursorSecret;
      operations.push({ type: 'put', key: ownKeys.cursors, value, ttlMs: 0, lease: 0 });
    }
    for (const { key, fields, isReplaced } of writes) {
      if (isReplaced || isIndexKey(key)) continue;
      if (fields === null) operations.push({ type: 'delete', key });
      else operations.push({ type: 'put', key, value: fields.value, ttlMs: 0, lease: 0 });
    }
    operations.push({ type: 'put', key: ownKeys.chain, value: id, ttlMs: 0, lease: 0 });
    this.last = id;
    return encodeTransaction({ checks, operations }, this.state.now());
  }

  onApplied(drafts: readonly Draft[]): void {
    this.drafts -= drafts.length;
    // An empty branch is not used again.
    if (this.isEmpty) return;
    for (const { writes, bytes } of drafts) {
      this.bytes -= bytes;
      for (const write of writes) {
        if (this.writes.get(write.key) === write) this.writes.delete(write.key);
      }
    }
  }
}
