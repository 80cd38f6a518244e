/**
 * Lets the open migrations of a new leader go first. A migration that ends its process then does so
 * before an interrupted task runs again, and costs that task no further attempt.
 */
import type { Observable } from 'rxjs';
import { BehaviorSubject, first } from 'rxjs';
import type { TableLayout } from '../../data/layout.js';

export class FirstBatches {
  private readonly tables = new Set<TableLayout>();
  private readonly count$ = new BehaviorSubject(0);
  /** Emits when each migration has stored a batch in this term, or has to pause or wait. */
  readonly tried$: Observable<unknown> = this.count$.pipe(first((count) => count === 0));

  get isAwaited(): boolean {
    return this.tables.size > 0;
  }

  expect(table: TableLayout): void {
    this.count$.next(this.tables.add(table).size);
  }

  onTried(table: TableLayout): void {
    if (this.tables.delete(table)) this.count$.next(this.tables.size);
  }
}
