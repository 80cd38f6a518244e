/** Sends the requests of an operator to any node of an app, one at a time. */
import type * as Http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import * as v from 'valibot';
import type { AdminRequest, AdminResults, ExportedRows } from '../../../data/app/admin/internal.js';
import { AppError } from '../../../data/app/index.js';
import { codes, isUnavailable, randomId } from '../../../data/app/internal.js';
import { errorMessage, NotApplied, OutcomeUnknown } from '../../../errors.js';
import type { DialTls } from '../../../network/websocket/internal.js';
import { distantConnectMs, nodeTimeouts } from '../../../node/server/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { tlsOf } from '../shell/client-commands.js';
import { readAll } from '../shell/input.js';
import { readLines } from '../shell/lines.js';
import type { Selection } from '../export/selection.js';

const replySchema = v.object({
  result: v.optional(v.unknown()),
  error: v.optional(
    v.object({
      message: v.string(),
      code: v.optional(v.union([v.string(), v.number()])),
      outcome: v.optional(v.picklist(['notApplied', 'failed', 'unknown'])),
      /** Instead of `code`, if the port itself refuses the request. */
      reason: v.optional(v.string()),
    }),
  ),
});

const reads: readonly AdminRequest['type'][] = ['tables', 'secretTables', 'schema', 'get', 'list'];

const maxReplyBytes = 64 << 20;
const retryMs = 100;

/** The request has not reached an app. */
class Unserved extends Error {}

export class AdminClient {
  /** The first one has answered last. */
  readonly nodes: string[];
  private readonly tls: DialTls | undefined;
  private readonly timeoutMs: number;
  private readonly lane = { requestId: randomId(), sequence: 0 };
  /** After more of them than a hung minority explains, all nodes may be far away. */
  private connectTimeouts = 0;
  /** The first request fails at once if the cluster is down. Later ones wait for it to return. */
  private hasReached = false;

  /** Throws a ConfigError. */
  constructor(flags: ClientFlags) {
    this.nodes = [...flags.nodes];
    this.tls = tlsOf(flags);
    this.timeoutMs = flags.timeout * 1000;
  }

  get url(): string {
    return `${this.tls ? 'https' : 'http'}://${this.nodes[0] ?? ''}`;
  }

  /** A write applies once. Rejects with an AppError, a NotApplied or an OutcomeUnknown. */
  ask<R extends AdminRequest>(request: R): Promise<AdminResults[R['type']]> {
    const isWrite = !reads.includes(request.type);
    this.lane.sequence += 1;
    return this.onAnyNode(isWrite, async (leftMs) => {
      // Leave time for another node, but do not carry a slow query to it.
      const mayMove = this.nodes.length > 1 && request.type !== 'run';
      const limitMs = mayMove ? Math.min(leftMs, this.timeoutMs / 2) : leftMs;
      const reply = await this.post(isWrite ? { ...request, lane: this.lane } : request, limitMs);
      return resultOf(await textOf(reply)) as AdminResults[R['type']];
    });
  }

  /** Only one node has the revision, so it can move to another one only before the first page. */
  async *export(selection: Selection): AsyncGenerator<ExportedRows> {
    const request: AdminRequest =
      typeof selection === 'string'
        ? { type: 'export', prefix: selection }
        : { type: 'exportTables', tables: selection };
    const { first, pages } = await this.onAnyNode(false, async (leftMs) => {
      const all = pagesOf(await this.post(request, leftMs), this.timeoutMs);
      return { first: (await all.next()).value as ExportedRows, pages: all };
    });
    yield first;
    yield* pages;
  }

  private async onAnyNode<T>(isWrite: boolean, send: (leftMs: number) => Promise<T>): Promise<T> {
    const { nodes } = this;
    const deadline = performance.now() + this.timeoutMs;
    const failures = new Map<string, string>();
    let isUnknown = false;
    for (let attempt = 1; performance.now() < deadline; attempt += 1) {
      try {
        return await send(Math.max(deadline - performance.now(), 1));
      } catch (error) {
        const isLost =
          error instanceof AppError ? error.outcome === 'unknown' : !(error instanceof Unserved);
        if (error instanceof AppError && !isLost && !isUnavailable(error)) throw error;
        isUnknown ||= isWrite && isLost;
        const address = nodes.shift() as string;
        nodes.push(address);
        failures.set(address, `${address}: ${errorMessage(error)}`);
      }
      if (attempt % nodes.length > 0) continue;
      if (!this.hasReached) break;
      await sleep(retryMs);
    }
    const text = [...failures.values()].join('; ');
    if (isUnknown) throw new OutcomeUnknown(text);
    const hint = this.hasReached
      ? 'See rxraft status'
      : 'Start the app, and give its node.address in --nodes, with --certs if it has certificates';
    throw new NotApplied(`${text}. ${hint}`);
  }

  /** The body follows `100 Continue`, so a frozen node costs little time and leaves no doubt. */
  private post(request: object, limitMs: number): Promise<Http.IncomingMessage> {
    const { tls } = this;
    const body = Buffer.from(JSON.stringify(request));
    const headers = { ...tls?.headers, expect: '100-continue', 'content-length': body.length };
    const mayBeHung = this.connectTimeouts < this.nodes.length >> 1;
    const connectMs = mayBeHung ? nodeTimeouts.connectTimeoutMs : distantConnectMs;
    const timeout = this.nodes.length > 1 ? Math.min(connectMs, limitMs) : limitMs;
    // An import of node:http would slow down the start of all commands: see `listen`.
    const http = process.getBuiltinModule(tls ? 'node:https' : 'node:http');
    return new Promise((resolve, reject) => {
      const options = { ...tls, method: 'POST', headers, timeout };
      const asking = http.request(`${this.url}/app`, options, resolve);
      asking.on('continue', () => {
        this.hasReached = true;
        asking.setTimeout(limitMs).end(body);
      });
      asking.on('timeout', () => {
        this.hasReached = true;
        this.connectTimeouts += 1;
        asking.destroy(new Error('no answer in time'));
      });
      asking.on('error', (error) =>
        reject(asking.writableEnded ? error : new Unserved(errorMessage(error))),
      );
    });
  }
}

/** Ends after the empty page, which shows that the export is complete. */
async function* pagesOf(
  reply: Http.IncomingMessage,
  timeoutMs: number,
): AsyncGenerator<ExportedRows, void> {
  if (reply.statusCode !== 200) resultOf(await textOf(reply));
  const { socket } = reply;
  try {
    for await (const raw of readLines(reply, maxReplyBytes)) {
      const line = raw.text();
      if (!line.startsWith('data: ')) continue;
      const page = resultOf(line.slice('data: '.length)) as ExportedRows;
      // A slow output is no fault of the node.
      socket.setTimeout(0);
      yield page;
      if (page.rows.length === 0) return;
      socket.setTimeout(timeoutMs);
    }
  } catch (error) {
    if (error instanceof AppError) throw error;
  }
  throw new Error('the connection ended before the last record: start it again');
}

async function textOf(reply: Http.IncomingMessage): Promise<string> {
  if (reply.statusCode === 404) {
    reply.destroy();
    throw new Unserved('this node answers no requests about an app');
  }
  return Buffer.from(await readAll(reply, 'the reply', 'it', maxReplyBytes)).toString();
}

function resultOf(text: string): unknown {
  if (!text.startsWith('{')) throw new Error('the reply is not from a node: use node.address');
  const { result, error } = v.parse(replySchema, JSON.parse(text));
  if (error === undefined) return result;
  const { reason, code = reason === 'overloaded' ? codes.unavailable : codes.invalid } = error;
  throw new AppError(String(code), error.message, error.outcome);
}
