/** Freezes a large state in steps of about a millisecond. */
import { freeze, freezeContainer } from './freeze.js';
import type { Steps } from './large-state.js';
import { isMap, isObject, isSet } from './realms.js';

const itemsPerStep = 8192;

/** `freeze` for decoded data. Only the keys of a plain object are listed in one step. */
export function* freezeLarge<T>(state: T): Steps<T> {
  const open: Iterator<unknown>[] = [[state].values()];
  let count = 0;
  for (let items = open.at(-1); items !== undefined; items = open.at(-1)) {
    if (++count % itemsPerStep === 0) yield;
    const next = items.next();
    const item: unknown = next.value;
    if (next.done === true) open.pop();
    else if (freezeContainer(item)) open.push(...itemsOf(item as object));
    else if (isObject(item)) freeze(item);
  }
  return state;
}

function itemsOf(container: object): Iterator<unknown>[] {
  if (isMap(container)) return [container.keys(), container.values()];
  if (Array.isArray(container) || isSet(container)) return [container.values()];
  return [valuesOf(container as Readonly<Record<string, unknown>>)];
}

function* valuesOf(record: Readonly<Record<string, unknown>>): Generator {
  for (const key of Object.keys(record)) yield record[key];
}
