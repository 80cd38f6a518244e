/** Accepts WebSockets of clients and forwarding nodes on the path `/client` of a node. */
import type { IncomingMessage, Server } from 'node:http';
import { ignoreElements, type Observable, tap } from 'rxjs';
import { FairLimit } from '../../network/internal.js';
import { acceptSockets } from '../../network/websocket/internal.js';
import { Admission } from './admission.js';
import { anonymous, unidentified } from './identity.js';
import { RefusalOrder } from './refusal-order.js';
import type { Usage } from './server-connection.js';
import { ServerConnection } from './server-connection.js';
import type { RpcServerOptions } from './server-options.js';
import { defaultLimits } from './server-options.js';
import type { Typed } from './protocol.js';
import { clientPath, parseClientQuery } from './protocol.js';

/**
 * Serves while it is subscribed; never emits or completes. Unsubscribing closes all connections.
 * The limits keep clients from ending the node, blocking its event loop, or filling its memory.
 */
export function rpcServer<Request, Answer extends Typed>(
  server: Server,
  options: RpcServerOptions<Request, Answer>,
): Observable<never> {
  const limits = { ...defaultLimits, ...options.limits };
  const { identify = () => anonymous() } = options;
  const usage: Usage = {
    admission: options.admission ?? new Admission(),
    order: new RefusalOrder(),
    answerBytes: new FairLimit(limits.answerBytes),
    watches: new FairLimit(limits.watches),
  };
  const refuse = (request: IncomingMessage): string | null => {
    if (identify(request) !== null) return refusalOf(request, options);
    const narrow = options.refuseNarrow?.(request);
    options.onRefused?.(narrow ? 'forbidden' : 'unidentified');
    return narrow ? `403 Forbidden: ${narrow}` : `401 Unauthorized: ${unidentified}`;
  };
  return acceptSockets(server, {
    path: clientPath,
    maxPayload: options.protocol.maxFrameBytes,
    maxSockets: limits.clients,
    identify,
    refuse,
  }).pipe(
    tap(({ socket, request }) => {
      const who = identify(request);
      if (who === null) socket.terminate();
      else new ServerConnection(socket, request, options, limits, usage, who);
    }),
    ignoreElements(),
  );
}

function refusalOf<Request, Answer extends Typed>(
  { headers, url }: IncomingMessage,
  { cluster, protocol, refusePage }: RpcServerOptions<Request, Answer>,
): string | null {
  const fault = headers.origin === undefined ? null : refusePage(headers);
  if (fault !== null) return `403 Forbidden: ${fault}`;
  const protocols = (headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
  if (!protocols.includes(protocol.name)) {
    return `400 Bad Request: this node speaks ${protocol.name}. Use a client of the same version`;
  }
  const wanted = parseClientQuery(url).cluster;
  if (wanted !== null && wanted !== cluster()) {
    return `409 Conflict: this node belongs to the cluster ${cluster()}, not to ${wanted}`;
  }
  return null;
}
