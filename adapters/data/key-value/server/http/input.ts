/** Checks queries and headers. Each function throws a NotApplied or a ReplyError. */
import { NotApplied } from '../../../../errors.js';
import type { RouteRequest } from '../../../../node/server/internal.js';
import { decodePercent, errorReply } from '../../../../node/server/internal.js';
import { toKey } from '../../../store/internal.js';
import { secondsToMs } from '../../input.js';
import { ReplyError } from './store.js';

export type Query = RouteRequest['query'];

const flags = ['stale', 'if-absent', 'reverse', 'count', 'watch', 'all'];

export function allowOnly(query: Query, known: readonly string[]): void {
  for (const [name, value] of query) {
    if (!known.includes(name)) {
      const hint = known.length === 0 ? 'remove it' : `use only ${known.join(', ')}`;
      throw new NotApplied(`the query has ${JSON.stringify(name)}: ${hint}`);
    }
    if (flags.includes(name) && value.length > 0 && toKey(value) !== 'true') {
      throw new NotApplied(`the query: ${name} takes no value`);
    }
  }
}

export function keyOf({ rest }: RouteRequest): Uint8Array {
  const key = decodePercent(rest);
  if (key !== null) return key;
  throw new NotApplied('the key: a % must be followed by two hexadecimal digits; % itself is %25');
}

export function textIn(query: Query, name: string): string | undefined {
  const bytes = query.get(name);
  return bytes && toKey(bytes);
}

export function wholeNumber(text: string, name: string, min = 1): number {
  const number = /^\d+$/.test(text) ? Number(text) : NaN;
  if (Number.isSafeInteger(number) && number >= min) return number;
  throw new NotApplied(`${name} must be a whole number of at least ${min}`);
}

export function numberIn(query: Query, name: string, min = 1): number | undefined {
  const text = textIn(query, name);
  return text === undefined ? undefined : wholeNumber(text, name, min);
}

export function ttlMsIn(query: Query): number {
  const ms = secondsToMs(textIn(query, 'ttl') ?? '');
  if (ms > 0) return ms;
  throw new NotApplied('give ttl in seconds, at least 0.001, as in ?ttl=60');
}

/** The body, unless it is compressed or partial. */
export function plainBody({ headers, body }: RouteRequest): Uint8Array {
  if ((headers['content-encoding'] ?? 'identity') !== 'identity') {
    const text = 'the bytes are stored as they are sent: send them without a content encoding';
    throw new ReplyError(errorReply(415, 'encoding', text));
  }
  // Node removes only the chunks of `gzip, chunked`.
  if ((headers['transfer-encoding'] ?? 'chunked').toLowerCase() !== 'chunked') {
    const text = 'the only supported transfer encoding is chunked';
    throw new ReplyError(errorReply(415, 'encoding', text));
  }
  // A resumed upload has only a part of the value (RFC 9110, §14.5).
  const range = headers['content-range'];
  if (range === undefined || range === `bytes 0-${body.length - 1}/${body.length}`) return body;
  throw new NotApplied('Content-Range: a PUT replaces the whole value, so send all of it');
}
