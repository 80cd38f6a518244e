import { repeat } from 'lit/directives/repeat.js';

/**
 * Draws a list whose items keep their elements when others are inserted before them, so that the
 * browser lays out only what is new. Keys may repeat.
 */
export function keyedList<T>(
  items: readonly T[],
  keyOf: (item: T) => string,
  view: (item: T, place: number) => unknown,
): unknown {
  const counts = new Map<string, number>();
  const keys = items.map(keyOf).map((key) => {
    const count = (counts.get(key) ?? 0) + 1;
    counts.set(key, count);
    return `${count} ${key}`;
  });
  return repeat(items, (_, place) => keys[place], view);
}
