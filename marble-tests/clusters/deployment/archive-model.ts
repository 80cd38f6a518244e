/**
 * The past of each history, as running nodes had it. It uses no code of the archive. The workloads
 * compare the same states with their own models.
 */
import { createHash } from 'node:crypto';
import { ownKeys } from '../../../adapters/data/app/data/layout.js';
import { historyNote } from '../../../adapters/node/replica/state/notes.js';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';
import { firstRevision } from '../../../adapters/data/store/engine/keyspace.js';
import {
  decodeTransaction,
  isTransaction,
  revisionAt,
  timeOf,
} from '../../../adapters/data/store/internal.js';
import { allKeys } from '../../../adapters/data/store/keys.js';
import { keyOf, revisionOf, valueOf } from '../../../adapters/data/store/record.js';
import { Store } from '../../../adapters/data/store/store.js';
import type { Folder } from './disk.js';
import { inspect } from './page-file.js';
import type { Process, System } from './system.js';

export interface KeyVersion {
  readonly revision: number;
  /** A digest. Null: the key was deleted. */
  readonly value: string | null;
}

export function digestOf(bytes: Uint8Array): string {
  return createHash('sha1').update(bytes).digest('hex');
}

/** Covers keys, values, revisions, deadlines and leases. */
export function contentOf({ keyspace: { keys, timers } }: Store): string {
  return digestOf(Buffer.concat([...keys.scan(allKeys), ...timers.scan(allKeys)]));
}

export class PastModel {
  readonly states: { readonly revision: number; readonly content: string }[] = [];
  readonly versions = new Map<string, KeyVersion[]>();
  /** All commands, also refused and repeated ones. */
  readonly writes: { readonly revision: number; time: number | null }[] = [];
  /** The entries that a node has applied itself, for each disk that it had. */
  readonly disks = new Map<Folder, { readonly id: string; readonly indexes: Set<number> }>();
  private present = new Map<string, number | string>();

  at(revision: number): string | undefined {
    return this.states.findLast((state) => state.revision <= revision)?.content;
  }

  onState(store: Store, revision: number): void {
    if (store.loaded === null || revision <= (this.states.at(-1)?.revision ?? -1)) return;
    const content = contentOf(store);
    if (content !== this.states.at(-1)?.content) this.addVersions(store, revision);
    this.states.push({ revision, content });
  }

  /** A restore or a recovery adds the hold to the state before its first command. */
  beforeCommand(store: Store, revision: number): void {
    const last = this.states.at(-1)?.revision;
    if (last === undefined) return this.onState(store, 0);
    if (store.loaded === null || revision <= last || this.present.has(ownKeys.hold)) return;
    if (store.keys.get(ownKeys.hold) !== null) this.onState(store, last + 1);
  }

  onWrite(command: Uint8Array, index: number, offset: number): void {
    const { writes } = this;
    const revision = revisionAt(index, offset);
    if (revision <= (writes.at(-1)?.revision ?? -1)) return;
    const transaction = isTransaction(command) ? decodeTransaction(command) : null;
    // An empty transaction only dates the plain writes before it.
    const isEmpty = transaction?.checks.length === 0 && transaction.operations.length === 0;
    if (!isEmpty) writes.push({ revision, time: null });
    if (transaction === null || timeOf(command) === 0) return;
    for (const write of writes.slice(-offset - 1)) {
      if (write.revision >= revisionAt(index, 0)) write.time ??= Math.floor(timeOf(command));
    }
  }

  private addVersions(store: Store, revision: number): void {
    const { present: before, versions } = this;
    const add = (key: string, value: string | null): void =>
      void versions.set(key, [...(versions.get(key) ?? []), { revision, value }]);
    this.present = new Map();
    for (const record of store.keys.scan(allKeys)) {
      const key = keyOf(record);
      // Until a new store has transactions, all of its keys have the same revision.
      const mark = revisionOf(record) === firstRevision ? digestOf(record) : revisionOf(record);
      this.present.set(key, mark);
      if (before.get(key) !== mark) add(key, digestOf(valueOf(record)));
    }
    for (const key of before.keys()) if (!this.present.has(key)) add(key, null);
  }
}

/** Returns the models by the names of their histories. `historyOf` is as in `compareStates`. */
export function recordPast(
  system: System,
  historyOf: (process: Process) => unknown,
): ReadonlyMap<string, PastModel> {
  const models = new Map<unknown, PastModel>();
  const named = new Map<string, PastModel>();
  const currentModel = (): PastModel | undefined => {
    const history = historyOf(system.current);
    if (history !== undefined && !models.has(history)) models.set(history, new PastModel());
    return models.get(history);
  };
  const applyItem = Reflect.get(ReplicatedState.prototype, 'apply');
  system.replace(ReplicatedState.prototype, {
    apply(this: ReplicatedState, ...[item, at]: Parameters<typeof applyItem>) {
      const model = currentModel();
      if (model !== undefined) {
        const { id, folder } = system.current;
        const disk = model.disks.get(folder) ?? { id, indexes: new Set<number>() };
        disk.indexes.add(at.index);
        model.disks.set(folder, disk);
        const name = this.notes.get(historyNote);
        // A recovery applies the end of the old history again.
        if (name !== undefined && !named.has(name)) named.set(name, model);
        if ('command' in item) model.onWrite(item.command, at.index, at.offset);
      }
      return applyItem.call(this, item, at);
    },
  });
  const apply = Reflect.get(Store.prototype, 'apply');
  system.replace(Store.prototype, {
    apply(this: Store, ...args: Parameters<typeof apply>) {
      const [, { index, offset }] = args;
      const model = currentModel();
      inspect(() => model?.beforeCommand(this, revisionAt(index, offset)));
      const applied = apply.call(this, ...args);
      inspect(() => model?.onState(this, revisionAt(index, offset)));
      return applied;
    },
  });
  return named;
}
