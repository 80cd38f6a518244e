/** Administration, on a Unix socket that only the node's own user can open. */
import { once } from 'node:events';
import { createServer, request, type IncomingMessage, type Server } from 'node:http';
import { firstValueFrom } from 'rxjs';
import { toJointConsensus } from 'rxraft';
import { stateCodec, valueCodec } from 'rxraft/codec';
import { RequestError } from 'rxraft/state-machine';
import { reducerOf } from './model.js';
import type { FeedNode } from './node.js';
import { codecs, socketOf } from './place.js';

function operationsOf({ cluster, id, release, machine, status$, tls }: FeedNode) {
  const config = async () => (await firstValueFrom(status$)).config;
  return {
    async status() {
      const status = await firstValueFrom(status$);
      const validUntil = tls.validUntil?.toISOString().slice(0, 10);
      const { pid } = process;
      return { ...status, cluster, id, pid, release, validUntil };
    },

    async backup() {
      await machine.read(); // The state now has each acknowledged command.
      const { appliedPosition, state } = machine;
      return { position: appliedPosition, bytes: stateCodec(codecs.snapshots).encode(state) };
    },

    async add(learner: string) {
      const before = await config();
      return machine.changeConfig({ ...before, nonVoters: [...before.nonVoters, learner] });
    },

    async replace(voter: string, learner: string) {
      const before = await config();
      if (!before.voters.includes(voter)) throw new Error(`${voter} is not a voter`);
      if (!before.nonVoters.includes(learner)) throw new Error(`${learner} is not a learner`);
      return machine.changeConfig(toJointConsensus(before, [learner], [voter]));
    },

    async clear() {
      // Throws if this release lacks the command. In the log, it would end this node.
      reducerOf(release)(machine.state, { type: 'clear' });
      return machine.dispatch({ type: 'clear' });
    },
  };
}

export type Operations = ReturnType<typeof operationsOf>;
const answers = valueCodec();

/** `POST /replace/c/d` calls `replace('c', 'd')`. */
export function adminServer(node: FeedNode): Server {
  const operations: Record<string, (...ids: string[]) => Promise<unknown>> = operationsOf(node);
  return createServer(({ url = '' }, response) => {
    const [, name = '', ...ids] = url.split('/');
    Promise.resolve()
      .then(async () => response.end(answers.encode(await operations[name]?.(...ids))))
      .catch((error: unknown) => {
        const isNotApplied = error instanceof RequestError && error.outcome === 'notApplied';
        response.writeHead(isNotApplied ? 503 : 500).end(String(error));
      });
  });
}

/** If the node refuses, the `cause` of the error is 503, and it is safe to ask again. */
export async function ask<Name extends keyof Operations>(
  id: string,
  name: Name,
  ...ids: Parameters<Operations[Name]>
): Promise<Awaited<ReturnType<Operations[Name]>>> {
  const path = ['', name, ...ids].join('/');
  const signal = AbortSignal.timeout(20_000);
  const call = request({ socketPath: socketOf(id), method: 'POST', path, signal, agent: false });
  const [response] = (await once(call.end(), 'response')) as [IncomingMessage];
  const body = Buffer.concat((await response.toArray()) as Buffer[]);
  if (response.statusCode !== 200) {
    throw new Error(`${id} answers ${body.toString()}`, { cause: response.statusCode });
  }
  return answers.decode(body) as Awaited<ReturnType<Operations[Name]>>;
}
