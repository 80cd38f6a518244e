/**
 * Converts storage actions to operations on keys and values. It does no I/O.
 *
 * Each append becomes one record. An append that truncates the log deletes the records that start
 * after its `prevPosition`. A record that it truncates in the middle stays: reading the records in
 * order, each replaces the entries that it overlaps.
 */
import type { StorageAction } from '../../lib/action.js';
import type { LogEntries } from '../../lib/entries.js';
import { contains, lastIndex } from '../../lib/entries.js';
import type { LogIndex, LogPosition, Term } from '../../lib/position.js';
import type { Snapshot } from '../../lib/snapshot.js';
import type { Codec } from '../codec/values.js';
import { packEntries, packSnapshot } from '../codec/entries.js';
import { MutableLog } from './mutable-log.js';
import type { Head } from './records.js';
import {
  clusterIdKey,
  headKey,
  numberBytes,
  recordKey,
  sealHead,
  sealNumbered,
  snapshotKey,
  triedKey,
} from './records.js';

export type Operation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

export interface Codecs<C, S> {
  readonly commands: Codec<C>;
  readonly snapshots: Codec<S>;
}

/** Its entries start after `prevIndex`, and end where the next record starts. */
interface LiveRecord {
  readonly number: number;
  readonly prevIndex: LogIndex;
}

export class LogWriter<C, S> {
  /** The terms of the log, to check whether an action fits. */
  private readonly history = new MutableLog('none');
  private readonly records: LiveRecord[] = [];
  private operations: Operation[] = [];
  /** As it is saved. */
  clusterId: number | undefined;
  triedAfter: Term | undefined;

  constructor(
    public head: Head,
    private readonly codecs: Codecs<C, S>,
  ) {}

  /* The next three restore the state when a store is opened. */

  /** The log starts after this position. */
  begin(position: LogPosition): void {
    this.history.prevPosition = position;
  }

  /** A record that was read. Throws a RangeError if it does not continue the log. */
  found(number: number, entries: LogEntries<C>): void {
    this.history.replaceAfter(entries);
    this.records.push({ number, prevIndex: entries.prevPosition.index });
  }

  /** The position of the snapshot, after all records. */
  foundSnapshot(position: LogPosition): void {
    this.history.compactTo(position);
  }

  has(position: LogPosition): boolean {
    return contains(this.history, position);
  }

  /** The operations of one atomic batch. Throws a RangeError if an action does not fit the log. */
  batchOf(actions: readonly Partial<StorageAction<C, S>>[], generation?: number): Operation[] {
    this.operations = [];
    this.head = { ...this.head, batch: this.head.batch + 1 };
    const triedBefore = generation === undefined ? this.triedAfter : undefined;
    if (generation !== undefined) this.head = { ...this.head, generation };
    for (const { hardState, snapshot, entries } of actions) {
      if (snapshot) this.save(snapshot);
      if (entries) this.append(entries);
      if (hardState) {
        const { currentTerm, votedFor } = hardState;
        this.head = { ...this.head, currentTerm, votedFor };
        this.saveClusterId(hardState.clusterId);
        this.triedAfter = hardState.triedAfter;
      }
    }
    if (this.triedAfter !== triedBefore) this.saveTried();
    this.head = { ...this.head, firstRecord: this.records[0]?.number ?? this.head.nextRecord };
    this.put(headKey, sealHead(this.head));
    return this.operations;
  }

  private saveClusterId(id: number | undefined): void {
    if (id === this.clusterId) return;
    this.clusterId = id;
    if (id === undefined) this.operations.push({ type: 'del', key: clusterIdKey });
    else this.put(clusterIdKey, sealNumbered(clusterIdKey, id, new Uint8Array(0)));
  }

  /** Each opening saves it anew, so it expires if a release without it opens the store. */
  private saveTried(): void {
    const { triedAfter, head } = this;
    if (triedAfter === undefined) this.operations.push({ type: 'del', key: triedKey });
    else this.put(triedKey, sealNumbered(triedKey, head.generation, numberBytes(triedAfter)));
  }

  private append(entries: LogEntries<C>): void {
    const prevIndex = entries.prevPosition.index;
    const number = this.head.nextRecord;
    this.history.replaceAfter(entries);
    while ((this.records.at(-1)?.prevIndex ?? -1) >= prevIndex) this.delete(this.records.pop());
    const before = this.records.at(-1)?.number ?? 0;
    const key = recordKey(number);
    this.put(key, sealNumbered(key, before, packEntries(entries, this.codecs.commands)));
    this.records.push({ number, prevIndex });
    this.head = { ...this.head, nextRecord: number + 1 };
  }

  private save(snapshot: Snapshot<S>): void {
    const { position } = snapshot;
    const { batch } = this.head;
    const kept = contains(this.history, position) ? this.firstAfter(position.index) : -1;
    const covered = kept < 0 ? this.records.length : kept;
    this.history.compactTo(position);
    for (const record of this.records.splice(0, covered)) this.delete(record);
    const body = packSnapshot(snapshot, this.codecs.snapshots);
    this.put(snapshotKey, sealNumbered(snapshotKey, batch, body));
    this.head = { ...this.head, snapshotBatch: batch };
  }

  /** The position in `records` of the first one with an entry after `index`, or -1. */
  private firstAfter(index: LogIndex): number {
    const last = lastIndex(this.history);
    return this.records.findIndex((_, at) => (this.records[at + 1]?.prevIndex ?? last) > index);
  }

  private put(key: Uint8Array, value: Uint8Array): void {
    this.operations.push({ type: 'put', key, value });
  }

  private delete(record: LiveRecord | undefined): void {
    if (record) this.operations.push({ type: 'del', key: recordKey(record.number) });
  }
}
