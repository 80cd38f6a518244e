/** Shows the effect of a command before its outcome. */
import type { Observable } from 'rxjs';
import { isContainer } from '../patch.js';
import { jsonOf } from '../schema.js';
import { pageTargetOf } from './api.js';
import type { Screen, Shown } from './screen.js';

type Query<Args extends unknown[], Value> = (...input: Args) => Observable<Value>;

/** The value of a list of `paged` is one page with all its loaded items. */
export interface OptimisticView {
  /** What the page shows now. Undefined: the query has no subscriber with a value. */
  get<Args extends unknown[], Value>(
    query: Query<Args, Value>,
    ...input: NoInfer<Args>
  ): Value | undefined;
  /** `change` runs again for each new value. It returns a value, or changes its copy in place. */
  update<Args extends unknown[], Value>(
    query: Query<Args, Value>,
    input: NoInfer<Args>[0],
    change: (value: Value) => NoInfer<Value> | undefined,
  ): void;
}

interface Update {
  readonly key: string;
  readonly change: (value: never) => unknown;
  isReported?: true;
}

/**
 * Returns a function like the command. Its updates show at once. They end in the step whose values
 * have the command's own effect, or when it fails. Throws a TypeError.
 *
 *     node     a-----b------c     b: a change by another user. c: with the command
 *     call     ---x
 *     query    a--A--B------c
 *
 *     const add = optimistic(api.command.add, (view, text) =>
 *       view.update(api.query.all, undefined, (all) => [...all, text]));
 */
export function optimistic<Args extends unknown[], Result>(
  command: (...input: Args) => Promise<Result>,
  predict: (view: OptimisticView, input: NoInfer<Args>[0]) => void,
): (...input: Args) => Promise<Result> {
  const { name, calls } = pageTargetOf(command, 'command', 'optimistic');
  const { screen } = calls;
  const overlay = (screen.overlay ??= new Overlay(screen));
  const keyAt = (query: unknown, input: unknown): string =>
    keyOf({ name: pageTargetOf(query, 'query', 'an optimistic update').name, input });
  return (...[input]) => {
    const updates: Update[] = [];
    const view: OptimisticView = {
      get: (query, ...[of]) => overlay.current(keyAt(query, of)) as never,
      update: (query, of, change) => void updates.push({ key: keyAt(query, of), change }),
    };
    predict(view, input);
    let result: unknown;
    // In one step, so that a command of a subscriber comes after this one.
    screen.step(() => {
      overlay.add(updates);
      result = calls.command(name, input, () => screen.step(() => overlay.remove(updates)));
    });
    return result as Promise<Result>;
  };
}

export class Overlay {
  /** In the order of their commands. */
  private readonly updates = new Map<string, Set<Update>>();
  private readonly keys = new WeakMap<Shown, string>();
  /** So that a further update does not apply all earlier ones again. */
  private readonly last = new WeakMap<Shown, { from: unknown; count: number; value: unknown }>();

  constructor(private readonly screen: Screen) {}

  add(updates: readonly Update[]): void {
    for (const update of updates) {
      const { key } = update;
      this.updates.set(key, (this.updates.get(key) ?? new Set<Update>()).add(update));
      for (const shown of this.shownAt(key)) this.screen.dirty.add(shown);
    }
  }

  remove(updates: readonly Update[]): void {
    for (const update of updates) {
      const others = this.updates.get(update.key);
      if (!others?.delete(update)) continue;
      if (others.size === 0) this.updates.delete(update.key);
      for (const shown of this.shownAt(update.key)) {
        this.last.delete(shown);
        this.screen.dirty.add(shown);
      }
    }
  }

  current(key: string): unknown {
    const [shown] = this.shownAt(key);
    return shown && valueOf(jsonOf(this.apply(shown)));
  }

  apply(shown: Shown): unknown {
    const updates = [...(this.updates.get(this.keyOf(shown)) ?? [])];
    const last = this.last.get(shown);
    const base = last && last.from === shown.value ? last : { count: 0, value: shown.value };
    const value = changed(base.value, updates.slice(base.count));
    this.last.set(shown, { from: shown.value, count: updates.length, value });
    return value;
  }

  private shownAt(key: string): Shown[] {
    return [...this.screen.all].filter((shown) => this.keyOf(shown) === key);
  }

  private keyOf(shown: Shown): string {
    const key = this.keys.get(shown) ?? keyOf(shown);
    this.keys.set(shown, key);
    return key;
  }
}

/** Leaves out an update that throws, for example because another user has deleted its row. */
function changed(first: unknown, updates: readonly Update[]): unknown {
  if (updates.length === 0) return first;
  let json = jsonOf(first);
  for (const update of updates) {
    try {
      const copy = valueOf(json);
      const result = update.change(copy as never);
      json = jsonOf(result === undefined ? copy : result);
    } catch (error) {
      if (!update.isReported) console.error('rxraft: an optimistic update has failed', error);
      update.isReported = true;
    }
  }
  return valueOf(json);
}

function valueOf(json: string | undefined): unknown {
  return json === undefined ? json : JSON.parse(json);
}

/** The order of fields does not matter. */
function keyOf({ name, input }: Pick<Shown, 'name' | 'input'>): string {
  const sorted = (_: string, value: unknown): unknown =>
    isContainer(value) && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  return JSON.stringify({ name, input }, sorted);
}
