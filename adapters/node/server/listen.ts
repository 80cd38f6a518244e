/** Parses addresses, and opens the HTTP server of a node. */
import { isInstance } from '../../../lib/internal.js';
import { isUnspecified, partsOfAddress } from '../rpc/address.js';
import type { Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { Socket } from 'node:net';
import { isIP } from 'node:net';
import type { TlsOptions } from 'node:tls';

/** The address is in use, or the server can't listen on it. */
export class ListenError extends Error {
  override readonly name = 'ListenError';

  constructor(address: string, cause: unknown, program = 'node') {
    const { code } = cause as { readonly code?: unknown };
    const hints: Record<string, string> = {
      EADDRINUSE: `is in use: is this ${program} running already? Stop it, or choose another port`,
      EADDRNOTAVAIL: 'is not an address of this machine: choose another one',
      EACCES: 'needs more permissions: choose a port above 1023',
      ENOTFOUND: 'has an unknown host name: correct it, or use an IP address',
    };
    const message = cause instanceof Error ? cause.message : String(cause);
    super(`${address} ${hints[String(code)] ?? `can't be used: ${message}`}`, { cause });
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'ListenError';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/** Connections that the system queues. Beyond them, a client waits a second and more to retry. */
export const backlog = 4096;

export const httpTimeouts = {
  headersTimeout: 5000,
  // For a whole request with its body.
  requestTimeout: 30_000,
  // Most proxies close idle connections after 60 seconds. If this node was earlier, a proxy could
  // send a request at that moment, and the request would be lost.
  keepAliveTimeout: 75_000,
  connectionsCheckingInterval: 1000,
};

/**
 * Resolves with a server that listens and does not handle requests yet. Rejects with a ListenError.
 * With `tls` it is an HTTPS server.
 */
export async function listen(address: string, tls?: TlsOptions): Promise<Server> {
  // An import of node:http also loads Node's WebSocket, which takes longer than Node's own start.
  const http = process.getBuiltinModule('node:http');
  const server =
    tls === undefined
      ? http.createServer(httpTimeouts)
      : createTlsServer({ ...httpTimeouts, ...tls, handshakeTimeout: 5000 });
  server.on('tlsClientError', endHandshake);
  return new Promise((resolve, reject) => {
    const target = parseAddress(address);
    server.once('error', (error) => reject(new ListenError(address, error)));
    server.listen(target.port, target.host, backlog, () => {
      server.removeAllListeners('error');
      // Continue after an error such as too many open files.
      server.on('error', () => undefined);
      resolve(server);
    });
  });
}

const useHttps =
  'HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\nconnection: close\r\n\r\n' +
  'the node has certificates: this client needs --certs (certs), or https:// instead of http://\n';

/** Ends a connection that can't be encrypted. `_parent` is not documented: Node may lack it. */
function endHandshake(error: Error, socket: Socket & { readonly _parent?: Socket }): void {
  const { _parent: connection } = socket;
  const isHttp = (error as { readonly code?: string }).code === 'ERR_SSL_HTTP_REQUEST';
  if (!isHttp || connection === undefined) socket.destroy();
  else connection.end(useHttps, () => connection.destroy());
}

/** Parsed from `host:port`. An IPv6 address is in brackets there. */
export interface Address {
  /** Without brackets. */
  readonly host: string;
  readonly port: number;
}

/** Returns an error message, or null for a valid address. */
export function validateAddress(text: string): string | null {
  if (parsed(text) !== null) return null;
  const examples = '127.0.0.1:7101 or [::1]:7101';
  return `${JSON.stringify(text)} is not an address: write HOST:PORT, as in ${examples}`;
}

/** Throws a RangeError. */
export function parseAddress(text: string): Address {
  const address = parsed(text);
  if (address === null) throw new RangeError(validateAddress(text) ?? text);
  return address;
}

/** Returns an error message, or null for an address at which other nodes can reach a node. */
export function validateNodeAddress(text: string): string | null {
  const fault = validateAddress(text);
  if (fault !== null || !isUnspecified(parseAddress(text))) return fault;
  return `other nodes can't reach ${text}: give the address or host name at which they can`;
}

function parsed(text: string): Address | null {
  const parts = partsOfAddress(text);
  if (parts === null || (parts.inBrackets && isIP(parts.host) !== 6)) return null;
  return { host: parts.host, port: parts.port };
}
