/** The options of a node in a user's program, their checks and their defaults. */
import { validateNodeId } from '../../../lib/internal.js';
import { ConfigError } from '../../../lib/index.js';
import type { NodeId } from '../../../lib/index.js';
import { defaultMaxFrameBytes } from '../../network/websocket/internal.js';
import type { CommonOptions } from '../replica/options.js';
import { isLoopback } from '../rpc/address.js';
import { validateAllowedHost, validateAllowedOrigin } from './access.js';
import type { HostEvent } from './events.js';
import { describeEvent, warningEvents } from './events.js';
import type { OnRequest } from './http.js';
import { parseAddress, validateAddress, validateNodeAddress } from './listen.js';
import type { Meter } from './monitoring/open-telemetry.js';
import type { HostOptions } from './options.js';
import type { SecurityOptions } from './security/security.js';
import { stripControlChars } from '../../codec/internal.js';

type Defaults = Required<Pick<HostOptions, 'listen' | 'initialVoters' | 'onEvent'>>;

export interface ProgramOptions extends CommonOptions, SecurityOptions {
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
   * `changeVoters`. A node with a log ignores this option. A new cluster begins when all `nodes`
   * run, also those that are not among these voters. Default: all `nodes`.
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
   * token. The role `read` may send only GET and HEAD. The role `routes` counts as `write` here,
   * and `metrics` is refused. `authorize` and the audit log don't see these requests: check `who`,
   * the third parameter. An Express app finds it in `response.locals.who`. Default: the dashboard
   * is also at `/`.
   */
  readonly onRequest?: OnRequest;
  /**
   * Allows an address that other machines can reach without `certs`: they can read and change all
   * data. Default false.
   */
  readonly insecure?: boolean;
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

/** Throws a ConfigError. Without `onEvent`, `warn` gets the events that need attention. */
export function hostOptionsOf(options: ProgramOptions, warn: (text: string) => void): Defaults {
  const listen = validate(options);
  const { id, folder, nodes, initialVoters = Object.keys(nodes) } = options;
  const warnOf = (event: HostEvent): void => {
    if (!warningEvents.includes(event.type)) return;
    warn(stripControlChars(`${id} ${describeEvent(event, folder) ?? ''}`));
  };
  return { listen, initialVoters, onEvent: options.onEvent ?? warnOf };
}

/** A batch and its header must fit into a frame, because a longer one could not be replicated. */
const maxBatchBytes = defaultMaxFrameBytes - 4096;

/** Returns the address on which this node listens. Throws a ConfigError. */
function validate(options: ProgramOptions): string {
  const { id, nodes, folder, certs, insecure = false, origins = [], hosts = [] } = options;
  const { limits = {} } = options;
  if (Object(nodes) !== nodes) {
    throw new ConfigError('nodes', "give the address of each node: { a: '127.0.0.1:7001' }");
  }
  for (const [each, address] of Object.entries(nodes)) {
    refuse('nodes', validateNodeId(each) ?? validateNodeAddress(address));
  }
  if (new Set(Object.values(nodes)).size !== Object.keys(nodes).length) {
    throw new ConfigError('nodes', 'two nodes have the same address');
  }
  if (options.initialVoters?.length === 0 && Object.keys(nodes).every((each) => each === id)) {
    throw new ConfigError('nodes', 'give the address of a member of the cluster, too');
  }
  const own = Object.hasOwn(nodes, id) ? nodes[id] : undefined;
  if (own === undefined)
    throw new ConfigError('id', `${JSON.stringify(id)} is not among the nodes`);
  const { listen = own } = options;
  refuse('listen', validateAddress(listen));
  if (!insecure && certs === undefined && !isLoopback(parseAddress(listen))) {
    const text =
      `other machines can reach ${listen}, and could read and change all data. Set certs to the ` +
      'folder that rxraft certs makes, listen on 127.0.0.1, or set insecure: true';
    throw new ConfigError(options.listen === undefined ? 'nodes' : 'listen', text);
  }
  if (typeof folder !== 'string' || folder === '') {
    throw new ConfigError('folder', 'give a folder that only this node uses, such as ./data/a');
  }
  for (const origin of origins) refuse('origins', validateAllowedOrigin(origin));
  for (const host of hosts) refuse('hosts', validateAllowedHost(host));
  for (const name of ['maxCommandBytes', 'maxBatchBytes'] as const) {
    if ((limits[name] ?? 0) <= maxBatchBytes) continue;
    const text = `${limits[name]} is too large for a frame: the limit is ${maxBatchBytes}`;
    throw new ConfigError(`limits.${name}`, text);
  }
  return listen;
}

function refuse(field: string, error: string | null): void {
  if (error !== null) throw new ConfigError(field, error);
}
