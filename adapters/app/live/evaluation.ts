/** One run of a query. It changes nothing, so the watchdog may stop it anywhere. */
import type { Answer } from '../answer.js';
import { failure } from '../answer.js';
import { databaseOf } from '../data/database.js';
import type { Reader, Reads } from '../data/reader.js';
import type { App } from '../define.js';
import { isUnavailable, publicError } from '../errors.js';
import { isFault } from '../runtime.js';
import { jsonOf, parseInput } from '../schema.js';
import type { Caller } from '../users.js';
import { reachable } from '../users.js';

export interface QueryCall {
  readonly name: string;
  readonly input: () => unknown;
  readonly caller: Caller;
}

export interface QueryResult {
  /** Null: a table that it needs is being migrated. */
  readonly answer: Answer | null;
  /** Null: it has failed. */
  readonly reads: Reads | null;
  readonly cost: number;
  /** It holds for all pages, because it did not use `user`. */
  readonly isShared?: boolean;
  /** For `onError`. */
  readonly fault?: unknown;
}

export function evaluate(
  app: App,
  { name, input, caller }: QueryCall,
  reader: Reader,
  maxCost: number,
): QueryResult {
  try {
    const query = reachable(app, 'query', name, caller);
    let isShared = !caller.isTrusted;
    const context = {
      db: databaseOf(reader),
      get user(): unknown {
        isShared = false;
        return caller.user;
      },
    };
    const value = reader.run('a query', maxCost, () =>
      query.run(context, parseInput(query.input, input())),
    );
    const answer = { type: 'next', json: jsonOf(value) } as const;
    return { answer, reads: readsOf(reader), cost: reader.cost, isShared };
  } catch (error) {
    const { cost } = reader;
    if (isUnavailable(error)) return { answer: null, reads: readsOf(reader), cost };
    const answer = failure(publicError(error));
    return { answer, reads: null, cost, ...(isFault(error) && { fault: error }) };
  } finally {
    reader.isClosed = true;
  }
}

/** A reader may refer to earlier records. */
function readsOf({ keys, ranges }: Reads): Reads {
  return { keys, ranges };
}
