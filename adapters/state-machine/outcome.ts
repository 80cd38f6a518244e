/** Tells `{ state, result }` from a bare state that has a field named `state`. */

/**
 * Whether a reducer has returned its next state itself, as in Redux: the fields of the state
 * `before` are beside `state` in the outcome, and not inside it. A reducer may leave out `result`,
 * or return more fields. Exactly `{ state, result }` always counts as an outcome.
 */
export function isBareState(outcome: { readonly state: unknown }, before: unknown): boolean {
  const hasResult = 'result' in outcome;
  const hadState = has(before, 'state');
  if (hasResult && !hadState) return false;
  const { state } = outcome;
  const isScalar = typeof state !== 'object' && state !== undefined;
  const others = Object.keys(outcome).filter((key) => key !== 'state' && key !== 'result');
  const kept = others.filter((key) => has(before, key));
  if (has(state, 'state')) return false;
  if (kept.length === 0) return !hasResult && hadState && isScalar;
  return (hadState || isScalar) && !kept.every((key) => has(state, key));
}

function has(value: unknown, key: string): boolean {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, key);
}
