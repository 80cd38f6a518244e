/** Checks the options of a node in a user's program, and adds their defaults. */
import { validateNodeId } from '../../lib/cluster-config.js';
import { ConfigError } from '../../lib/config.js';
import { defaultMaxFrameBytes } from '../network/websocket/options.js';
import { isLoopback } from '../rpc/address.js';
import { validateAllowedHost, validateAllowedOrigin } from './access.js';
import type { HostEvent } from './events.js';
import { describeEvent, warningEvents } from './events.js';
import { parseAddress, validateAddress, validateNodeAddress } from './listen.js';
import type { HostOptions } from './options.js';
import { stripControlChars } from './text.js';

type Defaults = Required<Pick<HostOptions, 'listen' | 'initialVoters' | 'onEvent'>>;

interface ProgramOptions
  extends
    Partial<Defaults>,
    Pick<HostOptions, 'id' | 'nodes' | 'folder' | 'certs' | 'origins' | 'hosts' | 'limits'> {
  readonly insecure?: boolean;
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
