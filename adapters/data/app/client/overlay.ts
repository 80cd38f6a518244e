/** Applies the pending optimistic updates of a page to the values of its node. */
import { parseJson, writeJson } from '../wire/json.js';
import { isContainer } from '../wire/patch.js';
import type { Screen, Shown } from './screen.js';

export interface Update {
  readonly key: string;
  readonly change: (value: never) => unknown;
  isReported?: true;
}

/** Further calls of one turn show together at its end, which is before the browser paints. */
const stepsPerTurn = 8;

export class Overlay {
  /** In the order of their commands. */
  private readonly updates = new Map<string, Set<Update>>();
  private readonly keys = new WeakMap<Shown, string>();
  /** So that a further update does not apply all earlier ones again. */
  private readonly last = new WeakMap<Shown, { from: unknown; count: number; value: unknown }>();
  private steps = 0;

  constructor(private readonly screen: Screen) {}

  step(work: () => void): void {
    if (this.steps++ === 0) {
      queueMicrotask(() => this.screen.step(() => (this.steps = 0)));
    }
    if (this.steps > stepsPerTurn) work();
    else this.screen.step(work);
  }

  add(updates: readonly Update[]): void {
    for (const update of updates) {
      const { key } = update;
      this.updates.set(key, (this.updates.get(key) ?? new Set<Update>()).add(update));
      for (const shown of this.shownAt(key)) this.screen.dirty.add(shown);
    }
  }

  remove(updates: readonly Update[]): void {
    // A marble diagram runs no microtasks.
    this.steps = 0;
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
    return shown && asJson(this.apply(shown));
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
  const owned = new WeakSet();
  let value = adopted(first, owned);
  const sound = updates.filter((update) => {
    try {
      const result = update.change(value as never);
      value = adopted(result === undefined ? value : result, owned);
      return true;
    } catch (error) {
      if (!update.isReported) console.error('rxraft: an optimistic update has failed', error);
      update.isReported = true;
      return false;
    }
  });
  // The others may have changed the value before they threw.
  return sound.length < updates.length ? changed(first, sound) : asJson(value);
}

/** Copies the objects that an update has put in, because a later one may change them in place. */
function adopted(value: unknown, owned: WeakSet<object>): unknown {
  if (!isContainer(value)) return typeof value === 'bigint' ? asJson(value) : value;
  let own = value;
  if (!owned.has(value)) {
    if (typeof value['toJSON'] === 'function') return asJson(value);
    owned.add(
      (own = (Array.isArray(value) ? [...(value as unknown[])] : { ...value }) as typeof value),
    );
  }
  for (const key of Array.isArray(own) ? own.keys() : Object.keys(own)) {
    const item = adopted(own[key], owned);
    if (!Object.is(item, own[key])) own[key] = item;
  }
  return own;
}

function asJson(value: unknown): unknown {
  return (parseJson(writeJson({ value })) as { value?: unknown }).value;
}

/** The order of fields does not matter. */
export function keyOf({ name, input }: Pick<Shown, 'name' | 'input'>): string {
  const sorted = (_: string, value: unknown): unknown =>
    isContainer(value) && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  return JSON.stringify({ name, input }, sorted);
}
