/** Lets a page of an allowed origin read replies: the CORS protocol of the Fetch standard. */
import type { IncomingMessage } from 'node:http';
import type { Reply } from './reply.js';

/** A browser sends it without credentials, before a request that a form could not send. */
export function isPreflight({ method, headers }: IncomingMessage): boolean {
  return method === 'OPTIONS' && 'origin' in headers && 'access-control-request-method' in headers;
}

export function preflightReply({ headers }: IncomingMessage, methods: readonly string[]): Reply {
  return {
    status: 204,
    headers: {
      'access-control-allow-methods': methods.join(', '),
      'access-control-allow-headers': headers['access-control-request-headers'] ?? '',
      'access-control-max-age': '600',
    },
  };
}

export function sharedWith(origin: string, reply: Reply): Reply {
  const { headers = {} } = reply;
  return {
    ...reply,
    headers: {
      ...headers,
      'access-control-allow-origin': origin,
      // For client certificates. With credentials, `*` is no wildcard.
      'access-control-allow-credentials': 'true',
      'access-control-expose-headers': Object.keys(headers).join(', '),
      vary: headers['vary'] === undefined ? 'origin' : `${headers['vary']}, origin`,
    },
  };
}
