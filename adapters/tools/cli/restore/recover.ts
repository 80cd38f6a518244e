/** Makes the folder of a stopped node a new cluster of one, after a confirmation. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { uniqueNodes } from '../../../../lib/index.js';
import { isCommandOfApp, isSnapshotOfApp } from '../../../data/store/internal.js';
import { unpackBatch } from '../../../node/replica/internal.js';
import type { StoppedNode } from '../../../node/server/internal.js';
import { stripControlChars, table } from '../../../codec/internal.js';
import { InputError, UsageError } from '../shell/input.js';
import { recordsFileName } from '../../../storage/disk/internal.js';
import { StoreError } from '../../../storage/index.js';
import type { NewClusterFlags } from './new-cluster.js';
import { heldText, nameOf, stepsOfApp, stepsOfStore } from './new-cluster.js';
import {
  isOfNodeWithPort,
  planRecovery,
  requireReplica,
  unprovenText,
  withStoppedNode,
} from '../../../node/server/internal.js';

export async function recover(
  flags: NewClusterFlags,
  isConfirmed: boolean,
  signal: AbortSignal,
): Promise<void> {
  const folder = resolve(flags.data);
  await withStoppedNode(folder, async (node) => {
    const kind = await requireReplica(folder, node);
    // Only a node with a port completes the recovery.
    if (!(await isOfNodeWithPort(folder, kind, node.state))) {
      throw new StoreError('foreign', folder, unprovenText);
    }
    const cluster = nameOf(flags, node.cluster);
    signal.throwIfAborted();
    process.stdout.write(warning(folder, node));
    if (!isConfirmed && !(await isYes(process.stdin, signal))) {
      throw new InputError('nothing was changed');
    }
    const { id } = node;
    const isApp = await hasRunApp(node);
    const onDisk = existsSync(join(folder, recordsFileName));
    const copy = await planRecovery(folder, { cluster, afterIndex: flags.afterIndex });
    const kept = `The old files are in ${copy}: delete them when the new cluster works.`;
    const steps = (isApp ? stepsOfApp : stepsOfStore)(folder, cluster, id, onDisk);
    process.stdout.write(`${kept}\n${steps}${isApp ? heldText : ''}`);
  });
}

async function hasRunApp({ state }: StoppedNode): Promise<boolean> {
  for await (const { entry } of state.entries) {
    const items = entry.type === 'command' ? unpackBatch(entry.command) : [];
    if (items.some((item) => 'command' in item && isCommandOfApp(item.command))) return true;
  }
  return isSnapshotOfApp(state.pieces);
}

function warning(folder: string, { id, cluster, last, config, writtenAt }: StoppedNode): string {
  const rows = [
    ['  node', id],
    ['  cluster', cluster],
    ['  voters', uniqueNodes({ ...config, nonVoters: [] }).join(', ')],
    ['  last entry', `${last.index}, of term ${last.term}`],
    ['  written', writtenAt.toISOString()],
  ];
  return `${folder} has this data:

${table(rows.map((row) => row.map(stripControlChars)))}

Go on only if half of the voters or more are lost for good. If they can run, start them instead.
All writes that are not in this folder will be lost, even acknowledged ones. If several folders
are left, recover the one whose last entry has the highest term, and of those the highest index.
The node becomes a new cluster of one. Other members can't join that with their old data.

`;
}

/** Asks on a terminal. Throws a UsageError if there is none. */
export async function isYes(
  input: Readable & { readonly isTTY?: boolean },
  signal?: AbortSignal,
): Promise<boolean> {
  if (input.isTTY !== true) {
    throw new UsageError('nothing was changed: to go on, use a terminal, or add --yes');
  }
  process.stdout.write('Type yes to go on: ');
  for await (const line of createInterface({ input, signal })) return line.trim() === 'yes';
  return false;
}
