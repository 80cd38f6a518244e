/** Replies to HTTP clients: bytes or JSON. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { isSpare } from '../../network/websocket/internal.js';
import type { NodeStatus } from '../replica/protocol.js';
import type { EventStream } from './event-stream.js';
import { streamHeaders } from './event-stream.js';
import type { Target } from './request.js';
import { stripControlChars, table } from '../../codec/internal.js';
import { limitText, unevenLimit } from './monitoring/lowest-limit.js';

export interface Reply {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | string;
  /** Sent instead of a body. */
  readonly stream?: EventStream;
  /** The request has changed the state, so a refusal must not replace this reply. */
  readonly hasChanged?: boolean;
  /** Why the server has refused the request, for `/metrics`. The node counts its own refusals. */
  readonly refusal?: string;
}

export function jsonReply(status: number, content: object, space?: number): Reply {
  const headers = { 'content-type': 'application/json; charset=utf-8' };
  return { status, headers, body: `${JSON.stringify(content, null, space)}\n` };
}

/** `reason` is for programs, `message` for people. */
export function errorReply(
  status: number,
  reason: string,
  message: string,
  headers: Readonly<Record<string, string>> = {},
): Reply {
  const reply = jsonReply(status, { error: { reason, message } });
  return { ...reply, headers: { ...reply.headers, ...headers } };
}

/** The reply to a client that lacks rights, or has reached a limit. */
export const refusalReply: typeof errorReply = (status, reason, message, headers) => ({
  ...errorReply(status, reason, message, headers),
  refusal: reason,
});

export const malformed = (message: string): Reply => errorReply(400, 'malformed', message);

export const retrySoon = { 'retry-after': '1' };

export const overloadedStatus = 429;

export const overloaded = (message: string): Reply =>
  refusalReply(overloadedStatus, 'overloaded', message, retrySoon);

export const notReady = (reason: string, message: string): Reply =>
  errorReply(503, reason, message, retrySoon);

/** The request may have been done: this reply is never replaced by `overloaded`. */
export const unknownStatus = 504;

export function metricsReply(text: string): Reply {
  const headers = { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' };
  return { status: 200, headers, body: text };
}

/**
 * Replies to `/status`. `?format=` takes precedence over the header `Accept`. The default is JSON.
 */
export async function statusReply(
  query: Target['query'],
  { accept = '' }: IncomingHttpHeaders,
  node: { readonly status: () => NodeStatus; readonly verdict: () => Promise<string> },
): Promise<Reply> {
  const format = Buffer.from(query.get('format') ?? []).toString('latin1');
  const isGiven = query.size === 1 && (format === 'text' || format === 'json');
  if (query.size > 0 && !isGiven) {
    return malformed('/status takes ?format=text or ?format=json, and no other query');
  }
  const isText = isGiven ? format === 'text' : wantsText(accept);
  const verdict = await node.verdict();
  const status = node.status();
  const reply = isText ? textReply(verdict, status) : jsonReply(200, { verdict, ...status }, 2);
  return { ...reply, headers: { ...reply.headers, vary: 'accept' } };
}

/** The columns of `rxraft status`; `-`: no leader is known. */
function textReply(verdict: string, status: NodeStatus): Reply {
  const { id, role, term, commit, applied, address, leader } = status;
  const head = ['node', 'role', 'term', 'commit', 'applied', 'address', 'leader'];
  const row = [id, role, ...[term, commit, applied].map(String), address, leader ?? '-'];
  const headers = { 'content-type': 'text/plain; charset=utf-8' };
  const body = `${stripControlChars(verdict)}\n\n${table([head, row.map(stripControlChars)])}\n`;
  const limit = unevenLimit(status);
  const below = limit ? `\n${stripControlChars(limitText(limit))}\n` : '';
  return { status: 200, headers, body: body + below };
}

/** Whether `Accept` names plain text and prefers it to JSON (RFC 9110, §12.5.1). */
function wantsText(accept: string): boolean {
  const weights = new Map(accept.toLowerCase().split(',').map(parseWeight));
  const text = weights.get('text/plain') ?? 0;
  const named = weights.get('application/json');
  const json = named ?? weights.get('application/*') ?? weights.get('*/*') ?? 0;
  return named === undefined ? text > 0 && text >= json : text > json;
}

/** A media range and its weight, from 0 to 1. */
function parseWeight(range: string): readonly [string, number] {
  const [type = '', ...parameters] = range.split(';').map((part) => part.trim());
  const weight = parameters.find((each) => each.startsWith('q='))?.slice(2);
  return [type, weight === undefined ? 1 : Number(weight) || 0];
}

export function sendHead(
  response: ServerResponse,
  { status, headers, body = '', stream }: Reply,
): void {
  const hasLength = status !== 204 && status !== 304 && stream === undefined;
  response.writeHead(status, {
    ...headers,
    ...(stream && streamHeaders),
    ...(hasLength && { 'content-length': Buffer.byteLength(body) }),
    'cache-control': 'no-store',
    // A browser must not run a value as a script, or show it as a page or within one.
    'x-content-type-options': 'nosniff',
    'x-frame-options': 'DENY',
    'cross-origin-resource-policy': 'same-origin',
  });
}

/** Sends the reply, and reads the rest of the request, which is dropped. */
export function sendReply(request: IncomingMessage, response: ServerResponse, reply: Reply): void {
  const { body = '' } = reply;
  // A client that waits for "100 Continue" does not send the rest.
  const isWaiting = request.headers.expect !== undefined && request.readableFlowing === null;
  // Node drops a request that arrives together with the end of a declined offer, such as h2c.
  const isEarlyToOffer = request.headers.upgrade !== undefined && !request.complete;
  if (isWaiting || isEarlyToOffer || isSpare(request.socket))
    response.setHeader('connection', 'close');
  sendHead(response, reply);
  if (isWaiting || request.complete) return void response.end(body);
  // Closing the connection while the client sends would reset it, and could lose the reply.
  response.write(body);
  request.on('end', () => response.end());
  request.resume();
}
