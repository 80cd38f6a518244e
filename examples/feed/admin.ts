/** Administration, on a Unix socket that only the node's own user can open. */
import { once } from 'node:events';
import { createServer, request, type IncomingMessage, type Server } from 'node:http';
import { defer, firstValueFrom, retry, throwError, timer } from 'rxjs';
import { toJointConsensus } from 'rxraft';
import { stateCodec, valueCodec } from 'rxraft/codec';
import { Refused } from 'rxraft/state-machine';
import { reducerOf } from './model.js';
import { isReady, type FeedNode } from './node.js';
import { codecs, socketOf } from './place.js';

function operationsOf({ cluster, id, release, machine, status$, tls }: FeedNode) {
  const config = async () => (await firstValueFrom(status$)).config;
  return {
    async status() {
      const status = await firstValueFrom(status$);
      const validUntil = tls.validUntil?.toISOString().slice(0, 10);
      const { pid } = process;
      return { ...status, cluster, id, pid, release, validUntil, isReady: isReady(status) };
    },

    async backup() {
      await machine.read(); // The state now has each acknowledged command.
      const { appliedPosition, state } = machine;
      return { position: appliedPosition, data: stateCodec(codecs.snapshots).encode(state) };
    },

    async add(learner: string) {
      const before = await config();
      return machine.changeConfig({ ...before, nonVoters: [...before.nonVoters, learner] });
    },

    /** Waits for up to a minute while the learner catches up. */
    async replace(voter: string, learner: string) {
      const before = await config();
      if (!before.voters.includes(voter)) throw new Error(`${voter} is not a voter`);
      if (!before.nonVoters.includes(learner)) throw new Error(`${learner} is not a learner`);
      const next = toJointConsensus(before, [learner], [voter]);
      const delay = (error: unknown) =>
        error instanceof Refused ? timer(500) : throwError(() => error);
      const change$ = defer(() => machine.changeConfig(next));
      return firstValueFrom(change$.pipe(retry({ count: 120, delay })));
    },

    async clear() {
      // Throws if this release lacks the command. In the log, it would end this node.
      reducerOf(release)(machine.state, { type: 'clear' });
      return machine.dispatch({ type: 'clear' });
    },
  };
}

type Operations = ReturnType<typeof operationsOf>;
const answers = valueCodec();

/** `POST /replace/c/d` calls `replace('c', 'd')`. */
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
  const signal = AbortSignal.timeout(name === 'status' ? 10_000 : 90_000);
  const call = request({ socketPath: socketOf(id), method: 'POST', path, signal, agent: false });
  const [response] = (await once(call.end(), 'response')) as [IncomingMessage];
  const body = Buffer.concat((await response.toArray()) as Buffer[]);
  if (response.statusCode !== 200) throw new Error(`${id} answers ${body.toString()}`);
  return answers.decode(body) as Awaited<ReturnType<Operations[Name]>>;
}
