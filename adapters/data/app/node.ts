/** Runs an app on Node, with a disk and a port. */
import type { Server } from 'node:http';
import type { Subscription } from 'rxjs';
import { ConfigError } from '../../../lib/index.js';
import { hostStore, storeSettingsOf } from '../key-value/server/internal.js';
import { refuseForeignOptions, refuseKeys } from '../key-value/internal.js';
import type { StoreNodeOptions } from '../key-value/internal.js';
import type { HostOptions } from '../../node/server/internal.js';
import type { Identity } from '../../node/rpc/internal.js';
import { hostOptionsOf } from '../../node/server/internal.js';
import type { Audit } from './admin/admin.js';
import { Admin } from './admin/admin.js';
import { answerApp } from './admin/dashboard/answers.js';
import { adminRoute } from './admin/route.js';
import { rawRules } from './admin/secret-rights.js';
import type { AttachOptions } from './live/attach.js';
import { attach } from './live/attach.js';
import { onlyCommands } from './data/app-state.js';
import { withHold } from './data/work.js';
import { defaultAddress } from './admin/default-address.js';
import type { App } from './model/define.js';
import type { LocalApp, UserOf } from './local.js';
import { assembleApp } from './local.js';
import { rehearsalVariable } from './admin/rehearsal-flag.js';
import type { RuntimeOptions } from './run/runtime.js';
import { runtimeOf } from './run/runtime.js';
import { watchdogOf } from './run/watchdog.js';

export { ConfigError } from '../../../lib/index.js';
export { ListenError } from '../../node/server/internal.js';
export { StoreError } from '../../storage/index.js';
export type { ArchiveOptions } from '../archive/options.js';
export type { ReplicaStatus } from '../../node/replica/internal.js';
export type { AttachOptions } from './live/attach.js';
export type { CallOptions } from './live/call-options.js';
export type { Api } from './client/api.js';
export type { Change } from './live/changes.js';
export type { AppReadOptions } from './live/logins.js';
export type { LocalApp } from './local.js';
export type { UserLimits } from './model/users.js';

/**
 * Without `id` and `nodes`, the app has one node `a`, on a port of 127.0.0.1 that depends on its
 * folder. The default `folder` is `./data/ID`, and the default `cluster` is `app`.
 */
export interface AppOptions extends Partial<Omit<StoreNodeOptions, 'origins'>>, RuntimeOptions {}

export interface AppNode<A extends App> extends LocalApp<A> {
  /**
   * The node's own port, for other nodes, the command line, backups, the metrics and the dashboard.
   * Keep it private, because it serves all data.
   */
  readonly address: string;
  /**
   * Lets web pages connect by WebSocket to a path of your HTTP server, by default `/live`. It ends
   * when you unsubscribe, or the node stops. Closing the server ends the connections of its pages,
   * but does not stop the node. Throws a ConfigError.
   */
  readonly attach: (server: Server, options: AttachOptions<UserOf<A>>) => Subscription;
}

const onlyTables = 'this node runs an app: reload the page, and read its data in the tab Tables';

/**
 * Starts a node of an app. Throws a ConfigError; `started` rejects with any later error.
 *
 * If your routes call the app, set `timeoutMs`. Without it, a command waits behind other commands,
 * and `preload` for a majority, without a time limit. Await `stop()` before the process ends.
 *
 * With `timeoutMs`, a command must begin within that time of its call. Otherwise it rejects with
 * `rxraft/unavailable` and the outcome `notApplied`, and is never applied later. If the leader is
 * lost while it has a command, that command's time begins anew, up to three times. If the time then
 * runs out, the outcome is `unknown`.
 *
 * So a burst of commands must fit into the timeout: with `timeoutMs: 5000`, about 330 commands of
 * 15 ms each can run. Behind a proxy, set `timeoutMs` well below the proxy's timeout.
 *
 * @example
 * ```ts
 * import { createServer } from 'node:http';
 * import { defineApp, table } from 'rxraft/app';
 * import { startApp } from 'rxraft/app/node';
 * import { z } from 'zod';
 *
 * declare function userOf(cookie: string | undefined): string | null;
 *
 * const { app, command } = defineApp({ user: z.string(), tables: { notes: table(z.string()) } });
 * const notes = app({
 *   save: command(z.string(), ({ db, user }, text) => db.notes.set(user, text)),
 * });
 *
 * const node = startApp(notes, { timeoutMs: 10_000 }); // one node, with its data in ./data/a
 * const server = createServer().listen(3000, '127.0.0.1');
 * node.attach(server, { authenticate: (request) => userOf(request.headers.cookie) });
 * await node.as('ann').command.save('hello');
 * ```
 */
export function startApp<A extends App>(app: A, options: AppOptions = {}): AppNode<A> {
  if (process.env[rehearsalVariable] !== undefined) {
    const advice = 'give rxraft rehearse a module that only defines and exports the app';
    throw new ConfigError('startApp', `a rehearsal must not start a node: ${advice}`);
  }
  refuseForeignOptions(options);
  // On the node's own port, it would give those pages the whole store.
  if ('origins' in options) throw new ConfigError('origins', 'give it to attach');
  if (options.nodes !== undefined && options.id === undefined) {
    throw new ConfigError('id', 'say which of the nodes this one is');
  }
  const { id = 'a', cluster = 'app', folder = `./data/${id}` } = options;
  const { nodes = { [id]: options.listen ?? defaultAddress(folder) } } = options;
  const { maxStateBytes, warn, openFile } = storeSettingsOf({ ...options, folder });
  const runtime = runtimeOf(app, options, {
    maxStateBytes,
    openFile,
    warn,
    now: () => Date.now(),
    watchdog: watchdogOf(),
  });
  const named = { ...options, id, cluster, folder, nodes };
  let audit: Audit;
  const adminOf = (who: Identity): Admin => new Admin(sessions, audit, who);
  const hostOptions: HostOptions = {
    ...named,
    ...hostOptionsOf(named, warn),
    ...rawRules(runtime.state.secrets),
    // A call names its user, so only nodes may send one.
    authorize: (who, request) =>
      request.type === 'dispatch' && options.certs !== undefined
        ? onlyCommands
        : refuseKeys(who, request),
    onAppRequest: (request, who) => answerApp(runtime, adminOf(who), request),
    // The lost nodes may have done or cancelled the work that is pending here.
    onRecovered: (pieces) => withHold(pieces, true),
    routes: () => [adminRoute(adminOf)],
    procedures: () => runtime.statistics.figures(),
    onPageRequest: ({ type }) =>
      Promise.resolve({ outcome: 'refused', text: type === 'put' ? onlyCommands : onlyTables }),
  };
  const { local, sessions } = assembleApp<A>(runtime, (machine) => {
    const host = hostStore(hostOptions, runtime.state.store, machine);
    audit = (who, what, outcome) => host.security.recordLine(who, what, outcome);
    return host;
  });
  return {
    ...local,
    address: nodes[id] as string,
    attach: (server, how) => attach(sessions, server, how),
  };
}
