/**
 * HTTP requests to `/kv/:key` on keep-alive connections.
 *
 * 503 and 429 mean that nothing was changed, 504 that the outcome is unknown. It is also unknown
 * when an open connection breaks, because the node may have read the request before. Only a
 * connection that was never open counts as no call.
 */
import { createHash } from 'node:crypto';
import { Agent, request as httpRequest } from 'node:http';
import type { OutgoingHttpHeaders } from 'node:http';
import type {
  ClientRequest,
  ClientConnection,
  ClientOptions,
  Outcome,
  ClientInterface,
} from './client-interface.js';
import { timeoutMs, NodeRotation } from './client-interface.js';

export const http: ClientInterface = {
  name: 'http',
  sequences: 2,
  maxConcurrent: 1,
  maxPauseMs: 60,
  open: (options) => new HttpConnection(options),
};

interface Reply {
  readonly status: number;
  readonly body: Buffer;
}

class HttpConnection implements ClientConnection {
  private readonly nodes: NodeRotation;
  private agent = new Agent({ keepAlive: true });
  private address: string | null = null;
  private calls = 0;

  constructor(options: ClientOptions) {
    this.nodes = new NodeRotation(options);
  }

  async send(request: ClientRequest): Promise<Outcome | null> {
    const address = (this.address ??= this.nodes.next());
    this.calls += 1;
    const reply = await exchange(this.agent, address, request, this.calls % 2 === 0);
    const outcome = typeof reply === 'string' ? null : outcomeOf(request, reply);
    const hasFailed = reply === 'unsent' || reply === 'lost' || reply.status >= 429;
    if (hasFailed && this.address === address) this.address = null;
    return reply === 'lost' ? { outcome: 'unknown' } : outcome;
  }

  disconnect(): void {
    this.agent.destroy();
    this.agent = new Agent({ keepAlive: true });
    this.address = null;
  }
}

/**
 * The complete reply. `unsent`: there was no connection. `lost`: it ended before the reply was
 * complete, or the reply did not arrive in time.
 */
function exchange(
  agent: Agent,
  address: string,
  request: ClientRequest,
  prefersHeaders: boolean,
): Promise<Reply | 'unsent' | 'lost'> {
  return new Promise((resolve) => {
    let wasOpen = false;
    const call = httpRequest(`http://${address}${pathOf(request, prefersHeaders)}`, {
      agent,
      method: methodOf(request),
      headers: prefersHeaders ? headersOf(request) : {},
    });
    const late = setTimeout(() => call.destroy(), timeoutMs);
    const end = (reply: Reply | null): void => {
      clearTimeout(late);
      resolve(reply ?? (wasOpen ? 'lost' : 'unsent'));
    };
    call.on('socket', (socket) => {
      if (socket.connecting) socket.once('connect', () => (wasOpen = true));
      else wasOpen = true;
    });
    call.on('response', (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', () => end(null));
      response.on('end', () => {
        const reply = { status: response.statusCode ?? 0, body: Buffer.concat(chunks) };
        end(response.complete ? reply : null);
      });
    });
    call.on('error', () => end(null));
    call.on('close', () => end(null));
    call.end(request.value);
  });
}

function methodOf({ op }: ClientRequest): string {
  return op === 'get' ? 'GET' : op === 'delete' ? 'DELETE' : 'PUT';
}

/** The condition is in the query or in a header, so that both are tested. */
function pathOf({ key, expected, isStale }: ClientRequest, prefersHeaders: boolean): string {
  const path = `/kv/${encodeURIComponent(key)}`;
  if (isStale === true) return `${path}?stale`;
  if (expected === undefined || prefersHeaders) return path;
  return `${path}?${expected === null ? 'if-absent' : `if=${encodeURIComponent(expected)}`}`;
}

function headersOf({ expected }: ClientRequest): OutgoingHttpHeaders {
  if (expected === undefined) return {};
  return expected === null ? { 'if-none-match': '*' } : { 'if-match': etagOf(expected) };
}

/** The ETag that a GET of this value returns. */
function etagOf(value: string): string {
  return `"${createHash('sha256').update(value).digest('base64url')}"`;
}

/** Nothing was changed: timeout, too many requests, failed without an effect, no leader. */
const refusals: readonly number[] = [408, 429, 500, 503];

export function outcomeOf({ op, expected }: ClientRequest, { status, body }: Reply): Outcome {
  if (status === 504) return { outcome: 'unknown' };
  if (refusals.includes(status)) return { outcome: 'fail' };
  if (status === 412 && expected !== undefined) return { outcome: 'fail' };
  if (op === 'get' && status === 200) return { outcome: 'ok', result: body.toString() };
  if (op !== 'get' && status === 204) return { outcome: 'ok' };
  const mayMiss = op === 'get' || (op === 'delete' && expected === undefined);
  if (mayMiss && status === 404 && reasonOf(body) === 'missing') {
    return { outcome: 'ok', result: null };
  }
  throw new Error(`unexpected answer to a ${op}: ${status}, ${body.toString()}`);
}

function reasonOf(body: Buffer): string {
  return (JSON.parse(body.toString()) as { readonly error: { readonly reason: string } }).error
    .reason;
}
