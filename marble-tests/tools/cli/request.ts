/** Sends one request as the command line does. */
import type { ClientOptions } from '../../adapters/cli/client-commands.js';
import { withCluster } from '../../adapters/cli/client-commands.js';
import { askStore } from '../../adapters/key-value/ask.js';
import type { Answer, Request } from '../../adapters/key-value/protocol.js';

export function request(asked: Request, options: ClientOptions): Promise<Answer> {
  return withCluster(options, (cluster) => askStore(cluster, asked));
}
