/**
 * Snapshots whose data is the state itself. The store encodes the state into a file, and its log
 * notes by which codec. Data that is a `SnapshotFile` stays the name of a file that the user wrote.
 */
import { firstValueFrom, ReplaySubject, takeUntil } from 'rxjs';
import type { StorageAction } from '../../../lib/action.js';
import type { Snapshot } from '../../../lib/snapshot.js';
import { inTurns } from '../../clock/in-turns.js';
import { currentScheduler } from '../../clock/turn-scheduler.js';
import type { Steps } from '../../codec/large-state.js';
import { ChunksDecoder, chunksOf, encodeLarge } from '../../codec/large-state.js';
import { isObject } from '../../codec/realms.js';
import type {
  OutgoingSnapshot,
  SnapshotStore,
  SnapshotWriter,
} from '../../codec/snapshot-store.js';
import {
  encodedSnapshots,
  isFileDigest,
  isSnapshotFile,
  outgoingOf,
  outgoingStepsOf,
  writeSnapshot,
} from '../../codec/snapshot-store.js';
import { snapshotCodec } from '../../codec/state-codec.js';
import type { Codec } from '../../codec/values.js';
import { valueCodec } from '../../codec/values.js';
import { errorMessage } from '../../errors.js';
import { copyOfBytes } from '../snapshot-encoding.js';
import { StoreError } from '../store.js';
import { readRawSnapshot } from './first-release.js';
import type { LoggedFile, SnapshotFile } from './log-blocks.js';
import { SnapshotFiles } from './snapshot-files.js';

/** The bytes of an encoded state are a list of parts. */
export type FileOrBytes = SnapshotFile | Uint8Array[];

/** Encoding a larger state in one step can block a leader for as long as an election timeout. */
const largeBytes = 32 << 20;

/** As a `SnapshotStore`, for `saveAndLoad` and `websocketNetwork`, it takes both kinds of data. */
export class EncodedFiles<S> extends SnapshotFiles {
  private readonly states: SnapshotStore<S>;
  /** The bytes that `prepare` has encoded for a state. Null: it is encoded in one step. */
  private prepared = new WeakMap<object, Uint8Array[] | null>();
  private readonly scheduler = currentScheduler();
  private readonly closed$ = new ReplaySubject<void>(1);
  private hasWarned = false;

  constructor(
    private readonly where: string,
    private readonly given: Codec<S> | undefined,
  ) {
    super(where);
    this.states = encodedSnapshots(given ?? valueCodec<S>());
  }

  /** Whether the store was opened without the codec `snapshots`. */
  get holdsFiles(): boolean {
    return this.given === undefined;
  }

  createForDigest(digest: string): SnapshotWriter<SnapshotFile> {
    return isFileDigest(digest) ? this.create() : (this.states.create() as SnapshotWriter<never>);
  }

  override async *read(data: unknown, from = 0): AsyncGenerator<Uint8Array, void> {
    yield* isSnapshotFile(data) ? super.read(data, from) : this.states.read(data as S, from);
  }

  override describe(data: unknown): { readonly digest: string; readonly bytes: number } {
    return isSnapshotFile(data) ? super.describe(data) : this.states.describe(data as S);
  }

  /** See `outgoingOf`. */
  $outgoing(data: S): OutgoingSnapshot | null {
    return isSnapshotFile(data) ? null : outgoingOf(this.states, data);
  }

  /** See `outgoingStepsOf`. */
  $outgoingSteps(data: S): Steps<OutgoingSnapshot> | null {
    return isSnapshotFile(data) ? null : outgoingStepsOf(this.states, data);
  }

  /** See `SnapshotEncoding`. */
  prepare(data: S): Promise<void> | undefined {
    if (!isObject(data) || isSnapshotFile(data)) return undefined;
    const steps = encodeLarge(data, this.given ?? valueCodec<S>());
    return steps === null ? void this.prepared.set(data, null) : this.encodeInTurns(data, steps);
  }

  /** See `SnapshotEncoding`. */
  prepareAll(actions: readonly StorageAction<unknown, S>[]): Promise<unknown> | undefined {
    let all: Promise<unknown> | undefined;
    for (const { snapshot } of actions) {
      if (!snapshot || this.prepared.has(snapshot.data as object)) continue;
      const prepared = this.prepare(snapshot.data);
      if (prepared !== undefined) all = Promise.all([all, prepared]);
    }
    return all;
  }

  override close(): Promise<void> {
    this.closed$.next();
    return super.close();
  }

  encodeState(data: S): FileOrBytes {
    if (isSnapshotFile(data)) return data;
    const parts = this.prepared.get(data as object);
    if (parts) return parts;
    const bytes = copyOfBytes(this.codecOf(this.given).encode(data));
    if (bytes.length > largeBytes && !this.hasWarned) {
      this.hasWarned = true;
      console.warn(
        `rxraft: the snapshot in ${this.where} has ${bytes.length >> 20} MiB. Encoding it in one ` +
          'step can cause elections: use valueCodec() as snapshots, or replica()',
      );
    }
    return [bytes];
  }

  /** Writes the files that the actions need. Rejects with a StoreError. */
  async write<C>(
    actions: readonly StorageAction<C, FileOrBytes>[],
  ): Promise<StorageAction<C, LoggedFile>[]> {
    // This also frees the bytes of a state that an operator has replaced by other data.
    this.prepared = new WeakMap();
    const logged: StorageAction<C, LoggedFile>[] = [];
    for (const action of actions) {
      const { snapshot } = action;
      const data = snapshot && (await this.fileOf(snapshot.data));
      logged.push({ ...action, snapshot: snapshot && data && { ...snapshot, data } });
    }
    return logged;
  }

  /** Rejects with a StoreError. */
  async recover(snapshot: Snapshot<LoggedFile>): Promise<Snapshot<S>> {
    const { codec, digest } = snapshot.data;
    const raw = this.given && (await readRawSnapshot(this.where, digest));
    if (codec === undefined && !raw) return snapshot as Snapshot<S>;
    const hint = 'pass the codec that wrote it as the option snapshots, also with saveAndLoad';
    if (codec === 'given' && this.given === undefined) {
      throw new StoreError('version', this.where, `its snapshot is an encoded state: ${hint}`);
    }
    const given = codec === 'default' ? undefined : this.given;
    const decoder = new ChunksDecoder(given ?? valueCodec<S>(), this.codecOf(given));
    const decoding = <T>(step: () => T): T => {
      try {
        return step();
      } catch (cause) {
        const text = `its snapshot can't be decoded (${errorMessage(cause)}): ${hint}`;
        throw new StoreError('version', this.where, text, { cause });
      }
    };
    for await (const piece of raw ? [raw] : super.read(snapshot.data)) {
      decoding(() => decoder.add(piece));
    }
    return { ...snapshot, data: decoding(() => decoder.end()) };
  }

  private async encodeInTurns(data: object, steps: Steps<Uint8Array[] | null>): Promise<void> {
    const parts$ = inTurns(steps, this.scheduler).pipe(takeUntil(this.closed$));
    const parts = await firstValueFrom(parts$, { defaultValue: null });
    this.prepared.set(data, parts);
  }

  private async fileOf(data: FileOrBytes): Promise<LoggedFile> {
    if (!Array.isArray(data)) return data;
    const file = await writeSnapshot(chunksOf(data), { create: () => this.createWriter(true) });
    return { ...file, codec: this.given === undefined ? 'default' : 'given' };
  }

  private codecOf(given: Codec<S> | undefined): Codec<S> {
    return snapshotCodec(given ?? valueCodec<S>());
  }
}

/** Whether no action needs a further file. */
export function haveFiles<C>(
  actions: readonly StorageAction<C, FileOrBytes>[],
): actions is readonly StorageAction<C, SnapshotFile>[] {
  return actions.every(({ snapshot }) => !Array.isArray(snapshot?.data));
}
