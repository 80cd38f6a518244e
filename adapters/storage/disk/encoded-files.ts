/**
 * Snapshots whose data is the state itself. The store encodes the state into a file, and its log
 * notes by which codec. Data that is a `SnapshotFile` stays the name of a file that the user wrote.
 */
import type { StorageAction } from '../../../lib/action.js';
import type { Snapshot } from '../../../lib/snapshot.js';
import { joinBytes } from '../../codec/containers.js';
import type {
  OutgoingSnapshot,
  SnapshotStore,
  SnapshotWriter,
} from '../../codec/snapshot-store.js';
import {
  chunksOf,
  encodedSnapshots,
  isFileDigest,
  isSnapshotFile,
  outgoingOf,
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

export type FileOrBytes = SnapshotFile | Uint8Array;

/** Encoding a larger state can block a leader for as long as an election timeout. */
const largeBytes = 32 << 20;

/** As a `SnapshotStore`, for `saveAndLoad` and `websocketNetwork`, it takes both kinds of data. */
export class EncodedFiles<S> extends SnapshotFiles {
  private readonly states: SnapshotStore<S>;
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

  encodeState(data: S): FileOrBytes {
    if (isSnapshotFile(data)) return data;
    const bytes = copyOfBytes(this.codecOf(this.given).encode(data));
    if (bytes.length > largeBytes && !this.hasWarned) {
      this.hasWarned = true;
      console.warn(
        `rxraft: the snapshot in ${this.where} has ${bytes.length >> 20} MiB. Encoding it in one ` +
          'step can cause elections: use saveAndLoad on a websocketNetwork, or replica()',
      );
    }
    return bytes;
  }

  /** Writes the files that the actions need. Rejects with a StoreError. */
  async write<C>(
    actions: readonly StorageAction<C, FileOrBytes>[],
  ): Promise<StorageAction<C, LoggedFile>[]> {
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
    const pieces: Uint8Array[] = [];
    for await (const piece of raw ? [raw] : super.read(snapshot.data)) pieces.push(piece);
    try {
      const states = this.codecOf(codec === 'default' ? undefined : this.given);
      return { ...snapshot, data: states.decode(joinBytes(pieces)) };
    } catch (cause) {
      const text = `its snapshot can't be decoded (${errorMessage(cause)}): ${hint}`;
      throw new StoreError('version', this.where, text, { cause });
    }
  }

  private async fileOf(data: FileOrBytes): Promise<LoggedFile> {
    if (!(data instanceof Uint8Array)) return data;
    const file = await writeSnapshot<SnapshotFile>(chunksOf(data), this);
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
  return actions.every(({ snapshot }) => !(snapshot?.data instanceof Uint8Array));
}
