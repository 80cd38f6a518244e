/** Keeps the users and sessions of Better Auth in the tables of an app. */
import type { IncomingMessage } from 'node:http';
import type { Auth, BetterAuthOptions } from 'better-auth';
import type { DBAdapter } from 'better-auth/adapters';
import { ConfigError } from '../../../../lib/index.js';
import { targetOf } from '../client/api.js';
import type { App } from '../model/define.js';
import { adapterOf } from './adapter.js';
import type { CustomSessionSource, FoundSession, SessionSource } from './authenticate.js';
import { findUser, withinLogins } from './authenticate.js';
import { withCascades } from './cascades.js';
import { commandsOf } from './commands.js';
import { cookiePlugin } from './cookies.js';
import { limiterCommands, limiterPlugin, withNode } from './limiter.js';
import type { Models, Row } from './models.js';
import { byIndex, modelsOf, tableOf, tablesOf } from './models.js';
import type { Operation } from './operations.js';
import { deleteOf } from './operations.js';
import { failurePlugin } from './plugin.js';
import type { LoginNode } from './runner.js';
import { Runner } from './runner.js';
import type { LoginModel, LoginRecord, LoginTables } from './table-types.js';

export { ConfigError } from '../../../../lib/index.js';
export type { CustomSessionSource, SessionSource } from './authenticate.js';
export type { LoginNode } from './runner.js';
export type { LoginModel, LoginRecord, LoginTables } from './table-types.js';

/** With the additional fields, and those of plugins. */
export type LoginUser<Options extends BetterAuthOptions> =
  Auth<Options>['$Infer']['Session']['user'];

export interface Login<Options extends BetterAuthOptions> {
  /** To spread into those of `betterAuth`. Do not replace its `plugins`: some are rxraft's. */
  readonly options: Options;
  /** Returns the app with the tables and internal commands `auth.*`. Its type hides them. */
  readonly addTo: <A extends App>(app: A) => A;
  /** For the option `database` of `betterAuth`. */
  readonly database: (node: LoginNode) => (options: BetterAuthOptions) => DBAdapter;
  /**
   * For `attach`. A connection follows its login, also if your own function calls this one. When it
   * runs again for an open page, Better Auth stores nothing, but your hooks' other effects repeat.
   */
  readonly authenticate: <User>(
    auth: SessionSource<User>,
  ) => (request: IncomingMessage) => Promise<User | null>;
  /**
   * Finds a user with the `db` of a command or query. The result lacks the fields that have
   * `returned: false`.
   */
  readonly userById: (db: object, id: string) => LoginUser<Options> | undefined;
  /** Like `userById`. It ignores case. */
  readonly userByEmail: (db: object, email: string) => LoginUser<Options> | undefined;
  /** For tests: stores a user without a password. It works in a marble diagram. */
  readonly addUser: (
    node: LoginNode,
    user: { id: string; name: string; email: string } & Partial<LoginUser<Options>>,
  ) => Promise<unknown>;
}

/** What `defineLogin` returns. A fake needs only the members of `Login`. */
export interface DefinedLogin<Options extends BetterAuthOptions> extends Login<Options> {
  /**
   * For `attach`. A second argument makes the app's user from the result of `getSession`.
   *
   *     login.authenticate(auth, ({ user, session }) => ({ id: user.id, session: session.id }))
   *
   * A page keeps its session until it reconnects. After an impersonation, call `close` and
   * `connect` to switch at once. A new session has no active organization until the page sets one.
   *
   * A script can connect with an API key, if that plugin has `enableSessionForAPIKeys`. The
   * connection counts as one use, and ends when the key is deleted, disabled, expired or used up.
   */
  readonly authenticate: (<Found, User>(
    auth: CustomSessionSource<Found>,
    userOf: (found: Found) => User,
  ) => (request: IncomingMessage) => Promise<Awaited<User> | null>) &
    Login<Options>['authenticate'];
  /**
   * Takes the `db` of a guard, command or query. Returns a typed table for each model of Better
   * Auth and its plugins, with the records by their ids. A reference, or a field with `unique` or
   * `index: true`, has an index such as `byUserId`.
   *
   * The records include tokens and password hashes, so return only the fields that a page needs. To
   * change a record, call `auth.api`.
   *
   *     login.tables(db).member.byUserId(user.id).values()
   */
  readonly tables: (db: object) => LoginTables<Options>;
  /**
   * For tests: stores a record of the login. It works in a marble diagram.
   *
   *     login.addRecord(node, 'member', { id: 'm1', userId: 'ann', organizationId: 'acme' })
   */
  readonly addRecord: <Model extends LoginModel<Options>>(
    node: LoginNode,
    model: Model,
    record: { id: string } & Partial<LoginRecord<Options, Model>>,
  ) => Promise<unknown>;
  /**
   * For tests: deletes a record of the login. It works in a marble diagram.
   *
   *     login.deleteRecord(node, 'member', 'm1')
   */
  readonly deleteRecord: (
    node: LoginNode,
    model: LoginModel<Options>,
    id: string,
  ) => Promise<unknown>;
}

/**
 * Defines a login that keeps the users and sessions of Better Auth in the tables of an app. Give it
 * the options of Better Auth, with all plugins, OAuth providers and additional fields. It and the
 * functions of its result throw a ConfigError.
 *
 * - Tables and fields keep their default names in spite of `modelName` and `fields`.
 * - A filter without an index, with `contains`, or without regard to case reads the whole table.
 * - A transaction must fit the limits of a command. Dependent records count towards its 1,000
 *   writes, so delete at most about 100 users in one.
 * - Imports, `rxraft set` and direct calls of the adapter do not check references.
 * - Until the leader's program has a new default, a write that filters by that field or increments
 *   it does not see the default, and its transaction may fail with `conflict`.
 * - `/revoke-other-sessions` ends at most `defaultFindManyLimit` sessions, by default 100.
 * - A transaction, such as a sign-up, is atomic. If another write conflicts with it, the
 *   transaction runs again, with its `before` hooks, up to 20 times.
 * - When the app's data has reached `maxStateBytes`, users can still log in, renew their sessions
 *   and log out, but not sign up.
 *
 * When a deploy adds a field with a `defaultValue`, older users have that value at once. No record
 * is rewritten, so if you change the default later, those users have the new default. Older records
 * get no value if the default is a function or the field is `unique`. Make such a field optional in
 * your `user` schema, or fill it with `updateMany` of `(await auth.$context).adapter`.
 *
 * If more than 200 records depend on a deleted one, they are deleted in batches of 200, with
 * memberships before sessions. The record itself is deleted with the last batch.
 *
 * - Better Auth answers after the last batch. A command, `rxraft delete` and the dashboard answer
 *   after the first, and the timer `auth.cascade` does the rest at once.
 * - A deleted user is logged out with the first batch. Your own code sees the record and its
 *   remaining dependents until their batch.
 * - A dependent record that is added meanwhile is deleted, too. A write to the record does not stop
 *   its delete.
 *
 * @example
 * ```ts
 * import { createServer } from 'node:http';
 * import { betterAuth } from 'better-auth';
 * import { toNodeHandler } from 'better-auth/node';
 * import { defineApp } from 'rxraft/app';
 * import { startApp } from 'rxraft/app/node';
 * import { defineLogin } from 'rxraft/better-auth';
 * import { z } from 'zod';
 *
 * const login = defineLogin({ emailAndPassword: { enabled: true } });
 * const User = z.object({ id: z.string(), name: z.string() });
 * const { app, query } = defineApp({ user: User, tables: {} });
 * const node = startApp(login.addTo(app({ me: query(({ user }) => user.name) })));
 *
 * const auth = betterAuth({ ...login.options, database: login.database(node) });
 * const server = createServer(toNodeHandler(auth)).listen(3000, '127.0.0.1');
 * node.attach(server, { authenticate: login.authenticate(auth) });
 * ```
 */
export function defineLogin<Options extends BetterAuthOptions>(
  options: Options,
): DefinedLogin<Options> {
  if (typeof options !== 'object' || options === null) {
    throw new ConfigError('defineLogin', 'give the options of Better Auth');
  }
  // The limiter needs its table also if only the options of `betterAuth` enable it.
  const models = modelsOf({ ...options, rateLimit: { ...options.rateLimit, storage: 'database' } });
  const isReturned = ([name]: [string, unknown]): boolean => {
    const field = models['user']?.fields[name];
    return field === undefined ? name === 'id' : field.returned !== false;
  };
  const userOf = (row: Row | undefined): LoginUser<Options> | undefined =>
    row && Object.fromEntries(Object.entries(row).filter(isReturned));
  const write = (node: LoginNode, operation: Operation): Promise<unknown> =>
    runnerOf(node, models).write(operation);
  const addRecord = (node: LoginNode, model: string, set: object): Promise<unknown> =>
    write(node, { type: 'create', model, where: [], set: set as Row });
  return {
    options: {
      ...options,
      plugins: [failurePlugin(), cookiePlugin(), ...(options.plugins ?? []), limiterPlugin()],
    },
    addTo: (app) => {
      const tables = { ...withCascades(tablesOf(models), models) };
      // An app of 0.4 may have a table of this name. Each node then counts the tries on its own.
      const isTaken =
        options.rateLimit?.storage !== 'database' && 'auth.rateLimit' in (app?.tables ?? {});
      if (isTaken) delete tables['auth.rateLimit'];
      const commands = { ...commandsOf(models), ...(!isTaken && limiterCommands()) };
      return {
        // An id of Better Auth belongs to one person.
        userId: (user: { readonly id?: string } | null) => user?.id,
        ...app,
        tables: joined(app?.tables, tables),
        procedures: joined(app.procedures, commands),
      };
    },
    database: (node) => {
      const runner = withinLogins(runnerOf(node, models));
      return (given) => withNode(adapterOf(runner, models, given), node);
    },
    authenticate: authenticate as DefinedLogin<Options>['authenticate'],
    tables: (db) =>
      new Proxy(models as object as LoginTables<Options>, {
        get: (_, model: string) => (Object.hasOwn(models, model) ? tableOf(db, model) : undefined),
      }),
    userById: (db, id) => userOf(tableOf(db, 'user').get(id)),
    userByEmail: (db, email) =>
      userOf(byIndex(tableOf(db, 'user'), ['email'], email.toLowerCase()).first()),
    addUser: (node, user) => {
      const defaults = { emailVerified: false, createdAt: new Date(0), updatedAt: new Date(0) };
      return addRecord(node, 'user', { ...defaults, ...user, email: user.email.toLowerCase() });
    },
    addRecord,
    deleteRecord: (node, model, id) => write(node, deleteOf([model, id])),
  };
}

function authenticate(
  auth: CustomSessionSource<FoundSession>,
  userOf?: (found: FoundSession) => unknown,
): (request: IncomingMessage) => Promise<unknown> {
  if (typeof auth?.api?.getSession !== 'function') {
    throw new ConfigError('authenticate', 'give login.authenticate what betterAuth returns');
  }
  // In `auths.map(login.authenticate)`, the second argument is a number.
  return (request) => findUser(auth, request, typeof userOf === 'function' ? userOf : undefined);
}

function joined<Named extends object>(own: Named | undefined, added: Named): Named {
  if (own === undefined) throw new ConfigError('addTo', 'give it what app({ … }) returns');
  const taken = Object.keys(added).find((name) => name in own);
  if (taken === undefined) return { ...own, ...added };
  throw new ConfigError(taken, 'the login needs this name: rename yours, and call addTo only once');
}

function runnerOf(node: LoginNode, models: Models): Runner {
  if (targetOf(node?.command) && typeof node.read === 'function') return new Runner(node, models);
  throw new ConfigError('node', 'give what startApp returns');
}
