/**
 * Makes commands strictly serializable, although none waits for the commit of another.
 *
 * Work runs on the applied state plus the proposed writes, and becomes a transaction of the store.
 * That sets the key `$chain` to a new id, and checks that it has the id of the transaction after
 * which the work ran. So it is applied only to the very state that the work saw. Otherwise it
 * changes nothing, nor do its successors, and the work runs again.
 *
 * Work without writes, such as a refusal, is logged too. So no answer comes from writes that were
 * not committed, or from a deposed leader. Only the expiry of old request ids bypasses the chain.
 */
import type { SchedulerLike } from 'rxjs';
import type { Receiver } from '../../clock/virtual-time.js';
import { numberBytes, writeNumber } from '../../key-value/engine/keys.js';
import { valueOf } from '../../key-value/engine/records.js';
import { newTree } from '../../key-value/engine/tree.js';
import { answerOf, encodeTransaction } from '../../key-value/transactions/encoding.js';
import { randomInteger } from '../../replica/requests/command-log.js';
import type { AppState } from '../data/app-state.js';
import { ownKeys } from '../data/layout.js';
import { Slices } from '../slices.js';
import { decodeList } from './calls.js';
import type { PendingWrites } from './draft.js';
import { Draft } from './draft.js';

/** Transactions that follow each other, and are not applied yet. */
interface Branch {
  readonly writes: PendingWrites;
  last: Uint8Array | null;
  bytes: number;
}

export class Chain {
  private branch: Branch | null = null;
  private readonly process = randomInteger();
  private number = 0;
  private readonly slices: Slices;

  constructor(
    private readonly state: AppState,
    private readonly log: (transaction: Uint8Array, receiver: Receiver<Uint8Array>) => void,
    scheduler: SchedulerLike,
  ) {
    this.slices = new Slices(scheduler);
  }

  /**
   * Resolves while `state.revision` is that of the transaction. Rejects as the log does, or with
   * the exception of the work.
   */
  run<T>(work: (draft: Draft) => T, receiver: Receiver<T>): void {
    this.slices.run(() => {
      let draft: Draft | undefined;
      let branch: Branch, result: T;
      try {
        const { state } = this;
        branch = this.branch ?? this.newBranch();
        const freeBytes = state.maxBytes - state.bytes - branch.bytes;
        result = work((draft = new Draft(state, branch.writes, state.now(), freeBytes)));
      } catch (error) {
        draft?.undo();
        return receiver.reject(error);
      } finally {
        if (draft !== undefined) draft.isClosed = true;
      }
      this.propose(draft, branch, {
        resolve: (isApplied) => (isApplied ? receiver.resolve(result) : this.run(work, receiver)),
        reject: (error) => receiver.reject(error),
      });
    });
  }

  private newBranch(): Branch {
    const record = this.state.store.keys.get(ownKeys.chain);
    return { writes: newTree(), last: record && valueOf(record).slice(), bytes: 0 };
  }

  private propose(draft: Draft, branch: Branch, receiver: Receiver<boolean>): void {
    const id = new Uint8Array(2 * numberBytes);
    writeNumber(id, 0, this.process);
    writeNumber(id, numberBytes, (this.number += 1));
    const checks = [{ key: ownKeys.chain, expected: branch.last }];
    const operations = draft.finish();
    operations.push({ type: 'put', key: ownKeys.chain, value: id, ttlMs: 0, lease: 0 });
    const { writes, bytes } = draft;
    this.branch = branch;
    branch.last = id;
    branch.bytes += bytes;
    const onEnd = (isApplied: boolean): void => {
      if (this.branch !== branch) return;
      if (!isApplied || branch.last === id) return void (this.branch = null);
      branch.bytes -= bytes;
      for (const write of writes) {
        if (branch.writes.get(write.key) === write) branch.writes.delete(write.key);
      }
    };
    this.log(encodeTransaction({ checks, operations }, draft.now), {
      resolve: (result) => {
        const isApplied = answerOf(decodeList(result))?.type === 'committed';
        onEnd(isApplied);
        receiver.resolve(isApplied);
      },
      reject: (error) => {
        onEnd(false);
        receiver.reject(error);
      },
    });
  }
}
