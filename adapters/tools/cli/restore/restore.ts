/** Makes the folder of a new cluster from an archive, a backup or the folder of a stopped node. */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { validateNodeId } from '../../../../lib/internal.js';
import type { NodeId } from '../../../../lib/index.js';
import { withHold } from '../../../data/app/internal.js';
import type { Moment } from '../../../data/archive/internal.js';
import { stripControlChars } from '../../../codec/internal.js';
import type { Pieces } from '../../../node/replica/internal.js';
import {
  clearInterrupted,
  interruptible,
  verifyBackup,
  withBackup,
  writeNewCluster,
} from '../../../node/server/internal.js';
import type { SourcePosition } from '../../../node/server/internal.js';
import { isIncidental, isRecordsFile, removeRecordsFile } from '../../../storage/disk/internal.js';
import { isSnapshotOfApp } from '../../../data/store/internal.js';
import { InputError, UsageError } from '../shell/input.js';
import { withPastOf } from '../past/flags.js';
import type { NewClusterFlags } from './new-cluster.js';
import { describe, heldText, nameOf, stepsOfApp, stepsOfStore } from './new-cluster.js';
import { describeWork, pendingWorkIn } from './pending-work.js';

export interface RestoreFlags extends NewClusterFlags {
  readonly id: NodeId;
  readonly at?: Moment;
  readonly hold?: boolean;
}

/** The state that the new cluster gets. */
interface Data {
  readonly cluster: string;
  readonly description: string;
  readonly isApp: boolean;
  /** The end of all that the source has, also after `--at`. */
  readonly end: SourcePosition;
  read<T>(use: (pieces: Pieces) => Promise<T>): Promise<T>;
}

/** A snapshot is the same for both kinds of node. */
const kindHint = '\nIf the old nodes had --on-disk (onDisk), give it to the new ones, too.\n';

export async function restore(path: string, flags: RestoreFlags): Promise<void> {
  const { id, afterIndex } = flags;
  const fault = validateNodeId(id);
  if (fault !== null) throw new UsageError(`--id: ${fault}`);
  const folder = resolve(flags.data);
  const isFolder = existsSync(path) && statSync(path).isDirectory();
  if (isFolder && isWithin(folder, path)) {
    throw new UsageError(`--data: a restore never changes ${path}: choose a folder outside of it`);
  }
  const names = existsSync(folder) ? await clearInterrupted(folder) : [];
  const other = names.find((name) => !isIncidental(name) && !isRecordsFile(name));
  if (other !== undefined) {
    throw new InputError(`${folder} has ${other} in it: choose a new or an empty folder`);
  }
  const write = async (data: Data): Promise<void> => {
    const cluster = nameOf(flags, data.cluster);
    const { change, text } = await planHold(data, flags);
    const onDisk = names.some(isRecordsFile);
    if (onDisk) await removeRecordsFile(folder);
    const options = { folder, cluster, id, source: data.end, afterIndex };
    await data.read((pieces) => writeNewCluster({ ...options, pieces: change(pieces) }));
    const steps = (data.isApp ? stepsOfApp : stepsOfStore)(folder, cluster, id, onDisk);
    const hint = onDisk ? '' : kindHint;
    process.stdout.write(`${folder} has ${data.description}\n${steps}${hint}${text}`);
  };
  if (isFolder || flags.at !== undefined) await withReplayed(path, flags.at, write);
  else await withWholeBackup(path, write);
}

/** Follows links. `folder` need not exist. */
function isWithin(folder: string, source: string): boolean {
  const real = existsSync(folder) ? realpathSync.native(folder) : folder;
  if (real === realpathSync.native(source)) return true;
  return dirname(real) !== real && isWithin(dirname(real), source);
}

/** Copies the pieces, so the backup may be that of a reducer, and needs no memory or other disk. */
async function withWholeBackup(path: string, use: (data: Data) => Promise<void>): Promise<void> {
  // A damaged backup must be reported as that, before its first piece is decoded.
  const { head } = await verifyBackup(path);
  const isApp = await withBackup(path, ({ pieces }) => isSnapshotOfApp(pieces));
  await interruptible((signal) =>
    use({
      cluster: head.cluster,
      description: describe(head),
      isApp,
      end: head,
      read: (reader) =>
        withBackup(path, (backup) => {
          if (backup.head.time === head.time) return reader(until(signal, backup.pieces));
          throw new InputError(`${path} was replaced during the restore: run it again`);
        }),
    }),
  );
}

async function withReplayed(
  path: string,
  at: Moment | undefined,
  use: (data: Data) => Promise<void>,
): Promise<void> {
  const { describePoint } = await import('../../../data/archive/internal.js');
  // The lost nodes may have committed the entries that this one has not.
  await withPastOf(path, { at, takesAll: at === undefined }, (past, signal) => {
    const { cluster, point, position, isApp } = past;
    // The time of a write may come from a wrong clock, and would move all later revisions.
    const time = new Date().toISOString();
    return use({
      cluster,
      description: stripControlChars(`${describePoint(point)} of the cluster ${cluster}`),
      isApp,
      end: { index: past.lastIndex, term: position.term, time },
      read: (reader) => reader(until(signal, past.snapshot())),
    });
  });
}

async function* until(signal: AbortSignal, pieces: Pieces): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    signal.throwIfAborted();
    yield piece;
  }
}

/** Resolves with the change of the snapshot, and with what to tell the operator at the end. */
async function planHold(
  data: Data,
  { hold }: RestoreFlags,
): Promise<{ change: (pieces: Pieces) => Pieces; text: string }> {
  if (!data.isApp) {
    if (hold !== true) return { change: (pieces) => pieces, text: '' };
    throw new UsageError(
      "--hold: this is not the data of an app. The expiry of a store's keys, and the jobs and " +
        "effects of a reducer, can't be held: restore without --hold",
    );
  }
  const work = await data.read((pieces) => pendingWorkIn(pieces, Date.now()));
  const isHeld = hold !== false;
  return {
    change: (pieces) => withHold(pieces, isHeld),
    text: `\n${describeWork(work)}${isHeld ? heldText : ''}`,
  };
}
