/**
 * The definition of linearizability for a few operations on one key: tries all orders, and all
 * outcomes of operations with an unknown one. Tests compare the checker with it.
 */
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';

/** The value after the operation, or undefined if the operation is not possible. */
function after(value: string | null, operation: Operation): string | null | undefined {
  const { op, outcome, result, expected } = operation;
  if (outcome === 'fail') return value === result && value !== expected ? value : undefined;
  if (op === 'get') return value === result ? value : undefined;
  // `expected` is optional for a delete.
  const isFree = op === 'put' || (op === 'delete' && expected === undefined);
  if (!isFree && value !== expected) return undefined;
  if (op === 'delete') return null;
  return operation.value ?? null;
}

function saysSomething({ op, outcome, result }: Operation): boolean {
  if (outcome === 'ok') return true;
  return outcome === 'unknown' ? op !== 'get' : op === 'cas' && result !== undefined;
}

/**
 * True if some order of the operations is possible. Operations with an unknown outcome may be
 * omitted.
 */
function explains(rest: readonly Operation[], value: string | null): boolean {
  if (rest.every((each) => each.outcome === 'unknown')) return true;
  return rest.some((next) => {
    const others = rest.filter((each) => each !== next);
    const isLate = others.some(
      (each) => each.outcome !== 'unknown' && (each.return ?? Infinity) < next.call,
    );
    if (isLate) return false;
    const there = after(value, next);
    return there !== undefined && explains(others, there);
  });
}

export function isLinearizableByForce(operations: readonly Operation[]): boolean {
  return explains(operations.filter(saysSomething), null);
}
