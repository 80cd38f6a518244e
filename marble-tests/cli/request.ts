/** Sends one request as the command line does. */
import type { ClientOptions } from '../../adapters/cli/client-commands.js';
import { withCluster } from '../../adapters/cli/client-commands.js';
import { askStore } from '../../adapters/key-value/ask.js';
import { isFailure } from '../../adapters/rpc/protocol.js';
import type { Answer, Request } from '../store-protocol.js';
import { fromNodeAnswer, isAdmin } from '../store-protocol.js';

export function request(asked: Request, options: ClientOptions): Promise<Answer> {
  return withCluster(options, async (cluster) => {
    if (!isAdmin(asked)) return askStore(cluster, asked);
    const answer = await cluster.ask(asked);
    return isFailure(answer) ? answer : fromNodeAnswer(answer);
  });
}
