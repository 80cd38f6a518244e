/** What the log has beyond the applied state: at the start of a node, and of a leadership. */
import type { LogIndex, Node, Recovered } from '../../../../lib/index.js';
import { entryAt, lastIndex } from '../../../../lib/index.js';

/** Of the store, when the node started. */
export interface StoredIndexes {
  readonly snapshot: LogIndex;
  readonly commit: LogIndex;
  readonly lastData: LogIndex;
}

export function storedIndexes(recovered: Recovered): StoredIndexes {
  const snapshot = recovered.snapshot?.position.index ?? 0;
  return { snapshot, commit: storedCommitIndex(recovered), lastData: lastDataIndex(recovered) };
}

/** The last index that a node can apply without a leader. */
export function storedCommitIndex({ commitIndex = 0, entries, snapshot }: Recovered): LogIndex {
  const inLog = Math.min(commitIndex, entries === null ? 0 : lastIndex(entries));
  return Math.max(inLog, snapshot?.position.index ?? 0);
}

/** The index of the last stored command, or else of the snapshot. 0: the store has no data. */
export function lastDataIndex({ entries, snapshot }: Recovered): LogIndex {
  if (entries !== null) {
    for (let index = lastIndex(entries); index > entries.prevPosition.index; index -= 1) {
      if (entryAt(entries, index)?.type === 'command') return index;
    }
  }
  return snapshot?.position.index ?? 0;
}

/** `entries`: only the starts of terms, and changes of the members. */
export type Inherited = 'nothing' | 'entries' | 'commands';

/** The entries of earlier terms after the applied one. */
export function inheritedAfter(applied: LogIndex, { log }: Pick<Node, 'log'>): Inherited {
  const { term, index: last } = log.lastPosition;
  if (applied >= last || log.contains({ term, index: applied + 1 })) return 'nothing';
  for (let index = applied + 1; ; index += 1) {
    const [before, own] = [log.positionAt(index - 1), log.positionAt(index)];
    if (before === null || own === null) return 'commands';
    if (own.term === term) return 'entries';
    const hasConfig = log.configAt(index) !== log.configAt(index - 1);
    if (own.term === before.term && !hasConfig) return 'commands';
  }
}
