/** A live list that loads page by page. */
import type { Subscriber } from 'rxjs';
import { map, noop, Observable, ReplaySubject, share, Subscription, throwError } from 'rxjs';
import { stackSafe } from '../../../clock/internal.js';
import { AppError, codes, Refused } from '../wire/errors.js';
import { isPageSize, pageSizes } from '../wire/frames.js';
import type { Page, PageRequest } from '../wire/page.js';
import type { QueryOptions } from './api.js';
import { pageTargetOf } from './api.js';
import { sentInput, warnIfChanged } from './inputs.js';
import type { Screen } from './screen.js';
import { waiting } from './screen.js';

export interface PagedOptions {
  /** The records that each page begins with, up to 1,000. Default 20. */
  readonly size?: number | undefined;
}

export interface PagedState<Item> {
  readonly items: Item[];
  readonly hasMore: boolean;
  /** A page is on its way, because `more` was called or the list begins again. */
  readonly isLoading: boolean;
  /** With the option `recovers`, while the query is refused. The state then has no items. */
  readonly refusal?: Refused;
}

export interface Paged<Item> {
  /** Begins when the first page has arrived. Its subscribers share the loaded pages. */
  readonly state$: Observable<PagedState<Item>>;
  /** Loads the next page. Does nothing while one is loading, or at the end. */
  readonly more: () => void;
}

/**
 * Loads a live list in pages, from a query that returns `selection.page(page)`. The items are
 * always the start of the list at one revision, without a gap or a repeat. If the query selects
 * another list, the list begins again at its first page. Throws a TypeError.
 *
 * A refusal ends `state$` with an error. With the option `recovers: true`, `state$` instead emits a
 * state with `refusal` and no items, and has the items again when the user gets the right.
 *
 * Each loaded page counts as one subscription. A change runs the query again only for the page that
 * it affects.
 *
 * @example
 * ```ts
 * import type { Observable } from 'rxjs';
 * import type { Page } from 'rxraft/app';
 * import { paged } from 'rxraft/app/client';
 *
 * // From connect:
 * declare const api: { query: { comments(room: string): Observable<Page<string>> } };
 * declare const button: { onclick: () => void };
 *
 * const comments = paged(api.query.comments, 'lobby', { size: 20 });
 * comments.state$.subscribe(({ items, hasMore }) => console.log(items, hasMore));
 * button.onclick = comments.more;
 * ```
 */
export function paged<Args extends unknown[], Item>(
  query: (...input: Args) => Observable<Page<Item>>,
  input: NoInfer<Args>[0],
  options: PagedOptions & { readonly recovers?: boolean | undefined } = {},
): Paged<Item> {
  return openList(query, input, options, { recovers: options.recovers });
}

/** The subscribed lists of each client, with their queries, inputs and sizes as JSON. */
const openLists = new WeakMap<Screen, Map<Pages, string>>();

/** `paged`, with all options of a query. */
export function openList<Item>(
  query: unknown,
  input: unknown,
  options: PagedOptions,
  queryOptions: QueryOptions,
): Paged<Item> {
  const { name, calls } = pageTargetOf(query, 'query', 'paged');
  const { screen } = calls;
  const { size } = firstPage(options);
  const sent = sentInput(name, input);
  if (sent instanceof AppError) {
    return { state$: throwError(() => sent).pipe(stackSafe()), more: noop };
  }
  const key = JSON.stringify([name, sent, size]);
  const lists = openLists.get(screen) ?? new Map<Pages, string>();
  openLists.set(screen, lists);
  const watch = (page: PageRequest): Observable<unknown> =>
    calls.watch(name, sent.input, page, queryOptions);
  let pages: Pages | undefined;
  const joined$ = new Observable((subscriber) => {
    warnIfChanged(calls, name, input, sent);
    const equal = [...lists].find(([, other]) => other === key)?.[0];
    const own = (pages = new Pages(size, watch, subscriber, equal));
    lists.set(own, key);
    subscriber.add(() => lists.delete(own));
    return screen.settled$.subscribe(() => own.settle());
  });
  const shown$ = screen.show(name, sent.input, joined$);
  const list$ = calls.list?.(shown$, name, sent.input, { size }, queryOptions) ?? shown$;
  const state$ = (list$ as Observable<PagedState<Item> | Refused>).pipe(
    map(stateOf),
    share({ connector: () => new ReplaySubject(1) }),
    stackSafe(),
  );
  return { state$, more: () => screen.step(() => pages?.more()) };
}

function stateOf<Item>(shown: PagedState<Item> | Refused): PagedState<Item> {
  return shown instanceof Refused
    ? { items: [], hasMore: false, isLoading: false, refusal: shown }
    : { items: shown.items, hasMore: shown.hasMore, isLoading: shown.isLoading };
}

/** Throws a TypeError. */
export function firstPage({ size = pageSizes.usual }: PagedOptions): PageRequest {
  if (isPageSize(size)) return { size };
  throw new TypeError(`size must be a whole number from 1 to ${pageSizes.most}`);
}

/** The state of a list that has only this page. Throws a TypeError. */
export function firstState(page: unknown): PagedState<unknown> {
  const { items, hasMore } = asPage(page) as Page<unknown>;
  return { items, hasMore, isLoading: false };
}

type Span = Omit<PageRequest, 'size'>;

interface Part extends Span {
  readonly subscription: Subscription;
  /** Null: it has no current value. */
  page: Page<unknown> | null;
  refusal?: Refused | undefined;
}

interface Loaded extends Part {
  readonly page: Page<unknown>;
}

/** Pins, splits and merges pages. Old ones stay live until all their successors have arrived. */
class Pages {
  private readonly parts = new Set<Part>();
  private shown: Part[] = [];
  private wanted: Part[] = [];
  private isLoading = false;
  /** The records that it had at the last `more`. */
  private asked = 0;
  private isChanged = false;
  /** The last `cursors.list`. */
  private list: string | undefined;
  /** The list begins again, and its first page has not arrived. */
  private isRestarting = false;
  /** Until the first state: an equal list, whose pages it takes if they arrive before its own. */
  private equal: Pages | undefined;

  constructor(
    private readonly size: number,
    private readonly watch: (page: PageRequest) => Observable<unknown>,
    private readonly subscriber: Subscriber<unknown>,
    equal: Pages | undefined,
  ) {
    this.equal = equal;
    // Offline, only the pages that are already subscribed have values.
    this.shown = equal?.shown.map((span) => this.open(span)) ?? [];
    this.want([{}]);
  }

  more(): void {
    const { shown, wanted, isLoading, subscriber } = this;
    const after = wanted.at(-1)?.until;
    if (subscriber.closed || isLoading || !shown.at(-1)?.page?.hasMore || !after) return;
    this.want([...wanted, { after }]);
    this.asked = shown.reduce((sum, { page }) => sum + (page?.cursors.count ?? 0), 0);
    this.isLoading = true;
    this.emit();
  }

  settle(): void {
    if (!this.isChanged) return;
    this.isChanged = false;
    this.followSelection();
    const arrived = gapless(this.wanted) ?? this.takeEqual();
    if (arrived !== null) {
      this.equal = undefined;
      this.shown = arrived;
      this.isLoading = this.isRestarting = false;
      this.want(spansAfter(arrived, this.size, this.asked + this.size + pageSizes.growth));
    }
    this.emit();
  }

  private takeEqual(): Loaded[] | null {
    if (this.equal === undefined || this.shown.length === 0 || this.isRestarting) return null;
    this.asked = this.equal.asked;
    return gapless(this.shown);
  }

  private followSelection(): void {
    const lists = Array.from(this.parts, ({ page }) => page?.cursors.list ?? this.list);
    const other = lists.find((list) => list !== this.list);
    if (other === undefined) return;
    if (this.list !== undefined) this.restart(this.shown.slice(0, 1));
    this.list = other;
  }

  /** The old first page, if it is `kept`, has the start of the new list up to its old end. */
  private restart(kept: Part[]): void {
    this.shown = kept;
    this.asked = 0;
    this.isLoading = this.isRestarting = true;
    // First, to make room.
    this.want(this.wanted.filter((part) => keyOf(part) === keyOf({})));
    this.want([{}]);
  }

  private emit(): void {
    const { size, isLoading, subscriber } = this;
    const refusal = [...this.parts].find((part) => part.refusal)?.refusal;
    if (refusal) return subscriber.next(refusal);
    const pages = gapless(this.shown)?.map(({ page }) => page) ?? [];
    const last = pages.at(-1);
    const items = pages.flatMap((page) => page.items);
    if (this.isRestarting) {
      const hasMore = last === undefined || last.hasMore || items.length > size;
      subscriber.next({ items: items.slice(0, size), hasMore, isLoading: hasMore });
    } else if (last !== undefined) subscriber.next({ items, hasMore: last.hasMore, isLoading });
  }

  private want(spans: readonly Span[]): void {
    const known = new Map(Array.from(this.parts, (part) => [keyOf(part), part]));
    this.wanted = spans.map((span) => known.get(keyOf(span)) ?? this.open(span));
    const used = new Set([...this.shown, ...this.wanted]);
    for (const part of this.parts) if (!used.has(part)) part.subscription.unsubscribe();
  }

  private open({ after, until }: Span): Part {
    const { subscriber, parts, size } = this;
    const subscription = new Subscription(() => parts.delete(part));
    const part: Part = { after, until, subscription, page: null };
    parts.add(part);
    subscriber.add(subscription);
    const watching = this.watch({ size, after, until })
      .pipe(map((value) => (value instanceof Refused ? value : asPage(value))))
      .subscribe({
        next: (value) => {
          part.page = value instanceof Refused ? null : value;
          part.refusal = value instanceof Refused ? value : undefined;
          this.isChanged = true;
        },
        error: (error: unknown) => this.onError(part, error),
        complete: () => subscriber.complete(),
      });
    subscription.add(watching);
    return part;
  }

  /**
   * After a change of its order, as by a deploy, the list begins again. A page that has grown
   * beyond a limit becomes the last one, with its first size.
   */
  private onError(part: Part, error: unknown): void {
    const { after, until } = part;
    const code = error instanceof AppError && error.code;
    const isNew = [part, ...this.shown].some(
      (each) => each.after === after && each.until === undefined,
    );
    if (code === codes.invalid && (after ?? until)) {
      this.isChanged = true;
      return this.restart([]);
    }
    if (code !== codes.limit || isNew) return this.subscriber.error(error);
    const list = this.shown.includes(part) ? this.shown : this.wanted;
    const kept = list.slice(0, list.indexOf(part));
    this.shown = [];
    // First, to make room.
    this.want(kept);
    this.want([...kept, { after }]);
  }
}

function asPage(value: unknown): Page<unknown> | null {
  if (value === waiting) return null;
  const page = value as Partial<Page<unknown>> | null;
  if (Array.isArray(page?.items) && page.cursors) return page as Page<unknown>;
  throw new TypeError('the query of paged must return selection.page(page), or { ...that, items }');
}

function keyOf({ after, until }: Span): string {
  return JSON.stringify({ after, until });
}

/** Up to a page that a burst has ended early. Null: one of them has no value. */
function gapless(parts: readonly Part[]): Loaded[] | null {
  const cut = parts.findIndex(({ page, until }) => page && page.cursors.end !== until);
  const first = parts.slice(0, cut < 0 ? undefined : cut + 1);
  return first.every((part): part is Loaded => part.page !== null) ? first : null;
}

/** They end soon after `room` records. */
function spansAfter(parts: readonly Loaded[], size: number, room: number): Span[] {
  const ends: (string | null)[] = [];
  let [lastCount, left] = [Infinity, room];
  for (const { page } of parts) {
    const { end, count, splits } = page.cursors;
    const isMerged = lastCount + count <= size / 2;
    if (isMerged) ends.pop();
    lastCount = count + (isMerged ? lastCount : 0);
    const own = [...splits, page.hasMore ? end : null];
    ends.push(...own.slice(0, Math.ceil((own.length * left) / count)));
    left -= count;
    if (!page.hasMore || left <= 0) break;
  }
  return ends.map((until, at) => ({ after: ends[at - 1] ?? undefined, until }));
}
