/** The part of a list that a page asks for, and the answer. */

/** A part of a list. Its cursors are opaque. */
export interface PageRequest {
  /** From 1 to 1,000. */
  readonly size: number;
  /** Default: the start of the list. */
  readonly after?: string | undefined;
  /** Null: the end of the list. Default: after `size` records. */
  readonly until?: string | null | undefined;
}

export interface Page<Item> {
  /** A query may map and filter them: `{ ...page, items }`. */
  items: Item[];
  hasMore: boolean;
  /**
   * For `paged`. The texts are encrypted. `count`: the records up to `end`, also those that the
   * query removes from `items`. `splits`: where to cut a large page. `list` changes when the query
   * selects another list.
   */
  cursors: { end: string | null; count: number; splits: string[]; list: string };
}
