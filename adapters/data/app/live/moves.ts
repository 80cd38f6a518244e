/**
 * Decides when a page whose query waits for a table tries another node. In a rolling deploy, only
 * the nodes with one of the two programs can use that table.
 */
import { uniqueNodes } from '../../../../lib/index.js';
import type { ReplicaNode } from '../../../node/replica/internal.js';
import type { AppState } from '../data/app-state.js';
import type { TableLayout } from '../data/layout.js';
import { pageTimes } from '../wire/time-limits.js';

const maxPages = 10_000;

export class Moves {
  private readonly counts = new Map<string, number>();

  constructor(
    private readonly node: ReplicaNode,
    private readonly state: AppState,
  ) {}

  /** Whether the page should move now. If so, it counts the move. */
  take(page: string, waitedMs: number): boolean {
    const { counts, node, state } = this;
    const count = counts.get(page) ?? 0;
    if (waitedMs < (pageTimes.staysMs[count] ?? 0)) return false;
    if (uniqueNodes(node.tracker.current.config).length < 2) return false;
    if (![...state.tables.values()].some((table) => this.isUsableElsewhere(table))) return false;
    if (counts.size >= maxPages) counts.clear();
    counts.set(page, Math.min(count + 1, pageTimes.staysMs.length - 1));
    return true;
  }

  private isUsableElsewhere(table: TableLayout): boolean {
    const { node, state } = this;
    if (state.obstacleOf(table) === null || state.progressOf(table).next !== null) return false;
    // A leader that has the migration runs it.
    const isLeader = node.tracker.leader$.value === node.options.id;
    return !isLeader || state.missingMigration(table) !== undefined;
  }
}
