/**
 * Generates histories of a correct store: operations take effect one after another on a register
 * per key, and calls and returns are placed around them. Each client has one operation at a time,
 * and continues after an unknown outcome.
 */
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';

export interface HistoryOptions {
  readonly seed: number;
  readonly operations: number;
  readonly clients: number;
  readonly keys: number;
  /** The number of different values. Infinity: each value is written once. */
  readonly values: number;
  /** The probability of an unknown outcome. */
  readonly unknown: number;
}

interface Client {
  readonly id: number;
  /** The time of its next call. */
  free: number;
}

/** The n-th operation takes effect at time n. */
export function sequentialHistory(options: HistoryOptions): Operation[] {
  const random = new Random(options.seed);
  const clients = Array.from({ length: options.clients }, (_, id): Client => ({ id, free: -50 }));
  const store = new Map<string, string | null>();
  const history: Operation[] = [];
  for (let now = 1; now <= options.operations; now += 1) {
    // There is always an idle client, because returns take less time than clients have on average.
    const idle = clients.filter((each) => each.free < now);
    const client = random.pick(idle);
    if (client === undefined) continue;
    const key = `key ${random.below(options.keys)}`;
    const value = store.get(key) ?? null;
    const call = Math.max(client.free, now - random.next() * options.clients);
    const end = now + random.next() * options.clients;
    client.free = end + 0.001;
    const asked = ask(random, options, now, value);
    const base = { client: client.id, key, call, ...asked };
    if (random.chance(options.unknown)) {
      const happens = random.chance(0.5);
      if (happens) store.set(key, done(base, value));
      history.push({ ...base, return: null, outcome: 'unknown' });
      continue;
    }
    const isRefused = random.chance(options.unknown);
    if (!isRefused) store.set(key, done(base, value));
    history.push({ ...base, return: end, ...outcome(base, value, isRefused) });
  }
  return history;
}

type Asked = Pick<Operation, 'op' | 'value' | 'expected'>;

function ask(random: Random, { values }: HistoryOptions, now: number, there: string | null): Asked {
  const value = `value ${values === Infinity ? now : random.below(values)}`;
  const op = random.pick(['put', 'get', 'get', 'cas', 'delete'] as const) ?? 'get';
  if (op === 'get' || op === 'delete') return { op };
  if (op === 'put') return { op, value };
  return { op, value, expected: random.chance(0.7) ? there : `value ${random.below(now)}` };
}

function done({ op, value, expected }: Asked, there: string | null): string | null {
  if (op === 'get' || (op === 'cas' && expected !== there)) return there;
  return op === 'delete' ? null : (value ?? null);
}

function outcome(
  { op, expected }: Asked,
  there: string | null,
  isRefused: boolean,
): Pick<Operation, 'outcome' | 'result'> {
  if (isRefused) return { outcome: 'fail' };
  if (op === 'get') return { outcome: 'ok', result: there };
  if (op === 'cas' && expected !== there) return { outcome: 'fail', result: there };
  return { outcome: 'ok' };
}

export const reads = (operations: readonly Operation[]): Operation[] =>
  operations.filter((each) => each.op === 'get' && each.outcome === 'ok');

/** Changes the result of one read. */
export function changeRead(
  operations: Operation[],
  read: Operation,
  result: string | null,
): Operation[] {
  return operations.map((each) => (each === read ? { ...each, result } : each));
}
