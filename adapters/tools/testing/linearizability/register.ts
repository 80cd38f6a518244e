/**
 * The register of one key: for each operation, the value that it needs and the value that it sets.
 */
import type { Operation } from './history.js';

/** Null: the key does not exist. */
export type Value = string | null;

/**
 * - `required`: it took effect once, between its call and its return.
 * - `optional`: it took effect once, at any time after its call, or never.
 * - `free`: ignored, but the value that it sets may appear at any time after its call.
 */
export type Weight = 'required' | 'optional' | 'free';

export interface Step {
  readonly operation: Operation;
  readonly weight: Weight;
  readonly call: number;
  readonly return: number;
  /** Undefined: any value. */
  readonly needs: Value | undefined;
  /** Undefined: the value does not change. */
  readonly sets: Value | undefined;
}

/** A value that no key ever has, so the operation is not possible. */
export const never = '\0never';

/** Null if the operation gives no information. */
export function stepOf(operation: Operation): Step | null {
  const { call, outcome } = operation;
  const known = {
    operation,
    call,
    return: operation.return ?? Infinity,
    weight: 'required',
  } as const;
  const { needs, sets } = effectOf(operation);
  if (outcome === 'ok') return { ...known, needs, sets };
  if (outcome === 'unknown') {
    if (sets === undefined) return null;
    return { ...known, return: Infinity, weight: 'optional', needs, sets };
  }
  const { op, result, expected } = operation;
  if (op !== 'cas' || result === undefined) return null;
  // A failed `cas` can't have found the value that it expected.
  return { ...known, needs: result === expected ? never : result, sets: undefined };
}

function effectOf({ op, value, expected, result }: Operation): Pick<Step, 'needs' | 'sets'> {
  switch (op) {
    case 'put':
      return { needs: undefined, sets: value ?? null };
    case 'delete':
      return { needs: expected, sets: null };
    case 'cas':
      return { needs: expected ?? null, sets: value ?? null };
    case 'get':
      return { needs: result ?? null, sets: undefined };
  }
}

/** Ignores what the operation has read. Its write may have taken effect or not. */
export function freed(step: Step): Step | null {
  if (step.sets === undefined) return null;
  return { ...step, return: Infinity, weight: 'free', needs: undefined };
}

/**
 * An equivalent history with fewer unknown outcomes.
 *
 * An unknown write whose value is never needed can be omitted. If a value was read that only one
 * operation can have set, that operation took effect before the first such read returned.
 */
export function reduced(steps: readonly Step[], initial: Value): Step[] {
  let rest = [...steps];
  for (;;) {
    const seen = firstSeen(rest);
    const needed = new Set(rest.map((step) => step.needs));
    const setters = new Map<Value | undefined, number>([[initial, 1]]);
    for (const { sets } of rest) setters.set(sets, (setters.get(sets) ?? 0) + 1);
    let isDone = true;
    const next: Step[] = [];
    for (const step of rest) {
      const { weight, needs, sets, call } = step;
      const isUseless = weight !== 'required' && (!needed.has(sets) || needs === sets);
      const until = weight === 'optional' && setters.get(sets) === 1 ? seen.get(sets) : undefined;
      if (isUseless || until !== undefined) isDone = false;
      if (isUseless) continue;
      if (until === undefined) next.push(step);
      else next.push({ ...step, weight: 'required', return: Math.max(call, until) });
    }
    if (isDone) return rest;
    rest = next;
  }
}

/** For each value, the earliest return of a required operation that needs it. */
function firstSeen(steps: readonly Step[]): Map<Value | undefined, number> {
  const seen = new Map<Value | undefined, number>();
  for (const step of steps) {
    if (step.weight !== 'required' || step.needs === undefined) continue;
    seen.set(step.needs, Math.min(seen.get(step.needs) ?? Infinity, step.return));
  }
  return seen;
}
