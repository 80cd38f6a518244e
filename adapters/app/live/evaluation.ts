/** One run of a query: its guards, and its body. The watchdog may stop it anywhere. */
import type { TimestampProvider } from 'rxjs';
import type { Answer } from '../answer.js';
import { failure } from '../answer.js';
import { databaseOf } from '../data/database.js';
import type { Reader, Reads } from '../data/reader.js';
import type { Fields } from '../data/rows.js';
import type { Procedure } from '../define.js';
import { isUnavailable, publicError } from '../errors.js';
import { partsOf, passGuards } from '../guards.js';
import type { Runtime } from '../runtime.js';
import { isFault } from '../runtime.js';
import { jsonOf, parseInput, synchronous } from '../schema.js';
import type { PageRequest } from '../table.js';
import type { Caller } from '../users.js';
import { reachable } from '../users.js';
import type { Path } from './admission.js';
import { Admission, printOf } from './admission.js';

export interface QueryCall {
  readonly name: string;
  readonly input: () => unknown;
  readonly page: PageRequest;
  /** These three as a text. */
  readonly call: string;
  readonly caller: Caller;
}

interface Outcome {
  /** Of guards that have passed. */
  readonly admission?: Admission;
  /** Without both, a table that it needs is being migrated. */
  readonly answer?: Answer;
  /** Of a body that others may share: what it has read from the context, and the key for that. */
  readonly paths?: readonly Path[];
  readonly key?: string;
  /** For `onError`. */
  readonly fault?: unknown;
}

/** Of the guards, or of the body. */
export interface Result extends Outcome, Reads {
  readonly cost: number;
  readonly endedAt: number;
  tookMs: number;
  isStale: boolean;
}

/** That of the guards, and if they have passed, that of the body. */
export type QueryResult = readonly Result[];

export function failed(error: unknown): Result {
  const outcome = isUnavailable(error) ? {} : { answer: failure(publicError(error)) };
  const nothing = { keys: [], ranges: [], cost: 0, endedAt: 0, tookMs: 0, isStale: false };
  return { ...nothing, ...outcome, ...(isFault(error) && { fault: error }) };
}

export class Evaluation {
  /** Set if the guards have run in this evaluation. */
  private passed: { readonly fields: Fields; readonly input: unknown } | undefined;

  constructor(
    private readonly runtime: Runtime,
    private readonly clock: TimestampProvider,
    private readonly query: QueryCall,
    private readonly reader: Reader,
  ) {}

  runGuards(): Result {
    return this.run(0, (procedure, db) => {
      const { caller, page } = this.query;
      const { guards } = partsOf(procedure.run);
      const input = parseInput(procedure.input, this.query.input());
      const print = (): string | null => (guards.length === 0 ? '' : printOf(input));
      const before = print();
      const fields = passGuards(
        guards,
        { db, user: caller.user, page: { ...page } },
        input,
      ) as Fields;
      const after = print();
      if (fields['db'] === db) delete fields['db'];
      this.passed = { fields, input };
      const isUnchanged = after !== null && after === before;
      return { admission: new Admission(fields, caller.user, isUnchanged ? '' : after) };
    });
  }

  runBody(admission: Admission, costOfGuards: number): Result {
    return this.run(costOfGuards, (procedure, db) => {
      const { fields, input } = this.passed ?? {
        fields: admission.fields as Fields,
        input: parseInput(procedure.input, this.query.input()),
      };
      let json: string | undefined;
      const paths = admission.track(fields, db, (context) => {
        // The leader runs the body of a presence.
        if (procedure.table !== undefined) return;
        json = jsonOf(synchronous(partsOf(procedure.run).body(context, input), 'a query'));
      });
      const key = admission.keyOf(paths);
      return { answer: { type: 'next', json }, ...(key && { paths, key: this.query.call + key }) };
    });
  }

  private run(spent: number, work: (procedure: Procedure, db: object) => Outcome): Result {
    const { reader, clock } = this;
    const { app, limits } = this.runtime;
    const { name, caller } = this.query;
    const begin = clock.now();
    let outcome: Outcome;
    reader.cost = 0;
    reader.isClosed = false;
    try {
      const procedure = reachable(app, 'query', name, caller);
      outcome = reader.run(`the query ${name}`, limits.recordsRead - spent, () =>
        work(procedure, databaseOf(reader)),
      );
    } catch (error) {
      outcome = failed(error);
    }
    reader.isClosed = true;
    const endedAt = clock.now();
    const reads = { keys: reader.keys.splice(0), ranges: reader.ranges.splice(0) };
    return {
      ...outcome,
      ...reads,
      cost: reader.cost,
      endedAt,
      tookMs: endedAt - begin,
      isStale: false,
    };
  }
}
