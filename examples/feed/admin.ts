/** Administration, on a Unix socket that only the node's own user can open. */
import { once } from 'node:events';
import { createServer, request, type IncomingMessage, type Server } from 'node:http';
import { firstValueFrom } from 'rxjs';
import { selectStatus } from 'rxraft';
import { valueCodec } from 'rxraft/codec';
import type { FeedNode } from './node.js';
import { socketOf } from './place.js';

function operationsOf({ node, tls }: FeedNode) {
  return {
    async status() {
      const { peers, lastIndex } = await firstValueFrom(node.action$.pipe(selectStatus()));
      const validUntil = tls.validUntil?.toISOString().slice(0, 10);
      const status = await firstValueFrom(node.status$);
      return { ...status, peers, lastIndex, pid: process.pid, validUntil };
    },
    backup: () => node.backup(),
    voters: (...voters: string[]) => node.changeVoters(voters),
    clear: () => node.dispatch({ type: 'clear' }),
  };
}

export type Operations = ReturnType<typeof operationsOf>;
const answers = valueCodec();

/** `POST /voters/a/b/d` calls `voters('a', 'b', 'd')`. */
export function adminServer(node: FeedNode): Server {
  const operations: Record<string, (...ids: string[]) => Promise<unknown>> = operationsOf(node);
  return createServer(({ url = '' }, response) => {
    const [, name = '', ...ids] = url.split('/');
    Promise.resolve()
      .then(async () => response.end(answers.encode(await operations[name]?.(...ids))))
      .catch((error: unknown) => response.writeHead(500).end(String(error)));
  });
}

export async function ask<Name extends keyof Operations>(
  id: string,
  name: Name,
  ...ids: Parameters<Operations[Name]>
): Promise<Awaited<ReturnType<Operations[Name]>>> {
  const path = ['', name, ...ids].join('/');
  const signal = AbortSignal.timeout(60_000);
  const call = request({ socketPath: socketOf(id), method: 'POST', path, signal, agent: false });
  const [response] = (await once(call.end(), 'response')) as [IncomingMessage];
  const body = Buffer.concat((await response.toArray()) as Buffer[]);
  if (response.statusCode !== 200) throw new Error(`${id} answers ${body.toString()}`);
  return answers.decode(body) as Awaited<ReturnType<Operations[Name]>>;
}
