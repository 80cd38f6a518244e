/** Compares a value with the last one of a page, once for all pages that have both. */
import type { Answer } from '../wire/answer.js';
import { parseJson, writeJson } from '../wire/json.js';
import { diff } from '../wire/patch.js';

export type Value = Exclude<Answer, { type: 'error' }>;

export type Update = Value | { readonly type: 'patch'; readonly json: string };

interface Comparison {
  readonly isEqual: boolean;
  /** Null: the whole value is shorter. */
  patch?: Update | null;
}

/** A patch would save little. */
const shortLength = 64;

const comparisons = new WeakMap<Value, WeakMap<Value, Comparison>>();

/** Null: the value has not changed. */
export function updateOf(sent: Value | null, value: Value, takesPatches: boolean): Update | null {
  if (sent === null) return value;
  if ((value.json ?? '').length <= shortLength) return sent.json === value.json ? null : value;
  const bySent = comparisons.get(value) ?? new WeakMap<Value, Comparison>();
  const known = bySent.get(sent) ?? { isEqual: sent.json === value.json };
  comparisons.set(value, bySent.set(sent, known));
  if (known.isEqual) return null;
  if (!takesPatches) return value;
  if (known.patch === undefined) known.patch = patchOf(sent.json, value.json);
  return known.patch ?? value;
}

function patchOf(old = 'null', fresh = 'null'): Update | null {
  const patch = diff(parseJson(old), parseJson(fresh));
  const json = patch && writeJson(patch);
  return json && json.length < fresh.length ? { type: 'patch', json } : null;
}
