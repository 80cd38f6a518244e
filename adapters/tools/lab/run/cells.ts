/** The log of a simulated node, as the views show it. */
import type { LogEntry, LogView } from '../../../../lib/index.js';
import { positionedEntries } from '../../../../lib/index.js';
import type { LogCell, NodeView } from '../../../node/views/internal.js';
import { lastIndexOf } from '../../../node/views/internal.js';

/** Reuses the cells of the last view if the log has only grown. */
export function cellsOf(log: LogView<string>, last: NodeView | undefined): readonly LogCell[] {
  const first = log.snapshotPosition.index;
  // Logs with the same term at an index are equal up to there (§5.3).
  const hasGrown =
    last?.snapshotIndex === first &&
    log.positionAt(lastIndexOf(last))?.term === last.log.at(-1)?.term;
  const kept = hasGrown ? last.log : [];
  const added = log.slice(first + kept.length, log.lastPosition.index);
  if (added.length === 0) return kept;
  const cells = kept.slice();
  for (const { position, entry } of positionedEntries(added)) {
    cells.push(cellOf(position.term, entry));
  }
  return cells;
}

/** The commands of the last view whose places have other entries in the next. */
export function replacedCells(last: NodeView, next: NodeView): LogCell[] {
  if (last.log[0] === next.log[0]) return [];
  const shift = next.snapshotIndex - last.snapshotIndex;
  return last.log.filter(
    ({ kind, term }, at) => kind === 'command' && (next.log[at - shift]?.term ?? term) !== term,
  );
}

export function cellOf(term: number, entry: LogEntry<string>): LogCell {
  if (entry.type === 'command') return { term, kind: 'command', text: entry.command };
  if (entry.type === 'term') return { term, kind: 'term', text: '' };
  const { voters, newVoters, nonVoters } = entry.config;
  const parts = [voters, newVoters].filter((ids) => ids.length > 0).map((ids) => ids.join(' '));
  const others = nonVoters.length > 0 ? ` + ${nonVoters.join(' ')}` : '';
  return { term, kind: 'config', text: parts.join(' → ') + others };
}
