/**
 * `select` of replicas, slices and observers. Subscribers are kept in a tree, by the keys of their
 * paths. A new state is compared with the last one from the top, so unchanged branches cost
 * nothing.
 */
import type { Observable } from 'rxjs';
import {
  defer,
  distinctUntilChanged,
  EMPTY,
  endWith,
  finalize,
  map,
  merge,
  of,
  ReplaySubject,
  share,
  Subject,
  switchMap,
} from 'rxjs';
import { diffKeys } from './changed-keys.js';

/** A key of a map, an index of a list, or the name of a property. */
export type KeyOf<T> = T extends { get(key: infer Key): unknown }
  ? Key
  : T extends readonly unknown[]
    ? number
    : T extends object
      ? keyof T
      : never;

/** The value under a key. It includes undefined if the key may be missing. */
export type ValueAt<T, Key> = T extends { get(key: never): infer Value }
  ? Value
  : Key extends keyof T
    ? T[Key] | (string extends keyof T ? undefined : number extends keyof T ? undefined : never)
    : undefined;

/** A part of the state, now and whenever it has changed. */
export interface Select<State> {
  /**
   * The value under a path of up to three keys, through objects, arrays, maps and lists. Undefined
   * if a key is missing. A subscriber costs nothing while the collection with its key is unchanged,
   * or while other keys of its `OrderedMap` change. In other collections, a change costs one lookup
   * for each selected key.
   *
   *     select('users', id)
   */
  <A extends KeyOf<State>>(a: A): Observable<ValueAt<State, A>>;
  <A extends KeyOf<State>, B extends KeyOf<ValueAt<State, A>>>(
    a: A,
    b: B,
  ): Observable<ValueAt<ValueAt<State, A>, B>>;
  <
    A extends KeyOf<State>,
    B extends KeyOf<ValueAt<State, A>>,
    C extends KeyOf<ValueAt<ValueAt<State, A>, B>>,
  >(
    a: A,
    b: B,
    c: C,
  ): Observable<ValueAt<ValueAt<ValueAt<State, A>, B>, C>>;
  /** The result of a function, which runs for each new state. Default of `isEqual`: `===`. */
  <Part>(
    selector: (state: State) => Part,
    isEqual?: (a: Part, b: Part) => boolean,
  ): Observable<Part>;
}

/**
 * The subscribers of all paths share one subscription to `state$`. `current` returns the state now:
 * a subscriber that `state$` has notified before that subscription may select a path.
 */
export function selectFrom<State>(state$: Observable<State>, current?: () => State): Select<State> {
  const root$ = defer(() => {
    let root: Branch | undefined;
    const update = (state: State): Branch => (root ??= new Branch(state)).advance(state);
    return state$.pipe(map(update), distinctUntilChanged());
  }).pipe(share({ connector: () => new ReplaySubject<Branch>(1) }));

  return (...path: unknown[]) => {
    if (typeof path[0] === 'function') {
      const [selector, isEqual] = path as [(state: State) => never, (() => boolean)?];
      return state$.pipe(map(selector), distinctUntilChanged(isEqual));
    }
    return root$.pipe(
      endWith(null),
      switchMap((root) => (current ? root?.advance(current()) : root)?.follow(path) ?? EMPTY),
      distinctUntilChanged(Object.is),
    ) as Observable<never>;
  };
}

/** One selected path, or a prefix of one. */
class Branch {
  readonly changed$ = new Subject<void>();
  private subscribers = 0;
  private readonly children = new Map<unknown, Branch>();

  constructor(private value: unknown) {}

  /** Counts a subscriber now, so subscribe to the result immediately, exactly once. */
  follow(path: readonly unknown[]): Observable<unknown> {
    if (path.length === 0) return merge(this.changed$, of(null)).pipe(map(() => this.value));
    const [key, ...rest] = path;
    const child = this.children.get(key) ?? new Branch(valueAt(this.value, key));
    this.children.set(key, child);
    child.subscribers += 1;
    const release = (): void => {
      child.subscribers -= 1;
      if (child.subscribers === 0) this.children.delete(key);
    };
    return child.follow(rest).pipe(finalize(release));
  }

  /** Takes a new value, and notifies the subscribers of the parts that have changed. */
  advance(value: unknown): this {
    const changed: Branch[] = [];
    this.update(value, changed);
    // Emit afterwards: a subscriber may select another path, and must get its new value.
    for (const branch of changed) branch.changed$.next();
    return this;
  }

  /** Adds the branches that have another value now to `changed`. */
  private update(value: unknown, changed: Branch[]): void {
    const { children, value: before } = this;
    if (Object.is(before, value)) return;
    this.value = value;
    changed.push(this);
    if (children.size === 0) return;
    for (const key of diffKeys(before, value, children.size) ?? children.keys()) {
      children.get(key)?.update(valueAt(value, key), changed);
    }
  }
}

function valueAt(container: unknown, key: unknown): unknown {
  if (typeof container !== 'object' || container === null) return undefined;
  // States contain no functions, so a `get` method means a map or a list.
  const collection = container as Partial<ReadonlyMap<unknown, unknown>>;
  if (typeof collection.get === 'function') return collection.get(key);
  const name = key as PropertyKey;
  if (Object.hasOwn(container, name)) return Reflect.get(container, name);
  // Sets and bytes inherit these.
  return name === 'size' || name === 'length' ? Reflect.get(container, name) : undefined;
}
