/** Keeps the search and the place in one table, and asks for that page every second. */
import type { Observable } from 'rxjs';
import { BehaviorSubject, exhaustMap, filter, switchMap, tap, timer } from 'rxjs';
import type { PendingWork } from '../../../../replica/node-status.js';
import type { Cursor, Sheet } from '../../protocol.js';
import { timersName } from '../../protocol.js';
import type { BrowseRequest } from '../../requests.js';
import type { Model } from '../model.js';
import type { Outcome, Requests } from '../requests.js';
import { TimeColumns } from './time-columns.js';

type Search = Omit<BrowseRequest, 'type' | 'after'>;

const refreshMs = 1000;
const typingMs = 150;
const byKey: Search = { table: '', index: '', values: [], isReversed: false };

export class Pager {
  readonly times = new TimeColumns();
  search: Search = byKey;
  /** The cursors of the pages after the first, up to the one that is shown. */
  cursors: readonly Cursor[] = [];
  sheet: Sheet | undefined;
  /** Null while the sheet is still that of another search or page. */
  outcome: Outcome | null = null;
  private lastSearch: Search = byKey;
  private wantsTable = false;
  private readonly delayMs$ = new BehaviorSubject(0);

  readonly refreshing$: Observable<Outcome> = this.delayMs$.pipe(
    switchMap((delayMs) =>
      timer(delayMs, refreshMs).pipe(
        filter(() => this.model.isApp && document.visibilityState === 'visible'),
        exhaustMap(() =>
          this.requests.askApp({
            type: 'browse',
            ...this.search,
            after: this.cursors.at(-1) ?? null,
          }),
        ),
      ),
    ),
    tap((outcome) => this.onOutcome(outcome)),
  );

  constructor(
    private readonly requests: Requests,
    private readonly model: Model,
    private readonly draw: () => void,
  ) {}

  get tables(): Sheet['tables'] {
    return this.sheet?.tables.filter(({ name }) => name !== timersName) ?? [];
  }

  get isLocked(): boolean {
    return this.sheet?.tables.find(({ name }) => name === this.search.table)?.isLocked === true;
  }

  /** The name whose timers are shown, all of them and no others. */
  get shownWork(): PendingWork | undefined {
    const { table, index, values } = this.search;
    if (table !== timersName || index !== '') return undefined;
    return this.sheet?.work?.find(({ name }) => values[0] === `${name}/`);
  }

  showWork(name: string): void {
    this.show(timersName, { values: [`${name}/`] });
  }

  show(table: string, search: Partial<Search> = {}): void {
    this.wantsTable = false;
    this.sheet &&= { ...this.sheet, columns: [], rows: [], total: null, next: null };
    this.change({ ...byKey, ...search, table });
  }

  /** With its search. At first, that is the first readable table, as soon as it is known. */
  showLastTable(): void {
    const first = this.tables.find(({ isLocked }) => !isLocked) ?? this.tables[0];
    this.show(this.lastSearch.table || (first?.name ?? ''), this.lastSearch);
    this.wantsTable = this.search.table === '';
  }

  change(changed: Partial<Search>, delayMs = 0): void {
    this.search = { ...this.search, ...changed };
    if (!['', timersName].includes(this.search.table)) this.lastSearch = this.search;
    this.turnTo([], delayMs);
  }

  type(field: number, text: string): void {
    const values = [...this.search.values];
    values[field] = text;
    this.change({ values: Array.from(values, (value?: string) => value ?? '') }, typingMs);
  }

  next(): void {
    const next = this.outcome?.sheet?.next;
    if (next) this.turnTo([...this.cursors, next]);
  }

  previous(): void {
    this.turnTo(this.cursors.slice(0, -1));
  }

  refresh(): void {
    this.delayMs$.next(0);
  }

  private turnTo(cursors: readonly Cursor[], delayMs = 0): void {
    this.cursors = cursors;
    this.outcome = null;
    this.delayMs$.next(delayMs);
  }

  private onOutcome(outcome: Outcome): void {
    this.outcome = outcome;
    this.sheet = outcome.sheet ?? this.sheet;
    if (this.wantsTable && this.tables.length > 0) this.showLastTable();
    this.draw();
  }
}
