/** Keeps the users and sessions of Better Auth in the tables of an app. */
import type { IncomingMessage } from 'node:http';
import type { Auth, BetterAuthOptions } from 'better-auth';
import type { DBAdapter } from 'better-auth/adapters';
import { ConfigError } from '../../../lib/config.js';
import type { Calls } from '../client/api.js';
import { targetOf } from '../client/api.js';
import type { App } from '../define.js';
import { adapterOf } from './adapter.js';
import type { SessionSource } from './authenticate.js';
import { authenticate } from './authenticate.js';
import { commandsOf } from './commands.js';
import type { Row } from './models.js';
import { byIndex, modelsOf, tableOf, tablesOf } from './models.js';
import { failurePlugin } from './plugin.js';
import type { LoginNode } from './runner.js';
import { Runner } from './runner.js';

export { ConfigError } from '../../../lib/config.js';
export type { SessionSource } from './authenticate.js';
export type { LoginNode } from './runner.js';

/** With the additional fields, and those of plugins. */
export type LoginUser<Options extends BetterAuthOptions> =
  Auth<Options>['$Infer']['Session']['user'];

export interface Login<Options extends BetterAuthOptions> {
  /** To spread into those of `betterAuth`. Do not replace its `plugins`: one is rxraft's. */
  readonly options: Options;
  /** Returns the app with the tables and internal commands `auth.*`. Its type hides them. */
  readonly addTo: <A extends App>(app: A) => A;
  /** For the option `database` of `betterAuth`. */
  readonly database: (node: LoginNode) => (options: BetterAuthOptions) => DBAdapter;
  /** For `attach`. A connection ends with its session, also if your own function calls this one. */
  readonly authenticate: <User>(
    auth: SessionSource<User>,
  ) => (request: IncomingMessage) => Promise<User | null>;
  /** Takes the `db` of a command or query. Leaves out the fields with `returned: false`. */
  readonly userById: (db: object, id: string) => LoginUser<Options> | undefined;
  /** Like `userById`. It ignores case. */
  readonly userByEmail: (db: object, email: string) => LoginUser<Options> | undefined;
  /** For tests: stores a user without a password. It works in a marble diagram. */
  readonly addUser: (
    node: LoginNode,
    user: { id: string; name: string; email: string } & Partial<LoginUser<Options>>,
  ) => Promise<unknown>;
}

/**
 * Takes the options of Better Auth. It and its functions throw a ConfigError.
 *
 *     const login = defineLogin({ emailAndPassword: { enabled: true } });
 *     const node = startApp(login.addTo(notes));
 *     const auth = betterAuth({ ...login.options, database: login.database(node) });
 *     node.attach(server, { authenticate: login.authenticate(auth) });
 */
export function defineLogin<Options extends BetterAuthOptions>(options: Options): Login<Options> {
  if (typeof options !== 'object' || options === null) {
    throw new ConfigError('defineLogin', 'give the options of Better Auth');
  }
  const models = modelsOf(options);
  const isReturned = ([name]: [string, unknown]): boolean => {
    const field = models['user']?.fields[name];
    return field === undefined ? name === 'id' : field.returned !== false;
  };
  const userOf = (row: Row | undefined): LoginUser<Options> | undefined =>
    row && Object.fromEntries(Object.entries(row).filter(isReturned));
  return {
    options: { ...options, plugins: [failurePlugin(), ...(options.plugins ?? [])] },
    addTo: (app) => ({
      ...app,
      tables: joined(app?.tables, tablesOf(models)),
      procedures: joined(app.procedures, commandsOf(models)),
    }),
    database: (node) => {
      callsOf(node);
      const runner = new Runner(node, models);
      return (given) => adapterOf(runner, models, given);
    },
    authenticate: (auth) => {
      if (typeof auth?.api?.getSession === 'function')
        return (request) => authenticate(auth, request);
      throw new ConfigError('authenticate', 'give login.authenticate what betterAuth returns');
    },
    userById: (db, id) => userOf(tableOf(db, 'user').get(id)),
    userByEmail: (db, email) =>
      userOf(byIndex(tableOf(db, 'user'), ['email'], email.toLowerCase()).first()),
    addUser: (node, user) => {
      const defaults = { emailVerified: false, createdAt: new Date(0), updatedAt: new Date(0) };
      const set = { ...defaults, ...user, email: user.email.toLowerCase() };
      return callsOf(node).command('auth.write', { type: 'create', model: 'user', where: [], set });
    },
  };
}

function joined(own: object | undefined, added: object): object {
  if (own === undefined) throw new ConfigError('addTo', 'give it what app({ … }) returns');
  const taken = Object.keys(added).find((name) => name in own);
  if (taken === undefined) return { ...own, ...added };
  throw new ConfigError(taken, 'the login needs this name: rename yours, and call addTo only once');
}

function callsOf(node: LoginNode): Calls {
  const target = targetOf(node?.command);
  if (target !== undefined && typeof node.read === 'function') return target.calls;
  throw new ConfigError('node', 'give what startApp returns');
}
