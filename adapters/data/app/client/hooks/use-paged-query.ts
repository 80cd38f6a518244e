import { useCallback, useEffect, useState } from 'react';
import type { Observable } from 'rxjs';
import { finalize, map, skipWhile } from 'rxjs';
import type { Refused } from '../../wire/errors.js';
import type { Page } from '../../wire/page.js';
import type { Paged, PagedOptions } from '../paged.js';
import { openList } from '../paged.js';
import type { Preloaded } from '../preload.js';
import { owned } from './owner.js';
import type { QueryState, skip } from './subscription.js';
import { keyOf } from './subscription.js';
import { usePreloaded } from './use-preloaded-query.js';

export interface PagedQueryOptions<Item> extends PagedOptions {
  /** The first page, from `preload(query, input, { size })`. */
  readonly preloaded?: Preloaded<Page<Item>> | undefined;
}

/** `value` has the items of all loaded pages. `isLoading` is about the first page. */
export interface PagedQueryState<Item> extends QueryState<Item[]> {
  readonly hasMore: boolean;
  readonly isLoadingMore: boolean;
  /** Loads the next page. It stays the same between renders. */
  readonly more: () => void;
}

interface List<Item> {
  readonly items: Item[];
  readonly hasMore: boolean;
  readonly isLoading?: boolean;
}

interface Progress {
  shown: number;
  /** Null until the subscription has caught up with the screen. */
  more: (() => void) | null;
  /** `more` was called before that. */
  wantsMore: boolean;
}

/**
 * Subscribes to `paged(query, input, { size })`. Another input or size begins at the first page.
 * After a `Refused`, the hook stays subscribed, and has the items when the user gets the right.
 *
 * @example
 * ```tsx
 * import type { Observable } from 'rxjs';
 * import type { Page } from 'rxraft/app';
 * import { usePagedQuery } from 'rxraft/react';
 *
 * type Comment = [key: string, record: { text: string }];
 * declare const api: { query: { comments(card: string): Observable<Page<Comment>> } };
 *
 * // Begins with 10 comments, and each click adds up to 10. All of them keep updating.
 * export function Comments({ card }: { card: string }) {
 *   const list = usePagedQuery(api.query.comments, card, { size: 10 });
 *   return (
 *     <div>
 *       {list.value?.map(([key, { text }]) => <p key={key}>{text}</p>)}
 *       {list.hasMore && <button disabled={list.isLoadingMore} onClick={list.more}>Older</button>}
 *     </div>
 *   );
 * }
 * ```
 */
export function usePagedQuery<Input, Item>(
  query: (input: Input) => Observable<Page<Item>>,
  input: NoInfer<Input> | typeof skip,
  { size, preloaded }: PagedQueryOptions<NoInfer<Item>> = {},
): PagedQueryState<Item> {
  const [progress] = useState<Progress>({ shown: 0, more: null, wantsMore: false });
  const open = (mayBeOld: boolean): Observable<List<Item> | Refused> =>
    resume(openList<Item>(query, input, { size }, { recovers: true, mayBeOld }), progress);
  const key = keyOf([input, size]);
  const { value, error, isLoading } = usePreloaded<List<Item>>(preloaded, query, input, key, open);
  useEffect(() => {
    progress.shown = value?.items.length ?? 0;
  });
  const more = useCallback((): void => {
    if (progress.more !== null) progress.more();
    else progress.wantsMore = progress.shown > 0;
  }, [progress]);
  const state = {
    value: value?.items,
    error,
    isLoading,
    hasMore: value?.hasMore ?? false,
    isLoadingMore: value?.isLoading ?? false,
    more,
  };
  return owned(state, query);
}

/** Loads as many items as the screen has before it emits, so that a list does not shrink. */
function resume<Item>(list: Paged<Item>, progress: Progress): Observable<List<Item> | Refused> {
  return list.state$.pipe(
    skipWhile(({ items, hasMore, isLoading }) => {
      const isShort = hasMore && items.length < progress.shown + Number(progress.wantsMore);
      if (!isShort) progress.more = list.more;
      else if (!isLoading) list.more();
      return isShort;
    }),
    map((state) => state.refusal ?? state),
    finalize(() => {
      progress.more = null;
      progress.wantsMore = false;
    }),
  );
}
