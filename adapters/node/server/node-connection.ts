/** Connects a Node process to a node: for the command line, and for other nodes. */
import { openSocket } from '../../network/websocket/internal.js';
import type { DialTls } from '../../network/websocket/internal.js';
import type { Connection, ConnectionOptions, Dialer } from '../rpc/connection.js';
import { SocketConnection } from '../rpc/connection.js';
import type { Protocol, Typed } from '../rpc/protocol.js';
import { clientPath, clientQuery } from '../rpc/protocol.js';

export interface ConnectOptions extends ConnectionOptions {
  /** Name of the cluster. Nodes of another cluster refuse the connection. Default: any cluster. */
  readonly cluster?: string;
  /** Default: the connection is not encrypted. */
  readonly tls?: DialTls | undefined;
}

/** For addresses of the form `host:port`. */
export function nodeDialer({ cluster, tls }: Pick<ConnectOptions, 'cluster' | 'tls'>): Dialer {
  return {
    open: (address, { name, maxAnswerBytes, maxFrameBytes }, history) =>
      openSocket(`${address}${clientPath}?${clientQuery(cluster, '', history)}`, [name], tls, {
        perMessageDeflate: false,
        maxPayload: maxAnswerBytes ?? maxFrameBytes,
        followRedirects: false,
      }),
    explain: (cause) => withHint(cause, tls !== undefined),
  };
}

/** The limits of `ConnectionOptions` for nodes and the command line. */
export const nodeTimeouts = { connectTimeoutMs: 1500, pingMs: 2000 } as const;

/** Another node may be far away, and TCP, TLS and the WebSocket take a round trip each. */
export const peerConnectTimeoutMs = 3000;

/**
 * The command line waits so long for a connection if no node is known to be nearer. TCP, TLS and
 * the WebSocket take a round trip each.
 */
export const distantConnectMs = 2500;

/** Connects to the node at `host:port`. Rejects with ConnectionLost. */
export function connect<Request, Answer extends Typed>(
  address: string,
  protocol: Protocol<Request, Answer>,
  options: ConnectOptions = {},
): Promise<Connection<Request, Answer>> {
  return new Promise((resolve, reject) => {
    const connection: Connection<Request, Answer> = new SocketConnection(
      address,
      protocol,
      nodeDialer(options),
      {
        ...nodeTimeouts,
        ...options,
        onOpen: () => resolve(connection),
        onEnd: reject,
      },
    );
  });
}

/** True if the cause of a failed connection may be a certificate or a token. */
export function isAccessFault(cause: string): boolean {
  return cause.includes('certificate');
}

/** Says what to do if the certificates of the two sides don't match. */
function withHint(cause: string, isSecure: boolean): string {
  if (/^(self.signed|unable to (verify|get))/.test(cause)) {
    return 'its certificate is from another authority, or lacks an intermediate: compare ca.pem';
  }
  if (cause === 'certificate has expired')
    return 'its certificate or authority has expired: renew it';
  if (cause === 'certificate is not yet valid') return `its ${cause}: check the clocks`;
  if (cause.endsWith('certificate purpose')) return 'its certificate lacks the usage serverAuth';
  if (isSecure && /wrong version number|packet length too long/.test(cause)) {
    return 'this node has no certificates: leave out --certs (the option certs)';
  }
  return !isSecure && cause === 'socket hang up'
    ? 'the node closed the connection. If it has certificates, this client needs --certs ' +
        '(the option certs)'
    : cause;
}
