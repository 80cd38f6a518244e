/**
 * A model of a disk. Acknowledged writes survive a crash. Of the others a crash keeps any number of
 * the oldest, and perhaps a part of the next. A checksum tells partial writes from complete ones.
 */
import type { SchedulerLike } from 'rxjs';
import { finalize, map, Observable } from 'rxjs';
import type { HardState, LogPosition, Recovered, StorageAction } from '../../../../lib/index.js';
import { byteCodec, valueCodec } from '../../../codec/index.js';
import {
  packEntries,
  packSnapshot,
  unpackEntries,
  unpackSnapshot,
} from '../../../codec/internal.js';
import { groupCommit } from '../../../storage/index.js';
import { MutableLog } from '../../../storage/internal.js';
import type { Store } from '../../../storage/index.js';
import { hashBytes } from './history.js';

/** What `openStore` gets: which node's store to open, and the timing and faults of its disk. */
export interface SimulatedDiskOptions {
  readonly id: string;
  /**
   * True at the node's first start: its disk must be empty. Shortening a violation repeats the run
   * in the same process, so a store of your own may still hold the data of an earlier run.
   */
  readonly isNew: boolean;
  /** The node's virtual clock. */
  readonly scheduler: SchedulerLike;
  /** The duration of the next write. Null: writes complete synchronously. */
  readonly writeMs: (() => number) | null;
  /** Called at a crash: how many of the unacknowledged writes survive, the oldest first. */
  readonly survivors: (unacknowledged: number) => number;
  /** Called at a crash with the next write: the damaged bytes that survive of it, or null. */
  readonly torn: (bytes: Uint8Array) => Uint8Array | null;
}

type Write = StorageAction<Uint8Array, Uint8Array>;

/** The hard state, the snapshot and the entries of a write, each encoded or null. */
type Body = readonly [HardState | null, Uint8Array | null, Uint8Array | null];

const bodies = valueCodec<Body>();

const headerLength = 8;

export class Disk {
  private generation = 0;
  // Durable data.
  private hardState: HardState = { currentTerm: 0, votedFor: null };
  private snapshot: Uint8Array | null = null;
  private history = new MutableLog<Uint8Array>();
  /** See `Recovered`. Null: the disk was never lost. */
  private lostPosition: LogPosition | null = null;
  /** Unacknowledged writes. */
  private pending: Body[] = [];

  /** An empty disk takes its place. */
  replace(lostPosition: LogPosition): void {
    this.lostPosition = lostPosition;
    this.hardState = { currentTerm: lostPosition.term, votedFor: null };
    this.snapshot = null;
    this.history = new MutableLog();
  }

  /** What is durable now, marked as a copy. */
  copy(): Disk {
    const copy = new Disk();
    copy.generation = this.generation;
    copy.hardState = { ...this.hardState, isCopy: true };
    copy.snapshot = this.snapshot;
    if (this.snapshot) copy.history.compactTo(unpackSnapshot(this.snapshot, byteCodec).position);
    copy.history.replaceAfter(this.history.entries());
    return copy;
  }

  begin(write: Write): Write {
    const { hardState, snapshot, entries } = write;
    this.pending.push([
      hardState === null ? null : { ...hardState },
      snapshot === null ? null : packSnapshot(snapshot, byteCodec),
      entries === null ? null : packEntries(entries, byteCodec),
    ]);
    return write;
  }

  /** Makes the oldest writes durable. */
  complete(count: number): void {
    for (const body of this.pending.splice(0, count)) this.write(body);
  }

  crash({ survivors, torn }: Pick<SimulatedDiskOptions, 'survivors' | 'torn'>): void {
    const { pending } = this;
    if (pending.length === 0) return;
    this.complete(survivors(pending.length));
    const [next] = pending;
    const part = next === undefined ? null : torn(recordOf(next));
    const body = part === null ? null : bodyOf(part);
    if (body !== null) this.write(body);
    this.pending = [];
  }

  private write([hardState, data, entries]: Body): void {
    if (data !== null) {
      this.snapshot = data;
      this.history.compactTo(unpackSnapshot(data, byteCodec).position);
    }
    if (entries !== null) this.history.replaceAfter(unpackEntries(entries, byteCodec));
    if (hardState !== null) this.hardState = hardState;
  }

  /** What a node finds when it starts. */
  open(): Recovered<Uint8Array, Uint8Array> {
    const { hardState, history, lostPosition } = this;
    const snapshot = this.snapshot === null ? null : unpackSnapshot(this.snapshot, byteCodec);
    const generation = (this.generation += 1);
    const lost = lostPosition === null ? {} : { lostPosition };
    return { generation, ...hardState, snapshot, entries: history.entries(), ...lost };
  }
}

function recordOf(write: Body): Uint8Array {
  const body = bodies.encode(write);
  const record = new Uint8Array(headerLength + body.length);
  record.set(body, headerLength);
  const header = new DataView(record.buffer);
  header.setUint32(0, body.length);
  header.setInt32(4, hashBytes(body));
  return record;
}

function bodyOf(record: Uint8Array): Body | null {
  if (record.length < headerLength) return null;
  const header = new DataView(record.buffer, record.byteOffset, record.length);
  const body = record.subarray(headerLength);
  if (header.getUint32(0) !== body.length || header.getInt32(4) !== hashBytes(body)) return null;
  return bodies.decode(body);
}

/** The store of one run of a node. Unsubscribing from it is a crash. */
export function diskStore(disk: Disk, place: SimulatedDiskOptions): Store<Uint8Array, Uint8Array> {
  const { writeMs, scheduler } = place;
  const write = (batch: readonly Write[]) =>
    new Observable<never>((subscriber) => {
      const complete = (): void => {
        disk.complete(batch.length);
        subscriber.complete();
      };
      if (writeMs !== null) return scheduler.schedule(complete, writeMs());
      complete();
      return undefined;
    });
  return {
    recovered: disk.open(),
    storage: (action$) =>
      action$.pipe(
        map((action) => disk.begin(action)),
        groupCommit(write),
        finalize(() => disk.crash(place)),
      ),
    close: () => Promise.resolve(),
  };
}
