/**
 * One run of a query for one user: guards and body together, on one `db`. Other users get the same
 * result in two cases only: the query is `shared`, or it has no guards and has not touched `user`.
 */
import type { TimestampProvider } from 'rxjs';
import { toKey } from '../../store/internal.js';
import type { Answer } from '../wire/answer.js';
import { failure } from '../wire/answer.js';
import { databaseOf } from '../data/database.js';
import type { Reader, Reads } from '../data/reader.js';
import type { App, Procedure } from '../model/define.js';
import { procedureOf } from '../model/procedures.js';
import { isUnavailable, publicError } from '../wire/errors.js';
import { partsOf, passGuards } from '../model/guards.js';
import { strictJson } from '../wire/json.js';
import type { FailedWork } from '../run/error-context.js';
import type { Runtime } from '../run/runtime.js';
import { isFault } from '../run/runtime.js';
import { parseInput, synchronous } from '../model/schema.js';
import type { PageRequest } from '../wire/page.js';
import type { Caller } from '../model/users.js';
import { reachable } from '../model/users.js';
import { passSharedGuards } from './sharing.js';

export interface QueryCall {
  readonly name: string;
  readonly input: () => unknown;
  readonly page: PageRequest;
  /** These three and `isBelowAdmin` as a text. No such text begins with another. */
  readonly call: string;
  readonly caller: Caller;
}

/** What some code has read, and what it has come to. */
export interface Result extends Reads {
  /** Undefined: it is of the guards alone, or the query waits, as for a migration. */
  answer?: Answer | undefined;
  /** For `onError`. */
  readonly fault?: unknown;
  /** Users with this key may get the same result. */
  readonly sharedKey?: string | undefined;
  /** The results of a user that have one key count once towards `recordsRead`. */
  readonly budgetKey?: string | undefined;
  readonly cost: number;
  readonly endedAt: number;
  tookMs: number;
  isStale: boolean;
}

/** The last one has the answer. In a `shared` query, the user's own guards come before it. */
export type QueryResult = readonly Result[];

/** For `onError`. */
export function failedQueryOf(app: App, name: string, { user }: Caller): FailedWork {
  return { kind: procedureOf(app, name)?.table === undefined ? 'query' : 'presence', name, user };
}

export function waiting(): Result {
  return { keys: [], ranges: [], cost: 0, endedAt: 0, tookMs: 0, isStale: false };
}

export function failed(error: unknown): Result {
  const answer = isUnavailable(error) ? undefined : failure(publicError(error));
  return { ...waiting(), answer, ...(isFault(error) && { fault: error }) };
}

export class Evaluation {
  /** Set while the running code depends on no user. */
  sharedKey: string | undefined;
  /** The answer came from an earlier run of the body. */
  isReused = false;
  private readonly results: Result[] = [];
  private taken: { readonly cost: number; readonly at: number };

  /** `find`: the valid result that has this shared key. */
  constructor(
    private readonly runtime: Runtime,
    private readonly clock: TimestampProvider,
    readonly query: QueryCall,
    readonly reader: Reader,
    private readonly find: (sharedKey: string) => Result | undefined,
  ) {
    reader.isBelowAdmin = query.caller.isBelowAdmin === true;
    this.taken = { cost: 0, at: clock.now() };
  }

  /** The watchdog may stop this anywhere. */
  run(): QueryResult {
    const { reader, clock, results } = this;
    const { app, limits, runLimit } = this.runtime;
    const { name, caller } = this.query;
    try {
      const procedure = reachable(app, 'query', name, caller);
      const last = runLimit.run(`query ${name}`, reader, clock, () =>
        reader.run(`the query ${name}`, limits.recordsRead, () => this.evaluate(procedure)),
      );
      return [...results, last];
    } catch (error) {
      return [...results, { ...failed(error), ...this.takeReads() }];
    } finally {
      reader.isClosed = true;
    }
  }

  private evaluate({ run, input: schema, table }: Procedure): Result {
    const { reader, query } = this;
    const { guards, body, isShared } = partsOf(run);
    const { user } = query.caller;
    const page = { ...query.page };
    const input = parseInput(schema, query.input());
    const db = databaseOf(reader);
    if (isShared) {
      const { key, context } = passSharedGuards(guards, { db, user, page }, input);
      this.results.push(this.takeReads());
      return this.runShared(key && query.call + key, () => body(context(), input));
    }
    if (guards.length === 0 && table === undefined) {
      return this.runShared(query.call, () => body(this.withWatchedUser({ db, page }), input));
    }
    const context = passGuards(guards, { db, user, page }, input);
    // The leader runs the body of a presence.
    return this.resultOf(table === undefined ? body(context, input) : undefined);
  }

  private runShared(key: string | undefined, runBody: () => unknown): Result {
    const found = key === undefined ? undefined : this.find(key);
    this.sharedKey = key;
    this.isReused = found !== undefined;
    return found ?? this.resultOf(runBody());
  }

  private withWatchedUser(context: object): object {
    let { user } = this.query.caller;
    return Object.defineProperty(context, 'user', {
      enumerable: true,
      get: () => {
        this.sharedKey = undefined;
        return user;
      },
      set: (other: unknown) => void (user = other),
    });
  }

  private resultOf(value: unknown): Result {
    const { call, caller } = this.query;
    // First, because a getter or `toJSON` of the value may still use `db` or `user`.
    const json = strictJson(synchronous(value, 'a query'), 'the result');
    const { sharedKey } = this;
    const budgetKey = sharedKey ?? call + toKey(caller.encodedUser);
    return { ...this.takeReads(), answer: { type: 'next', json }, sharedKey, budgetKey };
  }

  /** What was read since the last call. */
  private takeReads(): Result {
    const { reader, taken } = this;
    const endedAt = this.clock.now();
    this.taken = { cost: reader.cost, at: endedAt };
    return {
      keys: reader.keys.splice(0),
      ranges: reader.ranges.splice(0),
      cost: reader.cost - taken.cost,
      endedAt,
      tookMs: endedAt - taken.at,
      isStale: false,
    };
  }
}
