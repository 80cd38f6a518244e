/**
 * Sends commands with `rxraft/client`, which finds the leader and repeats commands by itself. The
 * history uses the outcomes that its errors report.
 */
import { WebSocket } from 'ws';
import type { Client } from '../../../../adapters/node/reducer/client.js';
import { client } from '../../../../adapters/node/reducer/client.js';
import { RequestError } from '../../../../adapters/state-machine/state-machine.js';
import type { SliceCommand } from '../../../../adapters/node/recipes/slices.js';
import type { ReplicaAnswer, ReplicaCommand } from './requests.js';
import { callTimeoutMs } from './requests.js';
import type { Result } from './reducer.mjs';

type Identified = ReplicaCommand & { readonly id: string };

export class PackageClient {
  private client: Client<SliceCommand, Result> | null = null;
  private urls: readonly string[] = [];

  /** `urls`: the current addresses of the nodes. */
  async send(urls: readonly string[], command: Identified): Promise<ReplicaAnswer> {
    const { dispatch } = this.clientOf(urls);
    try {
      const result = await dispatch({ slice: 'keys', command }, { requestId: command.id });
      return { ...result, outcome: 'done', run: '' };
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      const { name, outcome, message: text } = error;
      return { name, outcome, text };
    }
  }

  close(): void {
    this.client?.close();
    this.client = null;
  }

  /** Keeps the client until the addresses change. */
  private clientOf(urls: readonly string[]): Client<SliceCommand, Result> {
    if (this.client !== null && urls.join() === this.urls.join()) return this.client;
    this.close();
    this.urls = urls;
    this.client = client(urls, {
      cluster: 'replica',
      timeoutMs: callTimeoutMs,
      connectTimeoutMs: 500,
      webSocket: WebSocket,
    });
    return this.client;
  }
}
