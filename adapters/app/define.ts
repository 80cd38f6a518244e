/** Defines an app: its users, tables, commands, queries and tasks. */
import type { ObservableInput } from 'rxjs';
import { ConfigError } from '../../lib/config.js';
import { maxDelayMs } from '../clock/turn-scheduler.js';
import { isAlwaysAsync, isAsyncFunction } from './async-schemas.js';
import type { InputOf, OutputOf, Schema } from './schema.js';
import { asyncError, isSchema } from './schema.js';
import type { Database, ReadOnlyDatabase, TableDefinitions } from './table.js';

export interface QueryContext<User, Tables extends TableDefinitions> {
  readonly db: ReadOnlyDatabase<Tables>;
  readonly user: User;
}

export interface When {
  /** Default 0. */
  readonly afterMs?: number;
  /** Instead of `afterMs`: a Date, or its milliseconds. */
  readonly at?: number | Date;
  /** Replaces the timer that has this name and key. Default: a new timer. */
  readonly key?: string;
}

export interface CommandContext<User, Tables extends TableDefinitions> {
  readonly db: Database<Tables>;
  readonly user: User;
  /** `Date.now()` of the leader. In a marble diagram, the virtual time. */
  readonly now: number;
  /** Runs a command or task later, for the same user, if this command is applied. */
  readonly schedule: (when: When, name: string, input?: unknown) => void;
  /** False: there is no such timer. A task that has begun runs on. */
  readonly cancel: (name: string, key: string) => boolean;
}

export interface TaskContext<User> {
  readonly user: User | null;
  /** The same in each attempt. Give it to the other system, so that it acts once. */
  readonly idempotencyKey: string;
  /** From 1. */
  readonly attempt: number;
  /** Aborted at the timeout, and when this node stops leading. */
  readonly signal: AbortSignal;
  /** Runs a command, for example to store a result. */
  readonly run: (name: string, input?: unknown) => Promise<unknown>;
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

export type Kind = 'command' | 'query' | 'task';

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
  /** Only a type. */
  readonly args?: Args;
}

export type Procedures = Readonly<Record<string, Procedure>>;

type ArgsOf<Input> = undefined extends Input ? [input?: Input] : [input: Input];

export interface Define<K extends Kind, IsPublic extends boolean, Context> {
  <S extends Schema, Result>(
    input: S,
    run: (context: Context, input: OutputOf<S>) => Result,
  ): Procedure<K, IsPublic, ArgsOf<InputOf<S>>, Result>;
  <Result>(run: (context: Context) => Result): Procedure<K, IsPublic, [], Result>;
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

export interface AppBuilder<U extends Schema, Tables extends TableDefinitions> {
  /**
   * Changes records, in one transaction on the leader. It may run more than once, and is applied
   * once. So it is synchronous, and schedules a task for any other effect.
   */
  readonly command: Define<'command', true, CommandContext<OutputOf<U>, Tables>> & {
    /** For timers, tasks and the server. No page reaches it. */
    readonly internal: Define<'command', false, CommandContext<OutputOf<U> | null, Tables>>;
  };
  /** Runs again when a record that it has read changes. It must depend on nothing else. */
  readonly query: Define<'query', true, QueryContext<OutputOf<U>, Tables>> & {
    readonly internal: Define<'query', false, QueryContext<OutputOf<U> | null, Tables>>;
  };
  /** Async work that a command schedules. It runs on the leader, at least once. */
  readonly task: <S extends Schema>(
    input: S,
    run: (context: TaskContext<OutputOf<U>>, input: OutputOf<S>) => ObservableInput<unknown>,
    options?: TaskOptions,
  ) => Procedure<'task', false>;
  readonly app: <P extends Procedures>(procedures: P) => App<U, Tables, P>;
}

/** Its functions throw a ConfigError for an invalid definition. */
export function defineApp<U extends Schema, Tables extends TableDefinitions>(
  schema: AppSchema<U, Tables>,
): AppBuilder<U, Tables> {
  requireSchema('user', schema.user);
  if (typeof schema.tables !== 'object')
    throw new ConfigError('tables', 'give { name: table(schema) }');
  const both = (kind: Kind): unknown =>
    Object.assign(definer(kind, true), { internal: definer(kind, false) });
  const app = (procedures: Procedures): App<U, Tables> => {
    for (const name of Object.keys(procedures)) validate(name, procedures);
    return { ...schema, procedures };
  };
  return {
    command: both('command'),
    query: both('query'),
    task: definer('task', false),
    app,
  } as AppBuilder<U, Tables>;
}

function definer(kind: Kind, isPublic: boolean): object {
  return (first: unknown, run?: unknown, options: TaskOptions = {}) => ({
    ...{ kind, isPublic, options },
    ...(run === undefined ? { input: null, run: first } : { input: first, run }),
  });
}

function validate(name: string, procedures: Procedures): void {
  requireName(name);
  const { kind, input, run, options }: Partial<Procedure> = procedures[name] ?? {};
  if (typeof run !== 'function') {
    throw new ConfigError(name, 'make it with command, query or task: (schema, function)');
  }
  if (input !== null) requireSchema(name, input);
  if (kind !== 'task' && isAsyncFunction(run)) {
    throw new ConfigError(name, asyncError(`a ${kind ?? ''}`).message);
  }
  const { onFailed, ...numbers } = options ?? {};
  if (onFailed !== undefined && procedures[onFailed]?.kind !== 'command') {
    throw new ConfigError(`${name}.onFailed`, `there is no command ${onFailed}`);
  }
  for (const [field, number] of Object.entries(numbers)) {
    if (!['attempts', 'backoffMs', 'timeoutMs'].includes(field)) {
      throw new ConfigError(
        `${name}.${field}`,
        'a task has attempts, backoffMs, timeoutMs and onFailed',
      );
    }
    if (number >= 1 && number <= maxDelayMs) continue;
    throw new ConfigError(`${name}.${field}`, `give a number from 1 to ${maxDelayMs}`);
  }
}

export function requireName(name: string): void {
  // `await` and `JSON.stringify` would call these two.
  if (/^[a-z][\w.-]{0,63}$/i.test(name) && name !== 'then' && name !== 'toJSON') return;
  throw new ConfigError(name, 'choose another name: a letter, then up to 63 letters, digits or _');
}

export function requireSchema(name: string, schema: unknown): void {
  if (!isSchema(schema)) throw new ConfigError(name, 'give a schema of zod, valibot or the like');
  if (!isAlwaysAsync(schema)) return;
  const remedy = 'use a synchronous one, as of zod or valibot, and do async checks in a task';
  throw new ConfigError(name, `a schema must not be async: ${remedy}`);
}

export function procedureOf({ procedures }: App, name: string): Procedure | undefined {
  return Object.hasOwn(procedures, name) ? procedures[name] : undefined;
}
