/** Explains why a marble diagram does not go on: it waits for a promise of the user. */
import type { SchedulerLike } from 'rxjs';
import { runningTestScheduler } from './diagram-end.js';
import { isInDiagram } from './turn-scheduler.js';
import { isPlainPromise } from './virtual-time.js';

const warnings = new WeakMap<SchedulerLike, Set<string>>();

/** The warnings of the running diagram. Null outside of a diagram. */
export function diagramWarnings(): Set<string> | null {
  const time = isInDiagram() ? runningTestScheduler() : null;
  if (time === null) return null;
  const texts = warnings.get(time) ?? new Set();
  warnings.set(time, texts);
  return texts;
}

/**
 * Warns once in each diagram if the value is a promise, except for those of `promiseOf`. It does
 * not throw, because a test may need only the start of the work.
 */
export function warnOfPromise(
  value: unknown,
  source: string,
  remedy: string = 'return an Observable',
): void {
  const texts = isPlainPromise(value) && diagramWarnings();
  if (!texts) return;
  const text =
    `${source} gives a promise, and no promise settles in a marble diagram: ` +
    `${remedy}, or test with await`;
  if (!texts.has(text)) console.warn(`rxraft: ${text}`);
  texts.add(text);
}
