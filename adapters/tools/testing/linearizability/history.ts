/**
 * The history of a key-value store as JSON lines: what clients requested, when, and the outcomes.
 *
 *     {"client":1,"op":"put","key":"x","value":"v","call":123,"return":456,"outcome":"ok"}
 *
 * - `op`: `put` sets `value`; `get` reads; `cas` sets `value` if the key has the value `expected`;
 *   `delete` removes the key, if `expected` is given only with that value. A missing key has the
 *   value null.
 * - `call`, `return`: the times of the request and of its end, from one monotonic clock. `return`
 *   is null or missing if the end is unknown.
 * - `outcome`: `ok`, it took effect; `fail`, it never will; `unknown`, it may have taken effect at
 *   any time since the call, may still do so, or never.
 * - `result`: for a successful `get`, the value or null. For a `cas` that failed because of another
 *   value, that value; without it a failure gives no information.
 */
import * as v from 'valibot';

const id = v.union([v.number(), v.string()]);
const value = v.optional(v.nullable(v.string()));

const schema = v.strictObject({
  client: id,
  op: v.picklist(['put', 'get', 'cas', 'delete']),
  key: v.string(),
  value,
  expected: value,
  call: v.number(),
  return: v.optional(v.nullable(v.number())),
  outcome: v.picklist(['ok', 'fail', 'unknown']),
  result: value,
});

export type Operation = v.InferOutput<typeof schema>;

/** Throws an Error with the number of the line and the reason. */
export function readHistory(text: string): Operation[] {
  return text
    .split('\n')
    .map((line, at) => [line, at + 1] as const)
    .filter(([line]) => line.trim() !== '')
    .map(([line, number]) => {
      try {
        return checked(JSON.parse(line));
      } catch (error) {
        throw new Error(`line ${number}: ${(error as Error).message}`, { cause: error });
      }
    });
}

/** Validates an operation. Throws an Error with the reason. */
export function checked(json: unknown): Operation {
  const parsed = v.safeParse(schema, json);
  if (!parsed.success) {
    const [issue] = parsed.issues;
    throw new Error(`${v.getDotPath(issue) ?? 'the operation'}: ${issue.message}`);
  }
  const operation = parsed.output;
  const { op, outcome, call } = operation;
  const writes = op === 'put' || op === 'cas';
  if (writes && typeof operation.value !== 'string') throw new Error(`value: a ${op} needs one`);
  if (op === 'cas' && operation.expected === undefined)
    throw new Error('expected: a cas needs one');
  if (op === 'get' && outcome === 'ok' && operation.result === undefined) {
    throw new Error('result: a successful get needs one');
  }
  if (outcome === 'unknown') return operation;
  if (typeof operation.return !== 'number' || operation.return < call) {
    throw new Error('return: a known outcome needs a time that is not before the call');
  }
  return operation;
}
