/**
 * Snapshots whose data is the state itself. The store encodes the state into a file, and its log
 * notes by which codec. Data that is a `SnapshotFile` stays the name of a file that the user wrote.
 */
import type { StorageAction } from '../../../lib/action.js';
import type { Snapshot } from '../../../lib/snapshot.js';
import { joinBytes } from '../../codec/containers.js';
import type { SnapshotStore } from '../../codec/snapshot-store.js';
import {
  chunksOf,
  encodedSnapshots,
  isFileDigest,
  isSnapshotFile,
  writeSnapshot,
} from '../../codec/snapshot-store.js';
import { stateCodec } from '../../codec/state-codec.js';
import type { Codec } from '../../codec/values.js';
import { valueCodec } from '../../codec/values.js';
import { errorMessage } from '../../errors.js';
import { StoreError } from '../store.js';
import type { LoggedFile, SnapshotFile } from './log-blocks.js';
import type { SnapshotFiles } from './snapshot-files.js';

export type FileOrBytes = SnapshotFile | Uint8Array;

export class EncodedFiles<S> {
  constructor(
    private readonly folder: string,
    private readonly files: SnapshotFiles,
    private readonly given: Codec<S> | undefined,
  ) {}

  /** For `saveAndLoad` and `websocketNetwork`. It takes both kinds of data. */
  get store(): SnapshotStore<S> {
    const files = this.files as SnapshotStore<unknown> as SnapshotStore<S>;
    const states = encodedSnapshots(this.given ?? valueCodec<S>());
    const storeOf = (data: S): SnapshotStore<S> => (isSnapshotFile(data) ? files : states);
    return {
      create: (digest) => (digest === undefined || isFileDigest(digest) ? files : states).create(),
      read: (data, from) => storeOf(data).read(data, from),
      describe: (data) => storeOf(data).describe(data),
    };
  }

  encode(data: S): FileOrBytes {
    // A codec may use its buffer again.
    return isSnapshotFile(data) ? data : new Uint8Array(this.codecOf(this.given).encode(data));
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
    const { codec } = snapshot.data;
    if (codec === undefined) return snapshot as Snapshot<S>;
    const hint = 'pass the codec that wrote it as the option snapshots';
    if (codec === 'given' && this.given === undefined) {
      throw new StoreError('version', this.folder, `its snapshot is an encoded state: ${hint}`);
    }
    const pieces: Uint8Array[] = [];
    for await (const piece of this.files.read(snapshot.data)) pieces.push(piece);
    try {
      const states = this.codecOf(codec === 'given' ? this.given : undefined);
      return { ...snapshot, data: states.decode(joinBytes(pieces)) };
    } catch (cause) {
      const text = `its snapshot can't be decoded (${errorMessage(cause)}): ${hint}`;
      throw new StoreError('version', this.folder, text, { cause });
    }
  }

  private async fileOf(data: FileOrBytes): Promise<LoggedFile> {
    if (!(data instanceof Uint8Array)) return data;
    const file = await writeSnapshot(chunksOf(data), this.files);
    return { ...file, codec: this.given === undefined ? 'default' : 'given' };
  }

  private codecOf(given: Codec<S> | undefined): Codec<S> {
    return stateCodec(given ?? valueCodec<S>());
  }
}

/** Whether no action needs a further file. */
export function haveFiles<C>(
  actions: readonly StorageAction<C, FileOrBytes>[],
): actions is readonly StorageAction<C, SnapshotFile>[] {
  return actions.every(({ snapshot }) => !(snapshot?.data instanceof Uint8Array));
}
