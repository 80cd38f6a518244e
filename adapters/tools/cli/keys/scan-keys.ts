/** Reads the keys of a running store at one revision. */
import { Readable } from 'node:stream';
import { map, throwError, timeout } from 'rxjs';
import { WebSocket } from 'ws';
import { errorMessage } from '../../../errors.js';
import { jsonBytes, typedWith } from '../../../data/key-value/server/internal.js';
import type { Answer, Entry } from '../../../data/key-value/internal.js';
import { toNodeRequest, toStoreAnswer } from '../../../data/key-value/internal.js';
import { nodeProtocol } from '../../../node/replica/internal.js';
import type { Dialer } from '../../../node/rpc/internal.js';
import { isFailure, SocketConnection } from '../../../node/rpc/internal.js';
import { distantConnectMs, nodeDialer, nodeTimeouts } from '../../../node/server/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { tlsOf } from '../shell/client-commands.js';
import type { JsonBytes } from '../../../data/key-value/server/internal.js';

export type Entries = readonly Entry<JsonBytes, JsonBytes>[];

const typed = typedWith(jsonBytes);

const oldNodeText =
  "a node of 0.8 can't send one revision: upgrade it, or take a backup and give that as --from";

/** Tries the next node until one has sent a page. After that, only this node has the revision. */
export async function* scanKeys(flags: ClientFlags, prefix: JsonBytes): AsyncGenerator<Entries> {
  const failures: string[] = [];
  for (const address of flags.nodes) {
    let hasBegun = false;
    try {
      for await (const answer of answersOf(address, flags, prefix)) {
        if (isFailure(answer)) throw new Error(`${address}: ${answer.text}`);
        const [result] = answer.type === 'committed' ? answer.results : [];
        if (result === undefined) throw new Error(`${address}: ${oldNodeText}`);
        hasBegun = true;
        yield typed.page(result).entries;
        if (!result.hasMore) return;
      }
    } catch (error) {
      if (hasBegun) throw error;
      failures.push(errorMessage(error));
    }
  }
  throw new Error(`no node could send the keys: ${failures.join('; ')}`);
}

/** Pauses the socket while the answers are not taken, so a slow output needs no memory. */
function answersOf(address: string, flags: ClientFlags, prefix: JsonBytes): AsyncIterable<Answer> {
  const plain = nodeDialer({ tls: tlsOf(flags) });
  let socket: WebSocket | undefined;
  const dialer: Dialer = {
    ...plain,
    open: (...given) => {
      const opened = plain.open(...given);
      if (opened instanceof WebSocket) socket = opened;
      return opened;
    },
  };
  const connection = new SocketConnection(address, nodeProtocol(), dialer, {
    ...nodeTimeouts,
    connectTimeoutMs: distantConnectMs,
    isPatient: () => socket?.isPaused === true,
  });
  const answers = new Readable({
    objectMode: true,
    read: () => socket?.resume(),
    destroy: (error, done) => {
      connection.close();
      done(error);
    },
  });
  const late = (): Error => new Error(`${address}: no answer within ${flags.timeout} seconds`);
  const key = jsonBytes.encode(prefix);
  const request = toNodeRequest({ type: 'watch', key, isPrefix: true, from: 0, isScan: true });
  connection
    .answers(request)
    .pipe(
      timeout({ first: flags.timeout * 1000, with: () => throwError(late) }),
      map((answer) => toStoreAnswer(answer)),
    )
    .subscribe({
      next: (answer) => {
        if (!answers.push(answer)) socket?.pause();
      },
      error: (error: unknown) => answers.destroy(error as Error),
    });
  return answers;
}
