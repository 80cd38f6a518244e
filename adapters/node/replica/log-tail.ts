/** The end of the log, as the core has it. */
import { positionedEntries } from '../../../lib/index.js';
import type { LogIndex, LogPosition, Node, Term } from '../../../lib/index.js';

export interface LogTail {
  /** The last entry, even when it is not among `entries`. */
  readonly last: LogPosition;
  /** The last index that the snapshot covers. */
  readonly snapshot: LogIndex;
  /** In the order of the log, without gaps, up to the last. */
  readonly entries: readonly LogCell[];
}

export interface LogCell {
  readonly index: LogIndex;
  readonly term: Term;
  readonly type: 'term' | 'config' | 'command';
  /** The length of a batch of commands, else 0. */
  readonly bytes: number;
}

const maxCells = 24;

export function tailOf(
  core: Pick<Node<{ readonly length: number }>, 'log' | 'compactedIndex'>,
): LogTail {
  const { log, compactedIndex } = core;
  const last = log.lastPosition;
  const slice = log.slice(Math.max(compactedIndex, last.index - maxCells), last.index);
  const entries = [...positionedEntries(slice)].map(({ position, entry }) => ({
    ...position,
    type: entry.type,
    bytes: entry.type === 'command' ? (entry.command?.length ?? 0) : 0,
  }));
  return { last, snapshot: log.snapshotPosition.index, entries };
}
