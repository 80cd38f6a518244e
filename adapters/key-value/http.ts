/** `/kv/KEY` over HTTP: reads and changes one key. */
import { createHash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import type { Identity } from '../rpc/identity.js';
import type { RefusalReason } from '../rpc/protocol.js';
import type { Route, RouteRequest } from '../server/http.js';
import type { Reply } from '../server/reply.js';
import { errorReply, malformed, retrySoon, unknownStatus } from '../server/reply.js';
import { decodePercent } from '../server/request.js';
import type { Condition } from './commands.js';
import { maxValueBytes } from './commands.js';
import type { Answer, Request } from './protocol.js';
import { validateRequest } from './protocol.js';

/** Never rejects. */
type Ask = (request: Request) => Promise<Answer>;

/** A condition on the current value: its bytes, or their digest. */
type Precondition = { readonly condition: Condition } | { readonly etag: string };

const conditions = 'if=VALUE, if-absent, If-Match: "ETAG" and If-None-Match: *';

export function keyRoute(ask: (request: Request, who: Identity) => Promise<Answer>): Route {
  return {
    path: '/kv/',
    methods: ['GET', 'HEAD', 'PUT', 'DELETE'],
    maxBodyBytes: maxValueBytes,
    handle: (request) => replyTo(request, (asked) => ask(asked, request.who)),
  };
}

async function replyTo(request: RouteRequest, ask: Ask): Promise<Reply> {
  const { method, rest, query, headers } = request;
  const key = decodePercent(rest);
  if (key === null) {
    return malformed('the key: a % must be followed by two hexadecimal digits; % itself is %25');
  }
  const isRead = method === 'GET' || method === 'HEAD';
  const fault = validateQuery(query, isRead ? ['stale'] : ['if', 'if-absent']);
  if (fault !== null) return fault;
  if (isRead) return checkedAsk(ask, { type: 'get', key, stale: query.has('stale') });
  const precondition = preconditionOf(headers, query);
  if ('status' in precondition) return precondition;
  if (method === 'DELETE') return change(ask, key, null, precondition);
  if ((headers['content-encoding'] ?? 'identity') !== 'identity') {
    const text = 'the bytes are stored as they are sent: send them without a content encoding';
    return errorReply(415, 'encoding', text);
  }
  // Node removes only the chunks of `gzip, chunked`.
  if ((headers['transfer-encoding'] ?? 'chunked').toLowerCase() !== 'chunked') {
    return errorReply(415, 'encoding', 'the only supported transfer encoding is chunked');
  }
  if (!isWhole(headers['content-range'], request.body)) {
    return malformed('Content-Range: a PUT replaces the whole value, so send all of it');
  }
  return change(ask, key, request.body, precondition);
}

/** A resumed upload has only a part of the value (RFC 9110, §14.5). */
function isWhole(range: string | undefined, { length }: Uint8Array): boolean {
  return range === undefined || range === `bytes 0-${length - 1}/${length}`;
}

async function change(
  ask: Ask,
  key: Uint8Array,
  value: Uint8Array | null,
  precondition: Precondition,
): Promise<Reply> {
  let condition: Condition;
  if ('condition' in precondition) condition = precondition.condition;
  else {
    const current = await ask({ type: 'get', key, stale: false });
    if (current.type !== 'value') {
      return replyOf(current.type === 'missing' ? { type: 'conflict' } : current);
    }
    if (etagOf(current.value) !== precondition.etag) return replyOf({ type: 'conflict' });
    // Compare and set: if another value comes in between, nothing is changed.
    condition = current.value;
  }
  if (value === null) {
    return checkedAsk(ask, { type: 'command', command: { type: 'delete', key, condition } });
  }
  const command = { type: 'put', key, value, condition } as const;
  const reply = await checkedAsk(ask, { type: 'command', command });
  return reply.status === 204 ? { ...reply, headers: { etag: etagOf(value) } } : reply;
}

async function checkedAsk(ask: Ask, request: Request): Promise<Reply> {
  const text = validateRequest(request);
  if (text !== null) return replyOf({ type: 'refused', reason: 'tooLarge', text });
  return replyOf(await ask(request));
}

function validateQuery(query: RouteRequest['query'], known: readonly string[]): Reply | null {
  for (const [name, value] of query) {
    if (!known.includes(name)) {
      return malformed(`the query has ${JSON.stringify(name)}: use only ${known.join(', ')}`);
    }
    if (name !== 'if' && value.length > 0) return malformed(`the query: ${name} takes no value`);
  }
  return null;
}

function preconditionOf(
  headers: IncomingHttpHeaders,
  query: RouteRequest['query'],
): Precondition | Reply {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  const value = query.get('if');
  const isAbsent = query.has('if-absent') || noneMatch !== undefined;
  const given = [match, noneMatch, value, query.get('if-absent')].filter(
    (each) => each !== undefined,
  );
  if (given.length > 1) return malformed(`give one condition: ${conditions} exclude each other`);
  if (noneMatch !== undefined && noneMatch !== '*') {
    return malformed('If-None-Match: only * is supported; it requires that the key does not exist');
  }
  if (match === undefined) return { condition: value ?? (isAbsent ? 'absent' : null) };
  if (!/^"[\x21\x23-\x7e]*"$/.test(match)) {
    return malformed('If-Match: give one ETag, in quotes, as a GET returned it');
  }
  return { etag: match };
}

const statusOfRefusal = {
  notLeader: 503,
  noLeader: 503,
  unreachable: 503,
  overloaded: 429,
  tooLarge: 413,
  forbidden: 403,
  failed: 500,
  full: 507,
} as const satisfies Record<RefusalReason, number>;

/** An answer about one key. */
function replyOf(answer: Answer): Reply {
  switch (answer.type) {
    case 'done':
      return { status: 204 };
    case 'value': {
      const headers = {
        'content-type': 'application/octet-stream',
        etag: etagOf(answer.value),
      };
      return { status: 200, headers, body: answer.value };
    }
    case 'missing':
      return errorReply(404, 'missing', 'there is no such key');
    case 'conflict':
      return errorReply(412, 'conflict', 'the condition does not hold: nothing was changed');
    case 'refused': {
      const status = statusOfRefusal[answer.reason];
      const headers = status === 503 || status === 429 ? retrySoon : {};
      return errorReply(status, answer.reason, answer.text, headers);
    }
    case 'unknown': {
      const hint = 'read the key to find out';
      const text = `the change may have been done: ${answer.text}; ${hint}`;
      return errorReply(unknownStatus, 'unknown', text);
    }
    default:
      return errorReply(500, 'failed', 'the node sent an unexpected answer');
  }
}

/** Equal values have equal tags, on every node. */
export function etagOf(value: Uint8Array): string {
  return `"${createHash('sha256').update(value).digest('base64url')}"`;
}
