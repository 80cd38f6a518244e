/** Runs an app on Node, with a disk and a port. */
import type { Server } from 'node:http';
import type { Subscription } from 'rxjs';
import { ConfigError } from '../../lib/config.js';
import {
  hostStore,
  refuseForeignOptions,
  refuseKeys,
  storeSettingsOf,
} from '../key-value/index.js';
import type { StoreNodeOptions } from '../key-value/index.js';
import type { HostOptions, Identity } from '../server/index.js';
import { hostOptionsOf } from '../server/index.js';
import type { Audit } from './admin/admin.js';
import { Admin } from './admin/admin.js';
import { answerApp } from './admin/dashboard/answers.js';
import { answerPage } from './admin/dashboard/listing.js';
import { adminRoute } from './admin/route.js';
import { rawRules } from './admin/secret-rights.js';
import type { AttachOptions } from './live/attach.js';
import { attach } from './live/attach.js';
import { onlyCommands } from './data/app-state.js';
import { defaultAddress } from './admin/default-address.js';
import type { App } from './model/define.js';
import type { LocalApp, UserOf } from './local.js';
import { assembleApp } from './local.js';
import { rehearsalVariable } from './admin/rehearsal-flag.js';
import type { RuntimeOptions } from './run/runtime.js';
import { runtimeOf } from './run/runtime.js';
import { watchdogOf } from './run/watchdog.js';

export { ConfigError } from '../../lib/config.js';
export { ListenError, StoreError } from '../server/index.js';
export type { ArchiveOptions } from '../key-value/index.js';
export type { ReplicaStatus } from '../replica/index.js';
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
  /** For other nodes, the command line, the metrics and the dashboard. Pages must not reach it. */
  readonly address: string;
  /** Serves pages until it is unsubscribed, or the node stops. Throws a ConfigError. */
  readonly attach: (server: Server, options: AttachOptions<UserOf<A>>) => Subscription;
}

/**
 * Starts a node of an app. Throws a ConfigError; `started` rejects with any later error.
 *
 *     const node = startApp(seats);
 *     node.attach(httpServer, { authenticate: (request) => userOf(request.headers.cookie) });
 *     await node.as({ name: 'ann' }).command.hold('A1');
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
    routes: () => [adminRoute(adminOf)],
    procedures: () => runtime.statistics.figures(),
    onPageRequest: (request, _, who) =>
      Promise.resolve(answerPage(runtime.state, request, who, audit)),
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
