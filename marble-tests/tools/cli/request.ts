/** Sends one request as the command line does. */
import type { ClientOptions } from '../../../adapters/tools/cli/shell/client-commands.js';
import { withCluster } from '../../../adapters/tools/cli/shell/client-commands.js';
import { askStore } from '../../../adapters/data/key-value/ask.js';
import type { Answer, Request } from '../../../adapters/data/key-value/protocol.js';

export function request(asked: Request, options: ClientOptions): Promise<Answer> {
  return withCluster(options, (cluster) => askStore(cluster, asked));
}
