/** Keeps the identity of the unchanged parts of a value, as `React.memo` needs it. */
import { applyPatch, diff, isContainer, isEqual } from '../wire/patch.js';

/** Returns `fresh`, with the equal parts of `old`. Both are JSON. */
export function reuse<Value>(old: unknown, fresh: Value): Value {
  if (isEqual(fresh, old)) return old as Value;
  const patch = diff(old, fresh);
  return patch ? (applyPatch(old, patch) as Value) : fresh;
}

/**
 * A deep copy for a subscriber, which may sort it in place without harm to the next patch. It uses
 * the earlier `copies` that the subscriber has not changed.
 */
export function copyOf(value: unknown, copies: WeakMap<object, unknown>): unknown {
  if (!isContainer(value)) return value;
  if (isEqual(value, copies.get(value))) return copies.get(value);
  const copy = Array.isArray(value)
    ? value.map((item) => copyOf(item, copies))
    : Object.fromEntries(Object.entries(value).map(([key, item]) => [key, copyOf(item, copies)]));
  copies.set(value, copy);
  return copy;
}
