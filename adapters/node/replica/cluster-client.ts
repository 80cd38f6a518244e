/** The client for the node protocol. `client`, `keyValueClient` and the command line add codecs. */
import { firstValueFrom, timer } from 'rxjs';
import type { Codec } from '../../codec/index.js';
import { makesNewBytes } from '../../codec/internal.js';
import { errorMessage, NotApplied } from '../../errors.js';
import type { ClientSettings } from '../rpc/client.js';
import { RpcClient } from '../rpc/client.js';
import type { LeaderQuery } from '../rpc/leader-search.js';
import type { Failure } from '../rpc/protocol.js';
import { overloadIn } from '../rpc/protocol.js';
import { RequestQueue } from '../rpc/request-queue.js';
import { unreachable } from '../rpc/retry.js';
import { RequestIds } from './requests/command-log.js';
import type { Purpose } from './requests/purpose.js';
import { releaseTimeoutMs } from './requests/purpose.js';
import type { NodeAnswer, NodeRequest } from './protocol.js';
import { nodeProtocol } from './protocol.js';

const leaderQuery: LeaderQuery<NodeRequest, NodeAnswer> = {
  request: { type: 'status' },
  leaderInfo: (answer) => (answer.type === 'status' ? answer.status : null),
};

const protocol = nodeProtocol();

export interface AskOptions {
  readonly purpose?: Purpose | undefined;
  /** The part of its timeout that the request has used already. Default 0. */
  readonly waitedMs?: number;
}

export class ClusterClient {
  private readonly queue: RequestQueue;
  private readonly main: NumberingClient;
  /** Has its own connection, because the main one may have many megabytes to send first. */
  private readonly express: NumberingClient;
  private readonly releases = new Set<NodeRequest>();
  private closed: Promise<void> | null = null;

  constructor(urls: readonly string[], settings: ClientSettings) {
    const { maxPending = 1024, maxBufferedBytes: maxPendingBytes = 16 << 20 } = settings;
    this.main = new NumberingClient(urls, protocol, leaderQuery, settings);
    this.express = new NumberingClient(urls, protocol, leaderQuery, settings);
    const { timeoutMs, scheduler } = this.main;
    this.queue = new RequestQueue({ maxPending, maxPendingBytes, timeoutMs, scheduler });
  }

  get currentHistory(): string | null {
    return this.main.currentHistory;
  }

  /** Never rejects. */
  ask(
    request: NodeRequest,
    { purpose, waitedMs = 0 }: AskOptions = {},
  ): Promise<NodeAnswer | Failure> {
    const { main, express, releases } = this;
    const answer = new Promise<NodeAnswer | Failure>((resolve) => {
      const fault = protocol.validate(request);
      if (fault !== null) return resolve({ type: 'refused', reason: 'tooLarge', text: fault });
      if (this.closed !== null) return resolve(unreachable('the client is closed'));
      const since = main.scheduler.now() - waitedMs;
      this.queue.add({
        kind: purpose === 'renewal' ? purpose : request.type === 'dispatch' ? 'write' : 'read',
        bytes: bytesOf(request),
        since,
        refuse: resolve,
        start: (onEnd) => {
          const client = purpose === 'renewal' && !main.isIdle ? express.follow(main) : main;
          client.send(request, since, (outcome) => {
            const overload = this.closed === null ? overloadIn(outcome) : null;
            onEnd(overload);
            if (overload === null) resolve(outcome);
          });
        },
      });
    });
    if (purpose !== 'release') return answer;
    releases.add(request);
    return answer.finally(() => releases.delete(request));
  }

  /** Ends all pending requests, and sends the releases among them again. Never rejects. */
  close(): Promise<void> {
    return (this.closed ??= this.end());
  }

  private async end(): Promise<void> {
    const express = this.express.follow(this.main);
    const { scheduler } = express;
    this.queue.refuseAll(unreachable('the client was closed'));
    this.main.close();
    if (this.releases.size > 0) {
      const limit = scheduler.schedule(() => express.close(), releaseTimeoutMs);
      await Promise.all(Array.from(this.releases, (request) => this.release(request)));
      limit.unsubscribe();
    }
    express.close();
  }

  private async release(request: NodeRequest): Promise<void> {
    const { scheduler } = this.express;
    const send = (): Promise<NodeAnswer | Failure> =>
      new Promise((resolve) => this.express.send(request, scheduler.now(), resolve));
    while (overloadIn(await send()) !== null) await firstValueFrom(timer(50, scheduler));
  }
}

class NumberingClient extends RpcClient<NodeRequest, NodeAnswer> {
  private requestIds: RequestIds | undefined;

  /** A command without a request id gets one, so that it can be repeated and is applied once. */
  override send(
    request: NodeRequest,
    since: number,
    resolve: (answer: NodeAnswer | Failure) => void,
  ): void {
    if (request.type !== 'dispatch' || request.requestId !== null) {
      return super.send(request, since, resolve);
    }
    const ids = (this.requestIds ??= new RequestIds());
    const number = ids.begin();
    const { type, command } = request;
    super.send({ type, requestId: ids.idOf(number), command }, since, (answer) => {
      ids.end(number);
      resolve(answer);
    });
  }
}

function bytesOf(request: NodeRequest): number {
  if (request.type === 'dispatch') return request.command.length;
  return request.type === 'query' ? request.query.length : 0;
}

/** Throws NotApplied. */
export function encoded<T>(codec: Codec<T>, value: T, name: string): Uint8Array {
  try {
    const bytes = codec.encode(value);
    if (makesNewBytes(codec) || !ArrayBuffer.isView(bytes)) return bytes;
    // The request may wait, and a codec may return bytes that the caller changes meanwhile.
    return new Uint8Array(bytes);
  } catch (cause) {
    throw new NotApplied(`the ${name} can't be encoded: ${errorMessage(cause)}`, { cause });
  }
}
