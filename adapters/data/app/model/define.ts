/** Defines an app: its users, tables, commands, queries, tasks and triggers. */
import type { ObservableInput } from 'rxjs';
import { ConfigError } from '../../../../lib/index.js';
import type { Code, Guarded } from './guards.js';
import { guarded } from './guards.js';
import { proceduresOf, requireSchema } from './procedures.js';
import type { AsJson, InputOf, OutputOf, Schema } from './schema.js';
import { isSchema } from './schema.js';
import type { Database, ReadOnlyDatabase, TableDefinitions } from './table.js';
import type { PageRequest } from '../wire/page.js';
import type { DefineTrigger } from './trigger.js';
import { triggerFrom } from './trigger.js';

export interface QueryContext<User, Tables extends TableDefinitions> {
  readonly db: ReadOnlyDatabase<Tables>;
  readonly user: User;
}

export interface Paging {
  /** For `selection.page`: the part of a list that `paged` asks for. Otherwise its first 20. */
  readonly page: PageRequest;
}

export interface When {
  /** The delay in milliseconds. Default 0: right after the commit. */
  readonly afterMs?: number;
  /** Instead of `afterMs`: a Date, or its milliseconds. */
  readonly at?: number | Date;
  /** Instead of both: repeats it by a cron expression, until `cancel`. It needs a `key`. */
  readonly cron?: string;
  /** Of `cron`, such as `Europe/Berlin`. Default `UTC`. */
  readonly timeZone?: string;
  /**
   * Names the timer, so that `cancel` can remove it. A new timer replaces the one that has the same
   * procedure and key. If that is a running task, the new task waits for the end of its attempt.
   * Default: a new timer, which replaces none.
   *
   * Each replacement sets a new time. So if each write schedules the same key, leave out `afterMs`:
   * a delayed task would not run until the writes pause.
   *
   * Suppose that each change of an order schedules the task `send`, with the order's id as its key.
   * While `send` reports "paid", the order becomes "packed" and then "shipped". The running attempt
   * goes on, the task for "packed" is dropped, and the task for "shipped" begins when the running
   * attempt has ended. A new task also waits for a running attempt whose task was cancelled.
   *
   * A replaced or cancelled task is not tried again. If its running attempt fails, `onError` gets
   * the error, and `onFailed` does not run. The new task has its own `attempts` and its own
   * `idempotencyKey`, and does not wait for the pause that follows a failure of the old task.
   */
  readonly key?: string;
}

export interface CommandContext<User, Tables extends TableDefinitions> {
  readonly db: Database<Tables>;
  readonly user: User;
  /**
   * The leader's `Date.now()`. Use it instead of `Date.now()`, because in a test it is the virtual
   * time. After a failover, it can be lower than before.
   */
  readonly now: number;
  /** In a run of a cron: the time of its firing, in milliseconds. */
  readonly cronTime?: number | undefined;
  /**
   * Runs a command or task later, for the same user. The timer is part of this transaction, so a
   * command that throws sets no timer.
   *
   * Give the name of the command or task, or the procedure itself. With the procedure, the compiler
   * checks the input. A command that schedules itself in this way needs a body in braces, so that
   * TypeScript can infer its type.
   *
   *     schedule({ afterMs: 600_000, key: id }, release, id);
   */
  readonly schedule: {
    <Args extends unknown[]>(
      when: When,
      procedure: Procedure<'command' | 'task', boolean, Args>,
      ...input: NoInfer<Args>
    ): void;
    (when: When, name: string, input?: unknown): void;
  };
  /**
   * Removes the timer, task or cron that `schedule` has set with this name and key. It also takes
   * the procedure instead of its name. Returns false if there is none. An attempt of a task that
   * has already begun runs on.
   */
  readonly cancel: (name: string | Procedure<'command' | 'task'>, key: string) => boolean;
}

export interface TaskContext<User> {
  /** The user of the command that has scheduled the task, or null if it had none. */
  readonly user: User | null;
  /**
   * Give this string to the other system, so that it acts only once. It is the same in each
   * attempt.
   *
   * After a restore from a backup, it is the same only if the task was pending in the backup, or if
   * a restored timer or cron schedules the task again in the same way, also through further timers
   * or `onFailed`. Each run of a cron, or of a timer that sets itself again, gives another key, and
   * so does a cron whose input or user has changed. For a payment that must never be repeated, use
   * a key from your data instead, such as `refund-${orderId}`.
   */
  readonly idempotencyKey: string;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** In a run of a cron: the time of its firing, in milliseconds. */
  readonly cronTime?: number | undefined;
  /** Aborted at the timeout, at `rxraft hold`, and when this node stops leading. */
  readonly signal: AbortSignal;
  /**
   * Runs a command, for example to store a result, or reads a query once, and returns its result.
   * Each attempt of the task runs the command anew, so the command must be safe to repeat. Give the
   * name, or the procedure itself, so that the compiler checks the input.
   */
  readonly run: {
    <Args extends unknown[], Result>(
      procedure: Procedure<'command' | 'query', boolean, Args, Result>,
      ...input: NoInfer<Args>
    ): Promise<AsJson<Result>>;
    (name: string, input?: unknown): Promise<unknown>;
  };
}

export interface TaskOptions<Command = never> {
  /**
   * How often the task is tried. Default 20, which take about 8 hours. If the leader changes during
   * an attempt, the task runs again even with `attempts: 1`. After an orderly stop or hand-over,
   * the interrupted attempt does not count.
   */
  readonly attempts?: number;
  /**
   * The pause after the first failed attempt. It doubles with each further failure, up to an hour.
   * Default 1,000.
   */
  readonly backoffMs?: number;
  /**
   * After this time, an attempt fails and its `signal` is aborted. A new leader waits as long
   * before it repeats an attempt of the old leader. Default 30,000.
   */
  readonly timeoutMs?: number;
  /**
   * The command that gets the task's input after the last attempt has failed. Give its name, or the
   * command itself, so that the compiler checks the input. Default: none.
   */
  readonly onFailed?: string | Command;
}

/** A command without a schema ignores the input. */
type CommandFor<Input, Args extends unknown[]> = Procedure<'command', boolean, Args> &
  NoInfer<
    Args extends []
      ? unknown
      : [Input] extends [Args[0]]
        ? unknown
        : { readonly 'onFailed must take the input of its task': Input }
  >;

export type Kind = 'command' | 'query' | 'task' | 'trigger';

export interface Procedure<
  K extends Kind = Kind,
  IsPublic extends boolean = boolean,
  Args extends unknown[] = unknown[],
  Result = unknown,
> {
  readonly kind: K;
  readonly isPublic: IsPublic;
  readonly input: Schema | null;
  readonly run: (context: object, input: unknown) => Result;
  readonly options: TaskOptions<Procedure>;
  /** Of a presence: the table that gets the result of `run` as a record. */
  readonly table?: string;
  /** Set by `cron`. */
  readonly cron?: { readonly expression: string; readonly timeZone: string };
  /** Set by `trigger`. */
  readonly trigger?: { readonly table: string; readonly existing?: boolean };
  /** Its timers are work of rxraft itself, such as expiry, and run during a hold. */
  readonly ignoresHold?: boolean;
  /** Only a type. */
  readonly args?: Args;
}

export type Procedures = Readonly<Record<string, Procedure>>;

/** Such as `{ cards: { list, move } }`, or a module that exports only procedures. */
export interface Group {
  readonly [name: string]: Procedure | Group;
}

type ArgsOf<Input> = undefined extends Input ? [input?: Input] : [input: Input];

export interface Define<K extends Kind, IsPublic extends boolean, Context> {
  <S extends Schema, Result>(
    input: S,
    run: (context: Context, input: OutputOf<S>) => Result,
  ): Procedure<K, IsPublic, ArgsOf<InputOf<S>>, Result>;
  <Result>(run: (context: Context) => Result): Procedure<K, IsPublic, [], Result>;
}

/** It throws a Refused, or returns nothing, or fields for the context. */
type Additions = (object & { readonly then?: never }) | ReturnType<() => void>;

/** `Needed`: what the guards take of the input. */
export interface Guardable<K extends Kind, IsPublic extends boolean, Context, Needed = unknown> {
  <S extends Schema<unknown, Needed>, Result>(
    input: S,
    run: (context: Context, input: OutputOf<S>) => Result,
  ): Procedure<K, IsPublic, ArgsOf<InputOf<S>>, Result>;
  <Result>(
    run: WithoutInput<Needed, (context: Context) => Result>,
  ): Procedure<K, IsPublic, [], Result>;
  /**
   * Adds a guard: a check that runs before the body of each procedure that you define with the
   * returned function. The guard gets the context and the validated input, and must be synchronous.
   *
   * - To refuse the call, the guard throws a `Refused`. Returning `false` is an error.
   * - To allow the call, it returns nothing, or a plain object. The fields of that object are added
   *   to the context, and replace fields of the same name, such as `db`.
   * - Guards chain, as in `.use(member).use(owner)`. Each one sees the fields of those before it.
   *
   * @example
   * ```ts
   * import type { ContextOf } from 'rxraft/app';
   * import { defineApp, Refused, table } from 'rxraft/app';
   * import { z } from 'zod';
   *
   * const { app, command, query } = defineApp({
   *   user: z.object({ id: z.string() }),
   *   tables: { roles: table(z.enum(['owner', 'member'])), names: table(z.string()) },
   * });
   *
   * function member({ db, user }: ContextOf<typeof query>, { team }: { team: string }) {
   *   const role = db.roles.get(`${team}/${user.id}`);
   *   if (role === undefined) throw new Refused('forbidden');
   *   return { role };
   * }
   *
   * const Renaming = z.object({ team: z.string(), name: z.string() });
   * export const teams = app({
   *   rename: command.use(member)(Renaming, ({ db, role }, { team, name }) => {
   *     if (role !== 'owner') throw new Refused('only-owners');
   *     db.names.set(team, name);
   *   }),
   * });
   * ```
   */
  readonly use: <Added extends Additions, Input = Needed>(
    guard: (context: Context, input: Input) => Added,
  ) => Guardable<K, IsPublic, Guarded<Context, Added>, Needed & Input>;
}

export interface GuardableQuery<
  IsPublic extends boolean,
  Context,
  Needed = unknown,
> extends Guardable<'query', IsPublic, Context, Needed> {
  /**
   * Adds a guard: a check that runs before the body of each query that you define with the returned
   * function. The guard gets the context and the validated input, and must be synchronous.
   *
   * - To refuse the call, the guard throws a `Refused`. Returning `false` is an error.
   * - To allow the call, it returns nothing, or a plain object. The fields of that object are added
   *   to the context, and replace fields of the same name, such as `db`.
   *   You can spread `db`, but not a single table, whose methods belong to its class.
   * - Guards chain, as in `.use(member).use(owner)`. Each one sees the fields of those before it.
   *
   * The guards of a live query run again before each new result, and when what they have read
   * changes. If a guard then refuses, the query ends with that error. A query with a guard runs
   * once for each user, unless you define it with `shared`.
   *
   *     query.use(member)(Team, ({ db }, { team }) => db.names.get(team) ?? null)
   */
  readonly use: <Added extends Additions, Input = Needed>(
    guard: (context: Context, input: Input) => Added,
  ) => GuardableQuery<IsPublic, Guarded<Context, Added>, Needed & Input>;
  /**
   * Defines a query whose body runs once for all users who have the same input, and for whom the
   * guards return the same primitives. The body has no `user`. The guards run for each user.
   *
   *     query.use(member).shared(Board, ({ db, role }, { board }) => cardsFor(db, board, role))
   */
  readonly shared: [ObjectFields<Context>] extends [never]
    ? DefineShared<IsPublic, Omit<Context, 'user'>, Needed>
    : { readonly 'the guards of a shared query must return primitives': ObjectFields<Context> };
}

export interface DefineShared<IsPublic extends boolean, Context, Needed> {
  <S extends Schema<unknown, Needed>, Result>(
    input: S,
    run: (context: Context, input: OutputOf<S>) => Result,
  ): Procedure<'query', IsPublic, ArgsOf<InputOf<S>>, Result>;
  <Result>(
    run: WithoutInput<Needed, (context: Context) => Result>,
  ): Procedure<'query', IsPublic, [], Result>;
}

/** The fields of guards that are known to be no primitives. */
type ObjectFields<Context> = keyof {
  [
    Field in Exclude<keyof Context, 'db' | 'user' | 'page'> as unknown extends Context[Field]
      ? never
      : Context[Field] extends string | number | boolean | bigint | null | undefined
        ? never
        : Field
  ]: unknown;
};

type WithoutInput<Needed, Run> = undefined extends Needed ? Run : never;

/** The context for a guard or a helper. `ContextOf<typeof query>` fits commands, too. */
export type ContextOf<D> = D extends {
  readonly use: (guard: (context: infer Context, input: never) => never) => unknown;
}
  ? Omit<Context, keyof Paging>
  : never;

export interface DefinePresence<Tables extends TableDefinitions, Context, Needed = unknown> {
  <Name extends keyof Tables & string, S extends Schema<unknown, Needed>>(
    table: Name,
    input: S,
    record: (
      context: Context & { readonly now: number },
      input: OutputOf<S>,
    ) => InputOf<Tables[Name]['schema']>,
  ): Procedure<'query', true, ArgsOf<InputOf<S>>, string>;
  <Name extends keyof Tables & string>(
    table: Name,
    record: WithoutInput<
      Needed,
      (context: Context & { readonly now: number }) => InputOf<Tables[Name]['schema']>
    >,
  ): Procedure<'query', true, [], string>;
  /**
   * Adds a guard, as `query.use` does: a check that throws a `Refused`, or returns nothing, or
   * returns more fields for the context.
   */
  readonly use: <Added extends Additions, Input = Needed>(
    guard: (context: Context, input: Input) => Added,
  ) => DefinePresence<Tables, Guarded<Context, Added>, Needed & Input>;
}

export interface AppSchema<U extends Schema, Tables extends TableDefinitions> {
  /** The schema of the user that `authenticate` returns. */
  readonly user: U;
  /**
   * Returns what identifies a user for limits, for repeated commands and for `disconnect`, as in
   * `(user) => user.email`. It must not change between logins. If ids are unique only within a
   * tenant, include the tenant.
   *
   * Default: the user's field `id`, or else the whole object. Users with the same `id` whose other
   * fields differ then count as two, and one can't repeat a command of the other. To let a user
   * repeat a command after a change of name or role, give `(user) => user.id`, as a login of Better
   * Auth does.
   */
  userId?(user: OutputOf<U>): string | number;
  /** The tables by their names, each made with `table`. */
  readonly tables: Tables;
}

export interface App<
  U extends Schema = Schema,
  Tables extends TableDefinitions = TableDefinitions,
  P extends Procedures = Procedures,
> extends AppSchema<U, Tables> {
  readonly procedures: P;
}

/** Its `procedures` have whole names, such as `cards.list`. */
export interface GroupedApp<
  U extends Schema,
  Tables extends TableDefinitions,
  G extends Group,
> extends App<U, Tables> {
  readonly groups: G;
}

export interface AppBuilder<U extends Schema, Tables extends TableDefinitions> {
  /**
   * Defines a command, which changes records in one transaction on the leader. Each user can call
   * it, so check the user's permissions in its body, or in a guard with `use`.
   *
   * Its function may run more than once, but its writes are applied once. So it must be
   * synchronous, and schedule a task for any other effect. If it throws, it writes nothing. The
   * caller gets the code of a `Refused`, and `rxraft/internal` for any other exception.
   */
  readonly command: Guardable<'command', true, CommandContext<OutputOf<U>, Tables>> & {
    /**
     * Defines a command for timers, tasks and the server, which no page can call. Its `user` is
     * null if the caller has no user.
     */
    readonly internal: Guardable<'command', false, CommandContext<OutputOf<U> | null, Tables>>;
  };
  /**
   * Defines a live query, which each user can call. It runs again when a record or range that it
   * has read changes. So it must depend only on `db`, `user` and its input, and not on the time.
   *
   * If a value arrives late, look at the server's warnings first: `onWarning` names each query that
   * takes 100 ms or more. There are four usual causes:
   *
   * - The query is costly. A query blocks its node while it runs, so the node runs a costly query
   *   less often. A query that took 100 ms waits 0.9 s before its next run, and one that took 1 s
   *   waits 3 s. The other queries of the same page wait with it.
   * - A query of this user ran longer than `maxRunMs`. The node then runs no query of that user for
   *   six times `maxRunMs`, by default a minute.
   * - The query can't run yet. It waits while its table is migrated, and while the user's live
   *   queries together exceed `subscriptions` or `recordsRead` of `userLimits`.
   * - A migration holds up an earlier command of the page. New subscriptions wait for that command.
   */
  readonly query: GuardableQuery<true, QueryContext<OutputOf<U>, Tables> & Paging> & {
    /** Defines a query for tasks and the server, which no page can call. */
    readonly internal: GuardableQuery<false, QueryContext<OutputOf<U> | null, Tables> & Paging>;
  };
  /**
   * A query whose subscription keeps a record in the table. Its value is the key of that.
   *
   * Check permissions in a guard, because the node does not watch the records that the presence's
   * own function reads.
   *
   * The record is deleted half a second after the page unsubscribes or closes, within 5 seconds if
   * the page's node is lost, and after 30 to 60 seconds if the user's device goes silent.
   *
   * To show "is typing", add a field `isTyping` to the input and the record, and use `switchMap` to
   * subscribe again with each new input. Each new input can cause a write on all nodes, so throttle
   * inputs that change often, such as the position of a mouse.
   */
  readonly presence: DefinePresence<Tables, QueryContext<OutputOf<U>, Tables>>;
  /**
   * Defines async work, such as a call to another system, which a command starts with `schedule`.
   * It runs on the leader, after the commit, at least once. If it throws, it is tried again, but a
   * `Refused` ends it at once. It has no `db`: it reads and writes with `run`.
   */
  readonly task: {
    <Args extends unknown[] = unknown[]>(
      run: (context: TaskContext<OutputOf<U>>) => ObservableInput<unknown>,
      options?: TaskOptions<CommandFor<undefined, Args>>,
    ): Procedure<'task', false, []>;
    <S extends Schema, Args extends unknown[] = unknown[]>(
      input: S,
      run: (context: TaskContext<OutputOf<U>>, input: OutputOf<S>) => ObservableInput<unknown>,
      options?: TaskOptions<CommandFor<InputOf<S>, Args>>,
    ): Procedure<'task', false, ArgsOf<InputOf<S>>>;
  };
  /**
   * Defines a function that runs in the transaction of each write to the table. If it throws, that
   * write fails. Like a command, it is synchronous, and may run more than once.
   *
   * Its name in `app({ … })` and its table identify it. A program that lacks a trigger of the
   * data can't write that table until `rxraft dismiss`.
   *
   * @example
   * ```ts
   * import { defineApp, table } from 'rxraft/app';
   * import { z } from 'zod';
   *
   * const { app, trigger } = defineApp({
   *   user: z.string(),
   *   tables: { orders: table(z.object({ cents: z.int() })), totals: table(z.int()) },
   * });
   *
   * export const shop = app({
   *   revenue: trigger('orders', ({ db }, { before, after }) => {
   *     const step = (after?.cents ?? 0) - (before?.cents ?? 0);
   *     db.totals.set('all', (db.totals.get('all') ?? 0) + step);
   *   }, { existing: true }),
   * });
   * ```
   */
  readonly trigger: DefineTrigger<OutputOf<U>, Tables>;
  /** Names the commands, queries, tasks and triggers, and returns the app for `startApp`. */
  readonly app: {
    <P extends Procedures>(procedures: P): App<U, Tables, P>;
    <G extends Group>(groups: G): GroupedApp<U, Tables, G>;
  };
}

/**
 * Declares the user and the tables of an app, and returns the typed functions that define its
 * commands, queries, tasks and triggers. They throw a ConfigError for an invalid definition.
 *
 * @example
 * ```ts
 * import { defineApp, Refused, table } from 'rxraft/app';
 * import { z } from 'zod';
 *
 * const { app, command, query } = defineApp({
 *   user: z.object({ id: z.string() }),
 *   tables: { seats: table(z.object({ owner: z.string() })) },
 * });
 *
 * export const seats = app({
 *   take: command(z.string(), ({ db, user }, seat) => {
 *     if (db.seats.get(seat)) throw new Refused('taken', `${seat} is taken`);
 *     db.seats.set(seat, { owner: user.id });
 *   }),
 *   taken: query(({ db }) => db.seats.keys()),
 * });
 * ```
 */
export function defineApp<U extends Schema, Tables extends TableDefinitions>(
  schema: AppSchema<U, Tables>,
): AppBuilder<U, Tables> {
  requireSchema('user', schema.user);
  if (typeof schema.tables !== 'object')
    throw new ConfigError('tables', 'give { name: table(schema) }');
  const builderOf = (kind: Kind, isPublic: boolean): object =>
    guardable(definer(kind, isPublic), kind === 'query' ? definer(kind, isPublic, true) : null);
  const both = (kind: Kind): unknown =>
    Object.assign(builderOf(kind, true), { internal: builderOf(kind, false) });
  const presence: Definer = (guards, table, ...rest) => ({
    ...definer('query', true)(guards, ...rest),
    table: typeof table === 'string' ? table : '',
  });
  return {
    command: both('command'),
    query: both('query'),
    presence: guardable(presence, null),
    task: (...given: unknown[]) =>
      definer('task', false)(
        [],
        ...(typeof given[1] === 'function' || isSchema(given[0]) ? given : [null, ...given]),
      ),
    trigger: triggerFrom,
    app: (groups: Group) => ({
      ...schema,
      groups,
      procedures: proceduresOf(groups, schema.tables),
    }),
  } as unknown as AppBuilder<U, Tables>;
}

type Definer = (guards: readonly Code[], ...given: unknown[]) => object;

function definer(kind: Kind, isPublic: boolean, isShared = false): Definer {
  return (guards, first, second, options = {}) => {
    const [input, body] = second === undefined ? [null, first] : [first, second];
    return { kind, isPublic, options, input, run: guarded(guards, body as Code, isShared) };
  };
}

function guardable(define: Definer, shared: Definer | null, guards: readonly Code[] = []): object {
  return Object.assign((...given: unknown[]) => define(guards, ...given), {
    use: (guard: Code) => guardable(define, shared, [...guards, guard]),
    ...(shared && { shared: (...given: unknown[]) => shared(guards, ...given) }),
  });
}
