/** Finds out what a path is: an archive or a part of one, a backup, or the folder of a node. */
import { readFileSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorMessage } from '../../errors.js';
import { backupPieces, verifyBackup, withBackup } from '../../node/server/internal.js';
import { isIncidental, needsMigration, storeFile } from '../../storage/disk/internal.js';
import { describeEnds } from './stretches.js';
import type { Group, Listing } from './files.js';
import { gapsOf, listGroup, listNode, namesIn } from './files.js';
import { requireOneLog } from './forks.js';
import { readRange } from './range-file.js';
import { rangesFrom } from './ranges.js';
import type { Base, KeptLog, RangeGroup, Source } from './source.js';
import { ArchiveError, basesOf } from './source.js';
import { openStoppedFolder } from './stopped-folder.js';

type Warn = (text: string) => void;

/** Rejects with an ArchiveError if the path has several histories. */
export async function openSource(path: string, warn: Warn, takesAll = false): Promise<Source> {
  const sources = await openSources(path, warn, takesAll);
  const [source] = sources;
  if (source !== undefined && sources.length === 1) {
    await requireOneLog(source);
    return source;
  }
  const lines = await Promise.all(sources.map(lineOf));
  const text = 'it has several histories, as after a restore. Give the folder of one:';
  throw new ArchiveError(path, text + lines.join(''));
}

async function lineOf(source: Source): Promise<string> {
  const path = basesOf(source).at(-1)?.path ?? '';
  const cluster = await withBackup(path, async ({ head }) => head.cluster).catch(() => '?');
  return `\n  ${source.path} has ${describeEnds(source)} of the cluster ${cluster}`;
}

/** One source for each history. */
export async function openSources(path: string, warn: Warn, takesAll = false): Promise<Source[]> {
  const unreadable = unreadableAt(path);
  if (!(await stat(path).catch(unreadable)).isDirectory()) return [await openBackup(path)];
  const names = await namesIn(path).catch(unreadable);
  if (names.some((name) => storeFile.test(name)) || needsMigration(names)) {
    return [await openStoppedFolder(path, warn, takesAll)];
  }
  const histories = new Map<string, KeptLog[]>();
  for (const listing of await nodesIn(path, 2).catch(unreadable)) {
    const history = listing.path === path ? path : dirname(listing.path);
    const log = await logOf(listing);
    histories.set(history, [...(histories.get(history) ?? []), log]);
  }
  if (histories.size === 0) {
    throw new ArchiveError(path, 'it has no archive and no data of a node: give another folder');
  }
  return Array.from(histories, ([history, logs]) => ({ kind: 'archive', path: history, logs }));
}

function unreadableAt(path: string): (cause: unknown) => never {
  return (cause) => {
    throw new ArchiveError(path, `it can't be read: ${errorMessage(cause)}`, { cause });
  };
}

async function openBackup(path: string): Promise<Source> {
  const { index, time } = await withBackup(path, ({ head }) => Promise.resolve(head));
  const bases = [baseOf({ path, index, time: Date.parse(time) })];
  const log = { path, bases, groups: [], mayOverlap: false, lastEntry: 0, lastTime: 0, gaps: [] };
  return { kind: 'backup', path, logs: [log] };
}

async function nodesIn(folder: string, depth: number): Promise<Listing[]> {
  const listing = await listNode(folder);
  if (listing.bases.length + listing.groups.length > 0) return [listing];
  const found: Listing[] = [];
  for (const name of depth === 0 ? [] : await namesIn(folder)) {
    if (isIncidental(name) || name.startsWith('.')) continue;
    found.push(...(await nodesIn(join(folder, name), depth - 1)));
  }
  return found;
}

async function logOf(listing: Listing): Promise<KeptLog> {
  const { path, bases } = listing;
  const groups = listing.groups.map(groupOf);
  // A node that begins again writes a base that names no gap, and a group right after it.
  const starts = new Set(groups.map(({ first }) => first - 1));
  const mayOverlap = bases.slice(1).some(({ index, gap }) => gap === null && starts.has(index));
  const from = mayOverlap ? (bases.at(-1)?.index ?? 0) + 1 : Infinity;
  const end = { lastEntry: 0, lastTime: 0 };
  for await (const { last, latest } of rangesFrom({ groups, mayOverlap }, from)) {
    end.lastEntry = Math.max(end.lastEntry, last);
    end.lastTime = latest || end.lastTime;
  }
  return { path, bases: bases.map(baseOf), groups, mayOverlap, ...end, gaps: gapsOf(listing) };
}

function groupOf(group: Group): RangeGroup {
  const list: RangeGroup['list'] = async () => {
    const files = await listGroup(group).catch(unreadableAt(group.path));
    // Unlike a node, a reader may block, and small files then take a quarter of the time.
    return files.map((file) => ({ ...file, open: () => readRange(file.path, readFileSync) }));
  };
  return { first: group.first, list };
}

function baseOf({ path, index, time }: Omit<Base, 'open'>): Base {
  const open: Base['open'] = async () => {
    const { head, bytes } = await verifyBackup(path);
    if (head.index !== index || Date.parse(head.time) !== time) {
      throw new ArchiveError(path, 'the file has the content of another base');
    }
    const position = { term: head.term, index };
    return { cluster: head.cluster, position, pieces: backupPieces(path), bytes };
  };
  return { path, index, time, open };
}
