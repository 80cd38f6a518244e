/** Tells the connections of this machine from those of the network. */
import type { IncomingMessage } from 'node:http';

/** Also takes an IPv4 address as a server on `::` reports it. */
export function isLoopbackAddress(address: string): boolean {
  return /^(localhost|::1|(::ffff:)?127(\.\d{1,3}){3})$/.test(address);
}

/** True for loopback, and for a Unix socket, which has no addresses. */
export function isFromThisMachine({ socket }: Pick<IncomingMessage, 'socket'>): boolean {
  const { remoteAddress, localAddress, destroyed } = socket;
  // A TCP socket has no remote address after a reset.
  if (remoteAddress === undefined) return localAddress === undefined && !destroyed;
  return isLoopbackAddress(remoteAddress);
}

/** The default of `isPeer`. It warns at the first connection that it refuses. */
export function onlyLocalPeers(): (request: IncomingMessage) => boolean {
  let hasWarned = false;
  return (request) => {
    if (isFromThisMachine(request)) return true;
    if (hasWarned) return false;
    hasWarned = true;
    const { remoteAddress = 'a connection' } = request.socket;
    console.warn(
      `rxraft: acceptPeers has refused ${remoteAddress}, because it admits only loopback. Give ` +
        'it the option isPeer, which can check a certificate, or set insecure: true if you ' +
        'trust all machines that can reach this port',
    );
    return false;
  };
}
