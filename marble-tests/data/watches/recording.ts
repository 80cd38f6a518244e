/** The answers to a watch, in order, with keys and values as text. */

/** One key, or all with this prefix. */
export interface Scope {
  readonly key: string;
  readonly isPrefix: boolean;
}

/** A put, or with null a delete. */
export type Pair = readonly [key: string, value: string | null];

export type WatchEvent =
  /** There are no further changes up to this index. */
  | { readonly type: 'watching'; readonly index: number }
  /** All changes of watched keys by the entry of this index. */
  | { readonly type: 'changes'; readonly index: number; readonly pairs: readonly Pair[] }
  /** Earlier changes are no longer kept: the values at this index, complete with the last piece. */
  | {
      readonly type: 'current';
      readonly index: number;
      readonly isLast: boolean;
      readonly pairs: readonly Pair[];
    }
  /** The connection ended. The next one continues from there. */
  | { readonly type: 'lost' };

export interface Recording extends Scope {
  readonly name: string;
  /** The first index. Null: from now on. */
  readonly from: number | null;
  /** It ended early, so it need not have the final values. */
  readonly endedEarly: boolean;
  readonly events: readonly WatchEvent[];
}

export const everything: Scope = { key: '', isPrefix: true };

export function isWithin({ key: meant, isPrefix }: Scope, key: string): boolean {
  return isPrefix ? key.startsWith(meant) : key === meant;
}

/** Whether `scope` has all keys of `other`. */
export function contains(scope: Scope, other: Scope): boolean {
  return isWithin(scope, other.key) && (scope.isPrefix || !other.isPrefix);
}
