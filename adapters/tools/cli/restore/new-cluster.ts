/** Names a restored or recovered cluster, and says what it has and how to start it. */
import { randomBytes } from 'node:crypto';
import type { LogIndex, NodeId } from '../../../../lib/index.js';
import { stripControlChars } from '../../../codec/internal.js';
import { maxNameLength } from '../../../network/internal.js';
import type { BackupHead } from '../../../node/server/internal.js';
import { UsageError } from '../shell/input.js';

export interface NewClusterFlags {
  readonly data: string;
  readonly cluster?: string;
  readonly afterIndex?: LogIndex;
}

export const heldText = `
The app is on hold: commands and queries work, but no timer, task or cron runs.
Start the app, and give these commands its address as --nodes:

  rxraft list '$timers/' --values   lists the work
  rxraft cancel NAME/KEY            removes a timer or a task
  rxraft skip '$cron/NAME'          skips the due firings of a cron (or NAME/KEY)
  rxraft resume                     ends the hold
`;

export function describe({ cluster, index, time }: BackupHead): string {
  return stripControlChars(`entries up to ${index} of the cluster ${cluster}, from ${time}`);
}

/** Throws a UsageError. */
export function nameOf({ cluster }: NewClusterFlags, old: string): string {
  if (cluster === undefined) return `restored-${randomBytes(4).toString('hex')}`;
  if (cluster === '' || cluster.length > maxNameLength) {
    throw new UsageError(`--cluster: give a name of 1 to ${maxNameLength} characters`);
  }
  if (cluster !== old) return cluster;
  const text = 'the old cluster has this name, so its members could connect with their old data';
  throw new UsageError(`--cluster: ${text}: choose another name`);
}

export function stepsOfApp(folder: string, cluster: string, id: NodeId, onDisk: boolean): string {
  const [path, name, own] = [folder, cluster, id].map((text) => JSON.stringify(text));
  return `
This is a new cluster of one node, with the name ${cluster}. It has the data of an app.
Start your program with these options:

  startApp(app, { id: ${own}, cluster: ${name}, folder: ${path}${onDisk ? ', onDisk: true' : ''} })

For more nodes, give each one the same cluster, and all addresses as nodes. Start the
others on empty folders, with initialVoters: [], and add each:

  rxraft add ID HOST:PORT
`;
}

export function stepsOfStore(folder: string, cluster: string, id: NodeId, onDisk: boolean): string {
  const kind = onDisk ? ' --on-disk' : '';
  const place = `--id ${quoted(id)} --data ${quoted(folder)}`;
  return `
This is a new cluster of one node, with the name ${cluster}. Start it:

  rxraft node ${place} --listen HOST:PORT --alone --cluster ${quoted(cluster)}${kind}

Then start each other node on an empty folder, and add it:

  rxraft node --id ID --data FOLDER --listen HOST:PORT --join HOST:PORT${kind}
  rxraft add ID HOST:PORT

In a program of your own, give replica() the option cluster: '${cluster}',
and on the other nodes also initialVoters: [].
`;
}

/** Quotes a text for a shell. */
function quoted(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
