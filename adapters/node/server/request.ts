/** The parts of an HTTP request: its path and query, byte for byte, and its body. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Reply } from './reply.js';
import { errorReply, malformed, overloaded } from './reply.js';

export interface Target {
  /** Only if the target is a whole URL. It replaces the header `Host` (RFC 9112, §3.2.2). */
  readonly host?: string | undefined;
  readonly path: string;
  /** By name; without `=` the value is empty. */
  readonly query: ReadonlyMap<string, Uint8Array>;
}

/** Parses the target of a request. Returns an error reply if it is invalid. */
export function targetOf(target: string): Target | Reply {
  // `URL` would remove the dots of a key such as a/../b.
  const [, host, rest] = /^https?:\/\/([^/?#@]+)(?:\/|(?=\?)|$)(.*)$/i.exec(target) ?? [];
  const url = rest === undefined ? target : `/${rest}`;
  if (!url.startsWith('/')) return malformed('the target must be a path, such as /status');
  const at = url.indexOf('?');
  const query = queryOf(at === -1 ? '' : url.slice(at + 1));
  return query === null
    ? malformed('invalid query: % needs two hexadecimal digits, and a name may occur only once')
    : { host, path: at === -1 ? url : url.slice(0, at), query };
}

function queryOf(text: string): Map<string, Uint8Array> | null {
  const query = new Map<string, Uint8Array>();
  for (const part of text.split('&')) {
    if (part === '') continue;
    const at = part.indexOf('=');
    const name = decodePercent(at === -1 ? part : part.slice(0, at));
    // Forms and URLSearchParams write a space as +.
    const value = decodePercent(at === -1 ? '' : part.slice(at + 1).replaceAll('+', ' '));
    if (name === null || value === null) return null;
    const known = Buffer.from(name).toString('latin1');
    if (query.has(known)) return null;
    query.set(known, value);
  }
  return query;
}

/** Null if a `%` is not followed by two hexadecimal digits. */
export function decodePercent(text: string): Uint8Array | null {
  if (/%(?![0-9a-f]{2})/i.test(text)) return null;
  const decoded = text.replace(/%(..)/g, (_, digits: string) =>
    String.fromCharCode(parseInt(digits, 16)),
  );
  return new Uint8Array(Buffer.from(decoded, 'latin1'));
}

/** Reserves memory for a request until it is answered. Returns false at the limit. */
export type Reserve = (bytes: number) => boolean;

/** Reads the body, or returns an error reply. Never resolves if the client disconnects. */
export function bodyOf(
  request: IncomingMessage,
  response: ServerResponse,
  maxBytes: number,
  reserve: Reserve,
): Promise<Uint8Array | Reply> {
  const text = `the body has too many bytes: the limit is ${maxBytes}`;
  const tooLarge = errorReply(413, 'tooLarge', text);
  const { 'content-length': length, 'transfer-encoding': encoding } = request.headers;
  const announced = Number(length ?? 0);
  if (announced === 0 && encoding === undefined) return Promise.resolve(new Uint8Array());
  if (announced > maxBytes) return Promise.resolve(tooLarge);
  if (request.headers.expect !== undefined) response.writeContinue();
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const end = (result: Uint8Array | Reply): void => {
      request.off('data', onData).off('end', onEnd);
      resolve(result);
    };
    const onEnd = (): void => end(new Uint8Array(Buffer.concat(chunks)));
    const onData = (chunk: Buffer): void => {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > maxBytes) end(tooLarge);
      else if (!reserve(chunk.length))
        end(overloaded('too many bytes of requests and replies at once'));
    };
    request.on('data', onData).on('end', onEnd);
  });
}
