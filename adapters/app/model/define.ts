/** Defines an app: its users, tables, commands, queries, tasks and triggers. */
import type { ObservableInput } from 'rxjs';
import { ConfigError } from '../../../lib/config.js';
import type { Code, Guarded } from './guards.js';
import { guarded } from './guards.js';
import { proceduresOf, requireSchema } from './procedures.js';
import type { AsJson, InputOf, OutputOf, Schema } from './schema.js';
import { isSchema } from './schema.js';
import type { CommandDatabase, Database, ReadOnlyDatabase, TableDefinitions } from './table.js';
import type { PageRequest } from '../wire/page.js';
import type { DefineTrigger, TriggerContext } from './trigger.js';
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
  /** Default 0. */
  readonly afterMs?: number;
  /** Instead of `afterMs`: a Date, or its milliseconds. */
  readonly at?: number | Date;
  /** Instead of both: repeats it by a cron expression, until `cancel`. It needs a `key`. */
  readonly cron?: string;
  /** Of `cron`, such as `Europe/Berlin`. Default `UTC`. */
  readonly timeZone?: string;
  /**
   * Replaces the timer that has this name and key. If that is a running task, the new one waits
   * for the end of its attempt. Default: a new timer.
   */
  readonly key?: string;
}

/**
 * A wrapper or fake of `schedule`, `cancel` or `run` may take its target for a name. Two things let
 * it compile. Its untyped parameter gets this type, from an overload that `this: never` hides from
 * calls; for that, all overloads need the same type parameters. And a parameter of the type
 * `string` fits `Target & Procedure`, because TypeScript erases `Target` in an assignment.
 */
type AnyTarget = any;

/** A command gets a `CommandDatabase`, which also has `patch`. A fake needs only the default. */
export interface CommandContext<User, Tables extends TableDefinitions, Db = Database<Tables>> {
  readonly db: Db;
  readonly user: User;
  /** `Date.now()` of the leader. In a marble diagram, the virtual time. */
  readonly now: number;
  /** In a run of a cron: the time of its firing, in milliseconds. */
  readonly cronTime?: number | undefined;
  /** Runs a command or task later, for the same user, if this command is applied. */
  readonly schedule: {
    <Args extends unknown[], Target = unknown>(
      when: When,
      procedure: Target & Procedure<'command' | 'task', boolean, Args>,
      ...input: NoInfer<Args>
    ): void;
    <_Args extends unknown[], _Target = unknown>(
      this: never,
      when: When,
      name: AnyTarget,
      input?: unknown,
    ): void;
    <_Args extends unknown[], _Target = unknown>(when: When, name: string, input?: unknown): void;
  };
  /** False: there is no such timer. A task that has begun runs on. */
  readonly cancel: {
    <_Target>(this: never, name: AnyTarget, key: string): boolean;
    <Target>(name: string | (Target & Procedure<'command' | 'task'>), key: string): boolean;
  };
}

export interface TaskContext<User> {
  readonly user: User | null;
  /**
   * The same in each attempt, and when a restored timer or cron schedules this task again with the
   * same key. Give it to the other system, so that it acts once.
   */
  readonly idempotencyKey: string;
  /** From 1. */
  readonly attempt: number;
  /** In a run of a cron: the time of its firing, in milliseconds. */
  readonly cronTime?: number | undefined;
  /** Aborted at the timeout, at `rxraft hold`, and when this node stops leading. */
  readonly signal: AbortSignal;
  /** Runs a command, for example to store a result, or reads a query once. */
  readonly run: {
    <Args extends unknown[], Result, Target = unknown>(
      procedure: Target & Procedure<'command' | 'query', boolean, Args, Result>,
      ...input: NoInfer<Args>
    ): Promise<AsJson<Result>>;
    <_Args extends unknown[], _Result, _Target = unknown>(
      this: never,
      name: AnyTarget,
      input?: unknown,
    ): Promise<unknown>;
    <_Args extends unknown[], _Result, _Target = unknown>(
      name: string,
      input?: unknown,
    ): Promise<unknown>;
  };
}

export interface TaskOptions {
  /** Default 20, which take about 8 hours. */
  readonly attempts?: number;
  /** The first pause. It doubles, up to an hour. Default 1,000. */
  readonly backoffMs?: number;
  /** For one attempt. A new leader waits as long for an attempt of the old one. Default 30,000. */
  readonly timeoutMs?: number;
  /** The command that gets the input after the last attempt has failed. Default: none. */
  readonly onFailed?: string;
}

export type TaskOptionsWith<Command> = Omit<TaskOptions, 'onFailed'> & {
  /** A command, or its name. It gets the input when the last attempt has failed. Default: none. */
  readonly onFailed?: string | Command;
};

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
  readonly options: TaskOptions;
  /** Of a presence: the table that gets the result of `run` as a record. */
  readonly table?: string;
  /** Set by `cron`. */
  readonly cron?: { readonly expression: string; readonly timeZone: string };
  /** Set by `trigger`. */
  readonly trigger?: { readonly table: string; readonly existing: boolean };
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
  /** Returns a function like this one, whose procedures first pass the guard. */
  readonly use: <Added extends Additions, Input = Needed>(
    guard: (context: Context, input: Input) => Added,
  ) => Guardable<K, IsPublic, Guarded<Context, Added>, Needed & Input>;
}

export interface GuardableQuery<
  IsPublic extends boolean,
  Context,
  Needed = unknown,
> extends Guardable<'query', IsPublic, Context, Needed> {
  /** Returns a function like this one, whose queries first pass the guard. */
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
  readonly use: <Added extends Additions, Input = Needed>(
    guard: (context: Context, input: Input) => Added,
  ) => DefinePresence<Tables, Guarded<Context, Added>, Needed & Input>;
}

export interface AppSchema<U extends Schema, Tables extends TableDefinitions> {
  /** What `authenticate` returns. */
  readonly user: U;
  /**
   * Names a user for limits, repeated commands and `disconnect`. It must not change between logins.
   * Default: the field `id`, or else the whole user.
   */
  userId?(user: OutputOf<U>): string;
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
   * Changes records, in one transaction on the leader. It may run more than once, and is applied
   * once. So it is synchronous, and schedules a task for any other effect.
   */
  readonly command: Guardable<
    'command',
    true,
    CommandContext<OutputOf<U>, Tables, CommandDatabase<Tables>>
  > & {
    /** For timers, tasks and the server. No page reaches it. */
    readonly internal: Guardable<
      'command',
      false,
      CommandContext<OutputOf<U> | null, Tables, CommandDatabase<Tables>>
    >;
  };
  /** Runs again when a record that it has read changes. It must depend on nothing else. */
  readonly query: GuardableQuery<true, QueryContext<OutputOf<U>, Tables> & Paging> & {
    readonly internal: GuardableQuery<false, QueryContext<OutputOf<U> | null, Tables> & Paging>;
  };
  /** A query whose subscription keeps a record in the table. Its value is the key of that. */
  readonly presence: DefinePresence<Tables, QueryContext<OutputOf<U>, Tables>>;
  /** Async work that a command schedules. It runs on the leader, at least once. */
  readonly task: {
    <Args extends unknown[] = unknown[]>(
      run: (context: TaskContext<OutputOf<U>>) => ObservableInput<unknown>,
      options?: TaskOptionsWith<CommandFor<undefined, Args>>,
    ): Procedure<'task', false, []>;
    <S extends Schema, Args extends unknown[] = unknown[]>(
      input: S,
      run: (context: TaskContext<OutputOf<U>>, input: OutputOf<S>) => ObservableInput<unknown>,
      options?: TaskOptionsWith<CommandFor<InputOf<S>, Args>>,
    ): Procedure<'task', false, ArgsOf<InputOf<S>>>;
  };
  /**
   * Runs in the transaction of each write to the table. If it throws, that write fails.
   *
   *     trigger('orders', ({ db }, { before, after }) => {
   *       const step = (after?.cents ?? 0) - (before?.cents ?? 0);
   *       db.totals.set('all', (db.totals.get('all') ?? 0) + step);
   *     }, { existing: true })
   */
  readonly trigger: DefineTrigger<
    Tables,
    TriggerContext<Tables> & {
      /** The user of the command or timer that has written. Null for any other write. */
      readonly user: OutputOf<U> | null;
    }
  >;
  readonly app: {
    <P extends Procedures>(procedures: P): App<U, Tables, P>;
    <G extends Group>(groups: G): GroupedApp<U, Tables, G>;
  };
}

/** Its functions throw a ConfigError for an invalid definition. */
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
