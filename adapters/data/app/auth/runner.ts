/** Runs operations from any node: reads there, and writes through commands. */
import { AsyncResource } from 'node:async_hooks';
import { setImmediate, setTimeout } from 'node:timers/promises';
import type { ReadOptions } from '../../../node/replica/internal.js';
import type { Target } from '../client/api.js';
import { targetOf } from '../client/api.js';
import { AppError, codes, Refused } from '../wire/errors.js';
import { maxWritten } from '../leader/draft.js';
import { loginTimes } from '../wire/time-limits.js';
import { plainValues } from '../model/users.js';
import { isWaiting } from './cascades.js';
import { equal } from './filter.js';
import type { Models, Row } from './models.js';
import { turnCall } from './names.js';
import type { Operation, RecordId, Result, Step, Writer, Written } from './operations.js';
import {
  apply,
  batchRecords,
  deleteOf,
  digestOf,
  isWrite,
  pendingWriter,
  replay,
} from './operations.js';
import { FinalRefusal, unmarked } from './refusals.js';
import { followedRead } from './scope.js';
import type { Sliced } from './search.js';
import { find, findIds } from './search.js';
import { Turns } from './turns.js';

/** What `startApp` returns, or a node of an `AppCluster`. */
export interface LoginNode {
  readonly command: object;
  readonly read: <Part>(selector: (db: object) => Part, options?: ReadOptions) => Promise<Part>;
}

export type Run = (operation: Operation) => Promise<Result>;

type Attempt<T> =
  { readonly value: T; readonly begun: readonly Operation[] } | { readonly conflict: AppError };

const maxAttempts = 20;

export class Runner {
  /** Better Auth keeps its transaction in the async context, which tasks must not inherit. */
  private readonly outside = new AsyncResource('rxraft');
  private readonly turns = new Turns((ticket) => this.call(turnCall, ticket));

  constructor(
    private readonly node: LoginNode,
    private readonly models: Models,
  ) {}

  readonly run: Run = (operation) => {
    if (!isWrite(operation)) return this.read((writer) => lookUp(writer, operation));
    if (operation.type === 'create') return this.write(operation);
    return operation.limit === undefined ? this.writeAll(operation) : this.writeOne(operation);
  };

  /**
   * Keeps the writes in memory. At the end, one command repeats all operations, and commits if each
   * has the same result. Otherwise the work waits for its turn, and runs again.
   */
  async transaction<T>(work: (run: Run) => Promise<T>): Promise<T> {
    let last = await this.attempt(work, true);
    const again = (): Promise<Attempt<T>> => this.attempt(work, false);
    for (let conflicts = 1; 'conflict' in last; conflicts += 1) {
      if (conflicts === maxAttempts) throw last.conflict;
      const subject = last.conflict.data;
      if (typeof subject === 'string') {
        last = await this.turns.run(subject, conflicts * loginTimes.transactionTurnMs, again);
      } else {
        await setTimeout(Math.random() * Math.min(4 ** conflicts, loginTimes.maxConflictPauseMs));
        last = await again();
      }
    }
    for (const operation of last.begun) await this.finishDelete(operation);
    return last.value;
  }

  private async attempt<T>(work: (run: Run) => Promise<T>, yields: boolean): Promise<Attempt<T>> {
    const writer = pendingWriter(this.models);
    const steps: Step[] = [];
    let queue: Promise<unknown> = Promise.resolve();
    let isOpen = true;
    const step: Run = async (given) => {
      const operation = structuredClone(given);
      const result = await this.read(() => undoneOnError(writer, operation), writer);
      steps.push({ operation, digest: digestOf(result), yields });
      return structuredClone(result);
    };
    const working = work((operation) => {
      if (!isOpen) return this.run(operation);
      const result = queue.then(() => step(operation));
      queue = result.catch(() => undefined);
      return result;
    }).finally(() => (isOpen = false));
    const [{ status }] = await Promise.allSettled([working]);
    await queue;
    let begun: Operation[] = [];
    try {
      // A concurrent write may have caused the failure.
      if (status === 'rejected' && steps.length > 0)
        await this.read((fresh) => replay(fresh, steps));
      else if (steps.some(({ operation }) => isWrite(operation)))
        begun = await this.commit(steps, writer);
    } catch (error) {
      if (error instanceof FinalRefusal) throw error;
      if (hasCode(error, codes.limit)) {
        const text =
          'a transaction of Better Auth must fit one command: change fewer records in it';
        throw new AppError(codes.limit, `${text} (${error.message})`);
      }
      if (hasCode(error, 'conflict', 'duplicate', 'missing')) return { conflict: error };
      throw error;
    }
    return { value: await working, begun };
  }

  /** Returns the deletes that the commit has only begun, because they do not fit one command. */
  private async commit(
    steps: readonly Step[],
    { pending }: Required<Writer>,
  ): Promise<Operation[]> {
    const marked = steps.map((step, at) => inBatches(this.models, step, steps.slice(at + 1)));
    const batched = marked.filter(({ isBatched }) => isBatched).map(({ operation }) => operation);
    const send = async (all: readonly Step[]): Promise<Operation[]> => {
      const waiting = (await this.call('auth.commit', all)) as RecordId[] | undefined;
      return waiting?.map(deleteOf) ?? [];
    };
    const records = [...pending.values()].reduce((sum, { size }) => sum + size, 0);
    if (records <= maxWritten.records) {
      try {
        return await send(steps);
      } catch (error) {
        if (batched.length === 0 || !hasCode(error, codes.limit)) throw error;
      }
    }
    return [...batched, ...(await send(marked))];
  }

  /** The commit has set a timer, which completes the delete even if this node crashes. */
  private async finishDelete(operation: Operation): Promise<void> {
    for (let hasMore: unknown = true; hasMore;) {
      hasMore = await this.call('auth.cascade', operation).catch((error: unknown) => {
        // A timer runs this command, too, so the leader does not mark its refusals.
        throw error instanceof Refused
          ? new FinalRefusal(error.code, error.message, error.data)
          : error;
      });
    }
  }

  /** Like a transaction that never commits. */
  rehearsal(): Run {
    const writer = pendingWriter(this.models);
    let queue: Promise<unknown> = Promise.resolve();
    return (operation) => {
      const work = isWrite(operation) ? undoneOnError : lookUp;
      const result = queue.then(() => this.read(() => work(writer, operation), writer));
      queue = result.catch(() => undefined);
      return result;
    };
  }

  /** This node searches, so that the leader only checks the filter on one record. */
  private async writeOne(operation: Operation): Promise<Result> {
    for (;;) {
      const [row] = await this.read((view) => find(view, operation));
      if (row === undefined) return [];
      const narrowed = { ...operation, where: [equal('id', row.id), ...operation.where] };
      const rows = await this.write(narrowed).catch((error: unknown) => {
        if (!hasCode(error, codes.limit)) throw error;
        // The record may be too large for the result of a command.
        return this.transaction((run) => run(narrowed));
      });
      if ((rows as Row[]).length > 0) return rows;
    }
  }

  private async writeAll(operation: Operation): Promise<number> {
    const ids = await this.read((view) => findIds(view, operation));
    let [at, size, written] = [0, batchRecords, 0];
    while (at < ids.length) {
      const batch = { field: 'id', operator: 'in', value: ids.slice(at, at + size) } as const;
      try {
        written += Number(await this.write({ ...operation, where: [batch, ...operation.where] }));
        at += size;
      } catch (error) {
        if (batch.value.length === 1 || !hasCode(error, codes.limit)) throw error;
        size = Math.ceil(batch.value.length / 2);
      }
    }
    return written;
  }

  /** Sends its command at once, and resolves when the last batch of a delete is applied. */
  async write(operation: Operation): Promise<Result> {
    // Without this flag, a leader of 0.8 answers with `encoded` alone.
    const input = { ...operation, listsWaiting: true };
    const { encoded, waiting } = (await this.call('auth.write', input)) as Written;
    for (const record of waiting) await this.finishDelete(deleteOf(record));
    return plainValues.decode(Buffer.from(encoded, 'base64')) as Result;
  }

  private call(name: string, input: unknown): Promise<unknown> {
    const { calls } = targetOf(this.node.command) as Target;
    const answer = this.outside.runInAsyncScope(() => calls.command(name, input));
    return answer.catch((error: unknown) => Promise.reject(unmarked(error) as Error));
  }

  private async read<T>(work: (writer: Writer) => Sliced<T>, given?: Writer): Promise<T> {
    let writer = given ?? pendingWriter(this.models);
    let slices = work(writer);
    const next = (db: object): IteratorResult<void, T> => {
      writer.db = db;
      try {
        return slices.next();
      } catch (error) {
        // The node may call this again when it has the data, but the error has ended the generator.
        writer = given ?? pendingWriter(this.models);
        slices = work(writer);
        throw error;
      }
    };
    for (let how = followedRead(); ; how = { ...how, consistency: 'stale' }) {
      const step = await this.outside.runInAsyncScope(() => this.node.read(next, how));
      if (step.done) return step.value;
      await setImmediate();
    }
  }
}

/** Better Auth can't look up a user whose delete has begun, so no remaining session is valid. */
function* lookUp(writer: Writer, operation: Operation): Sliced<Result> {
  const { model, limit, sortBy } = operation;
  const result = yield* apply(writer, operation);
  if (model !== 'user' || limit !== 1 || sortBy || typeof result === 'number') return result;
  return result.filter(({ id }) => !isWaiting(writer.db, [model, id]));
}

/**
 * Marks a step that deletes all records that refer to one record. Later steps may use their table
 * only to create records, which the batches then spare.
 */
function inBatches(models: Models, step: Step, later: readonly Step[]): Step {
  const { type, model, where, limit } = step.operation;
  if (type !== 'delete' || limit !== undefined || where.length !== 1) return step;
  const { field = '', operator, mode } = where[0] ?? {};
  const isReference = models[model]?.fields[field]?.references !== undefined;
  if (!isReference || operator !== 'eq' || mode === 'insensitive') return step;
  const uses = later.map(({ operation }) => operation).filter((each) => each.model === model);
  if (uses.some((each) => each.type !== 'create')) return step;
  const value = uses.map(({ set }) => set?.['id']);
  const spared = { field: 'id', operator: 'not_in', value } as const;
  return { ...step, operation: { ...step.operation, where: [...where, spared] }, isBatched: true };
}

/** A transaction may catch the error of an operation, and continue. */
function* undoneOnError(writer: Required<Writer>, operation: Operation): Sliced<Result> {
  const { pending, batched } = writer;
  const before = [...pending].map(([model, rows]) => [model, new Map(rows)] as const);
  try {
    return yield* apply(writer, operation);
  } catch (error) {
    writer.batched = batched;
    pending.clear();
    for (const [model, rows] of before) pending.set(model, rows);
    throw error;
  }
}

function hasCode(error: unknown, ...known: string[]): error is AppError {
  return error instanceof AppError && known.includes(error.code) && error.outcome !== 'unknown';
}
