/**
 * The certificates of a node or a client, from a folder: `ca.pem` has the trusted authorities,
 * `node.pem` and `node.key` the own certificate and its key. The subject says who has it:
 *
 *     O=rxraft, OU=node, CN=n1              speaks for the node n1
 *     O=rxraft, OU=write shop/, CN=web      may write keys that begin with shop/
 *
 * `O` is the same for all nodes and clients of a cluster, so that clusters can share an authority.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { PeerCertificate, TlsOptions } from 'node:tls';
import { TLSSocket } from 'node:tls';
import { WebSocket } from 'ws';
import { ConfigError } from '../../../../lib/index.js';
import type { NodeId } from '../../../../lib/index.js';
import { lookup } from '../../../network/websocket/internal.js';
import type { DialTls, PeerTls } from '../../../network/websocket/internal.js';
import type { WebSocketClass } from '../../rpc/connection.js';
import type { Identity } from '../../rpc/identity.js';
import type { CertificateFiles } from './certificate-files.js';
import { faultOf, isRenewalDue, readCertificateFiles, subjectOf } from './certificate-files.js';
import type { Credential } from './rights.js';
import { asIdentity, parseRights } from './rights.js';

export { ConfigError } from '../../../../lib/index.js';

const minVersion = 'TLSv1.3';

export class Certificates implements PeerTls {
  private files: CertificateFiles;
  /** Whom the certificates of connections name, and when these expire. */
  private readonly identities = new WeakMap<Socket, { who: Credential | null; until: number }>();

  /** `token`: identifies a client without a certificate. Throws a ConfigError. */
  constructor(
    private readonly folder: string,
    private readonly token?: string,
  ) {
    this.files = readCertificateFiles(folder);
  }

  /** When the own certificate expires. Null: there is none. */
  get validUntil(): Date | null {
    return this.files.own?.until ?? null;
  }

  /** `validUntil` in the last part of the certificate's life, and null before. */
  get renewBefore(): Date | null {
    return isRenewalDue(this.files) ? this.validUntil : null;
  }

  /** When the first of the authorities above the own certificate expires. */
  get authorityValidUntil(): Date | null {
    return this.files.own?.authority?.until ?? null;
  }

  /** Why nodes would refuse the own certificate now, or null. */
  get fault(): string | null {
    return faultOf(this.files);
  }

  /** Throws a ConfigError if nodes would refuse the certificate, and there is no token. */
  checkClient(): this {
    const { fault, token } = this;
    if (fault !== null && !token) throw new ConfigError('certs', fault);
    return this;
  }

  /** Throws a ConfigError unless the certificate is that of this node. */
  checkNode(id: NodeId): void {
    const { own } = this.files;
    if (own?.subject.rights === 'node' && own.subject.name === id) return;
    if (own?.subject.name === id) {
      throw new ConfigError('certs', `${own.path} has OU=${own.subject.rights}, but needs OU=node`);
    }
    const found =
      own === null ? 'no node.pem or tls.crt' : `the certificate of ${own.subject.name}`;
    const needed = `but needs that of the node ${id}: see rxraft certs`;
    throw new ConfigError('certs', `${this.folder} has ${found}, ${needed}`);
  }

  /**
   * Reads the folder again. Returns whether the files are new, and whether an authority is not
   * trusted any more. Throws a ConfigError.
   */
  reload(): { readonly isNew: boolean; readonly isRevoked: boolean } {
    const files = readCertificateFiles(this.folder);
    const [owner, before] = [files, this.files].map(({ own }) => own?.subject.name ?? 'no name');
    if (owner !== before) {
      throw new ConfigError('certs', `${this.folder} has the certificate of ${owner} now`);
    }
    const isNew = files.ca !== this.files.ca || files.own?.cert !== this.files.own?.cert;
    const isRevoked = this.files.authorities.some((each) => !files.authorities.includes(each));
    // A bad renewal must not replace a certificate that works, but a revocation always counts.
    const fault = isRevoked || this.fault !== null ? null : faultOf(files);
    if (fault !== null) throw new ConfigError('certs', fault);
    if (isNew) this.files = files;
    return { isNew, isRevoked };
  }

  /** For the server of a node. Clients without a certificate can connect, to send a token. */
  serverOptions(): TlsOptions {
    return { ...this.context, requestCert: true, rejectUnauthorized: false };
  }

  /**
   * For a connection to this node, or with null to any node of the cluster. The name in the
   * server's certificate counts, not its address, because addresses change.
   */
  dial(to: NodeId | null = null): DialTls {
    const { own } = this.files;
    const checkServerIdentity = (host: string, { subject }: PeerCertificate): Error | undefined => {
      const found = subjectOf(subject);
      const isNode = found?.rights === 'node' && (to === null || found.name === to);
      const isSameCluster = own === null || found?.organization === own.subject.organization;
      if (isNode && isSameCluster) return undefined;
      const needed = to === null ? 'a node of this cluster' : `the node ${to}`;
      return new Error(`${host} has no certificate of ${needed}`);
    };
    const headers = this.token && { headers: { authorization: `Bearer ${this.token.trim()}` } };
    return { ...this.context, ...headers, checkServerIdentity };
  }

  /** The node at the other end of a connection, or null. */
  peerOf(request: IncomingMessage): NodeId | null {
    const who = this.identify(request);
    return who?.role === 'node' ? who.name : null;
  }

  /** Whom the client's certificate names. Null also for the roles `metrics` and `routes`. */
  identify(request: IncomingMessage): Identity | null {
    return asIdentity(this.credentialOf(request));
  }

  /** Whom the client's certificate names, or null. */
  credentialOf({ socket }: IncomingMessage): Credential | null {
    const known = this.identities.get(socket) ?? this.identityOf(socket);
    this.identities.set(socket, known);
    return Date.now() < known.until ? known.who : null;
  }

  private identityOf(socket: Socket): { who: Credential | null; until: number } {
    const none = { who: null, until: 0 };
    if (!(socket instanceof TLSSocket) || !socket.authorized) return none;
    // Node also authorizes a resumed session that had no certificate. Null: the socket is closed.
    const certificate = socket.getPeerCertificate() as Partial<PeerCertificate> | null;
    const found = subjectOf(certificate?.subject);
    if (found?.organization !== this.files.own?.subject.organization) return none;
    const rights = found && parseRights(found.rights);
    if (!rights) return none;
    const who = { name: found.name, ...rights, address: socket.remoteAddress ?? '' };
    return { who, until: Date.parse(certificate?.valid_to ?? '') };
  }

  private get context(): Pick<DialTls, 'ca' | 'cert' | 'key' | 'minVersion'> {
    const { ca, own } = this.files;
    return { ca, minVersion, ...(own && { cert: own.cert, key: own.key }) };
  }
}

/**
 * The `webSocket` of `client`, `observe` and `keyValueClient` on Node, for nodes with certificates.
 * `folder` is that of the client, as `rxraft certs` makes it; with a `token`, its `ca.pem` is
 * enough. Each new connection reads the folder again, so a renewed certificate needs no restart.
 * Throws a ConfigError.
 *
 * @example
 * ```ts
 * import { certifiedWebSocket } from 'rxraft/certificates';
 * import { keyValueClient } from 'rxraft/key-value';
 *
 * // The folder comes from: rxraft certs ./certs --peers … --client 'web=write shop/'
 * const webSocket = certifiedWebSocket('./certs/web');
 * const store = keyValueClient(['10.0.0.1:7101', '10.0.0.2:7101'], { webSocket });
 * await store.put('shop/2', 'open');
 * store.close();
 * ```
 */
export function certifiedWebSocket(folder: string, token?: string): WebSocketClass {
  const certificates = new Certificates(folder, token);
  return class extends WebSocket {
    constructor(url: string, protocol: string) {
      try {
        certificates.reload();
      } catch {
        // The files are being replaced. The old ones may still be valid.
      }
      const options = { ...certificates.dial(), lookup };
      super(url.replace(/^ws:/, 'wss:'), protocol, options);
    }
  };
}
