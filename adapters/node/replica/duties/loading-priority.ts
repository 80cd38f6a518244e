/**
 * Lowers the priority of a node to 0 while its state machine loads the stored log or a snapshot.
 * The leader would otherwise hand over to it, and all clients would wait.
 */
import type { Action, LogIndex, Priority, Recovered } from '../../../../lib/index.js';
import { lastIndex } from '../../../../lib/index.js';
import { storedCommitIndex } from '../state/log-indexes.js';

export function startPriority(priority: Priority, recovered: Recovered): Priority {
  return new LoadingPriority(priority, recovered, () => undefined).current;
}

export class LoadingPriority {
  /** The index to apply before the priority is restored. No index (0) if nothing is loading. */
  private awaitedIndex: LogIndex;
  private appliedIndex: LogIndex = 0;

  constructor(
    private readonly priority: Priority,
    recovered: Recovered,
    private readonly onChange: (priority: Priority) => void,
  ) {
    this.awaitedIndex = storedCommitIndex(recovered);
  }

  get current(): Priority {
    return this.awaitedIndex > 0 && this.priority !== 'never' ? 0 : this.priority;
  }

  /** Call it after the state machine has received the action. */
  onAction(action: Action): void {
    if (action.type === 'apply' && this.awaitedIndex > 0) {
      this.awaitedIndex = Math.max(this.awaitedIndex, lastIndex(action.entries));
    }
    // A snapshot beyond the applied index comes from the leader. Lower the priority now, so that
    // the acknowledgement of its write reports 0.
    const snapshotIndex = action.type === 'persist' ? (action.snapshot?.position.index ?? 0) : 0;
    if (snapshotIndex > this.appliedIndex) this.waitFor(Math.max(this.awaitedIndex, snapshotIndex));
  }

  onApplied(index: LogIndex): void {
    this.appliedIndex = index;
    if (index >= this.awaitedIndex) this.waitFor(0);
  }

  private waitFor(index: LogIndex): void {
    const before = this.current;
    this.awaitedIndex = index;
    if (this.current !== before) this.onChange(this.current);
  }
}
