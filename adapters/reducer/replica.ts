/** A replicated reducer on Node, with a disk and a port. */
import { ConfigError } from '../../lib/config.js';
import type { NodeId } from '../../lib/position.js';
import { reducerApplication, replicaOn } from './custom-replica.js';
import type { ReducerOptions, Replica } from '../replica/options.js';
import type { NodeRequest } from '../replica/protocol.js';
import { firstRulesOf } from '../replica/state/first-rules.js';
import type { Identity } from '../rpc/identity.js';
import type { Returning } from '../state-machine/options.js';
import type { HostEvent } from '../server/events.js';
import { HostedNode } from '../server/host.js';
import type { OnRequest } from '../server/http.js';
import { hostOptionsOf } from '../server/program-options.js';
import { sharedStateSize } from './memory/heap.js';
import type { Meter } from '../server/monitoring/open-telemetry.js';
import type { Authorize } from '../server/security/rights.js';
import { kindOf } from '../replica/protocol.js';
import type { SecurityOptions } from '../server/security/security.js';

export { ConfigError } from '../../lib/config.js';
export {
  ChangeRefused,
  CommandFailed,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  ReplayDiffers,
  RequestError,
  StateDiffers,
  StateFull,
  ReducerVersionError,
} from '../errors.js';
export type { ChangeRefusalReason, Outcome } from '../errors.js';
export type { ReplicaStatus } from '../replica/status.js';
export type { DispatchOptions, ReadOptions, Replica } from '../replica/options.js';
export { fromRedux } from './from-redux.js';
export type { PreviousReducer, VersionedReducer } from './state/versions.js';
export type { CommandPosition, Reducer } from '../state-machine/options.js';
export { StoreError } from '../storage/store.js';
export type { StoreFault } from '../storage/store.js';
export type { HostEvent } from '../server/events.js';
export { ListenError } from '../server/listen.js';
export type { Meter } from '../server/monitoring/open-telemetry.js';
export type { AccessRole, Identity } from '../rpc/identity.js';

/** What a client may ask of a replica. */
export type ClientRequest<Command> =
  | { readonly type: 'dispatch'; readonly command: Command }
  /** Reads the state, or follows it. */
  | { readonly type: 'read' }
  /** Changes the members or the leader, or takes a snapshot or a backup. */
  | { readonly type: 'administer' };

export interface ReplicaOptions<State, Command, Result>
  extends ReducerOptions<State, Command, Result>, SecurityOptions {
  /**
   * Where the nodes reach each other, also this one, as `host:port`. To move a node, start it with
   * its new address: it tells the others.
   */
  readonly nodes: Readonly<Record<NodeId, string>>;
  /**
   * Where this node listens, as `host:port`. In a container: `0.0.0.0:7001`, with `insecure`.
   * Default: its address in `nodes`.
   */
  readonly listen?: string;
  /**
   * The voters of a new cluster. They must be the same on all nodes, which reject each other
   * otherwise. `[]`: the node will be added to an existing cluster with `rxraft add` or
   * `changeVoters`. A node with a log ignores this option. Default: all `nodes`.
   */
  readonly initialVoters?: readonly NodeId[];
  /**
   * Returns the address of a node that is neither in `nodes` nor in the log. Undefined: unknown.
   */
  readonly addressOf?: (id: NodeId) => string | undefined;
  /** Contains the log and the snapshots of this node only. Created if it does not exist. */
  readonly folder: string;
  /** The same on all nodes of a cluster, and on no other cluster. Default `replica`. */
  readonly cluster?: string;
  /**
   * The origins of web pages that may connect, such as `https://shop.example`. Pages that a node
   * serves are always allowed.
   */
  readonly origins?: readonly string[];
  /**
   * The names of proxies and services that lead to this node, such as `shop.default.svc`. Requests
   * for other names are refused, except for IP addresses, localhost, and the names in `nodes`.
   */
  readonly hosts?: readonly string[];
  /**
   * Handles HTTP requests, except for `/livez`, `/readyz`, `/health`, `/ready`, `/status`,
   * `/metrics` and `/dashboard/`. With `certs`, only those of clients that have a certificate or a
   * token. The role `read` may send only GET and HEAD. `authorize` and the audit log don't see
   * these requests: check `who`, the third parameter. An Express app finds it in
   * `response.locals.who`. Default: the dashboard is also at `/`.
   */
  readonly onRequest?: OnRequest;
  /** Names a command in the audit log. Leave out its values. Default: `dispatch`. */
  readonly auditName?: (command: Command) => string;
  /**
   * Allows an address that other machines can reach without `certs`: they can read and change all
   * data. Default false.
   */
  readonly insecure?: boolean;
  /**
   * Returns whether a client may make a request. Needs `certs`. The node that the client has asked
   * calls it, and then the leader. It is not called for what the role of the client rules out, and
   * for the program's own `dispatch` and `read`. Default: the role is enough, but a client whose
   * rights are limited to prefixes of keys may only ask for the status.
   */
  readonly authorize?: (who: Identity, request: ClientRequest<Command>) => boolean;
  /**
   * Returns whether a command makes the state smaller. When the heap of the leader is nearly full,
   * it accepts only such commands, and refuses others with a StateFull. Default: none is accepted.
   */
  readonly shrinksState?: (command: Command) => boolean;
  /** The limit for sending a snapshot to another node. Default 64 MiB per second. */
  readonly maxSnapshotBytesPerSecond?: number;
  /**
   * A meter of OpenTelemetry, such as `metrics.getMeter('rxraft')`. It gets all that `/metrics`
   * has, except for the metrics of the process. Some exporters repeat the last values of a stopped
   * node. Default: none.
   */
  readonly meter?: Meter;
  /**
   * Receives events for operators, such as new leaders and lost connections. Default: `onWarning`
   * gets those that need attention, such as a certificate that expires soon.
   */
  readonly onEvent?: (event: HostEvent) => void;
}

/**
 * Starts a node. A new cluster begins when all its nodes have been started. From then on it works
 * while a majority runs.
 *
 *     const nodes = { a: '127.0.0.1:7001', b: '127.0.0.1:7002', c: '127.0.0.1:7003' };
 *     const add = (sum: number, by: number) => ({ state: sum + by, result: sum + by });
 *     const { state$, dispatch } = replica({
 *       id: 'a', nodes, folder: './data/a', reducer: add, initialState: 0,
 *     });
 *     state$.subscribe((sum) => console.log(sum));
 *     await dispatch(2);
 *
 * The commands `rxraft status`, `add`, `remove` and `snapshot` work with the node. Its address
 * serves the dashboard.
 *
 * Throws a ConfigError for invalid options. `stop()` rejects and the streams end with a ListenError
 * if the address is in use, and with a StoreError if the folder is damaged or belongs to another
 * node. `started`, `dispatch` and `read` reject with the same reason, and `onWarning` gets it.
 */
export function replica<
  State,
  Command,
  Result,
  Returned extends { readonly result: unknown } = { readonly result: Result },
>(
  options: ReplicaOptions<State, Command, Result | Returned['result']> &
    Returning<State, Command, Returned>,
): Replica<State, Command, Result | Returned['result']> {
  const { cluster = 'replica' } = options;
  const shared = hostOptionsOf(options, (text) => application.warn(text));
  if (options.authorize !== undefined && options.certs === undefined) {
    throw new ConfigError('authorize', 'it needs certs: without them, clients have no names');
  }
  const memory = { heap: sharedStateSize(), shrinksState: options.shrinksState };
  const { application, codecs } = reducerApplication<State, Command, Result | Returned['result']>(
    options,
    memory,
  );
  // A state that its own codec saves may have cycles and shared parts, so it can't be measured.
  if (!(firstRulesOf(codecs) && codecs.states)) memory.heap.track(application);
  const hostOptions = {
    ...{ ...options, ...shared, cluster },
    authorize: authorizer(options.authorize, (bytes) => codecs.commands.decode(bytes)),
    describe: {
      request: (request: NodeRequest) => {
        if (request.type !== 'dispatch') return request.type;
        // The program may return a field of the command, which a client can give any type.
        const name: unknown =
          options.auditName?.(codecs.commands.decode(request.command)) ?? request.type;
        return String(name);
      },
    },
  };
  const host = new HostedNode(hostOptions, application);
  return replicaOn(host.node, application, codecs, host.end());
}

function authorizer<Command>(
  authorize: ReplicaOptions<unknown, Command, unknown>['authorize'],
  decode: (bytes: Uint8Array) => Command,
): Authorize {
  const refusal = ({ name }: Identity): string => `the program does not allow this to ${name}`;
  if (authorize === undefined) return (who) => (who.prefixes.length === 0 ? null : refusal(who));
  const simplified = (request: NodeRequest): ClientRequest<Command> => {
    if (request.type === 'dispatch') return { type: 'dispatch', command: decode(request.command) };
    return { type: kindOf(request).role === 'admin' ? 'administer' : 'read' };
  };
  return (who, request) => {
    const isAllowed: unknown = authorize(who, simplified(request));
    // Only true allows: a promise or an Observable of false is truthy.
    if (!(isAllowed instanceof Promise)) return isAllowed === true ? null : refusal(who);
    isAllowed.catch(() => undefined);
    return 'authorize must return a boolean, not a promise';
  };
}
