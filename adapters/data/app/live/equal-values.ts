/**
 * Gives equal results of one call the same object, so that their patch is computed once. If all
 * users pay for the same costly result, it advises `shared`.
 */
import type { Runtime } from '../run/runtime.js';
import { queryTimes } from '../wire/time-limits.js';
import type { QueryCall } from './evaluation.js';
import type { Value } from './updates.js';

interface Known {
  readonly value: Value;
  /** The users for whom a run has given this value, and the time of those runs. */
  readonly users: Set<string>;
  ms: number;
}

interface Call {
  /** The number of subscriptions of each user. */
  readonly users: Map<string, number>;
  /** The newest is first. */
  known: readonly Known[];
}

/** Of one call, such as one for each role. */
const maxKnown = 4;
/** Two users often have equal results by chance. */
const minUsers = 3;

export class EqualValues {
  private readonly calls = new Map<string, Call>();

  constructor(private readonly warnOnce: Runtime['warnOnce']) {}

  /** Keeps the last values of a call until the returned function is called. */
  subscribe({ call, caller: { id } }: QueryCall): () => void {
    const entry: Call = this.calls.get(call) ?? { users: new Map(), known: [] };
    const { users } = entry;
    this.calls.set(call, entry);
    users.set(id, (users.get(id) ?? 0) + 1);
    return () => {
      users.set(id, (users.get(id) ?? 0) - 1);
      if (users.get(id) !== 0) return;
      users.delete(id);
      for (const known of entry.known) known.users.delete(id);
      if (users.size === 0) this.calls.delete(call);
    };
  }

  /** Returns an earlier value with the same JSON, or else this one. `ms`: of its run. */
  intern({ name, call, caller }: QueryCall, value: Value, ms: number): Value {
    const entry = this.calls.get(call);
    if (entry === undefined || value.json === undefined) return value;
    let known = entry.known.find((each) => each.value.json === value.json);
    if (known === undefined) {
      known = { value, users: new Set(), ms: 0 };
      entry.known = [known, ...entry.known].slice(0, Math.min(entry.users.size, maxKnown));
    }
    if (!known.users.has(caller.id)) known.ms += ms;
    const { size } = known.users.add(caller.id);
    if (size >= Math.max(entry.users.size, minUsers) && known.ms >= queryTimes.worthSharingMs) {
      this.warnOnce(
        `sharing ${name}`,
        `query ${name} took ${Math.round(known.ms)} ms to give ${size} users the same result: ` +
          'if its body needs no user, define it with query.use(guard).shared(…) to run it once',
      );
    }
    return known.value;
  }
}
