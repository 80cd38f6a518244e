/** Authenticates, authorizes and audits requests. */
import type { IncomingMessage, Server } from 'node:http';
import { Server as TlsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Observable } from 'rxjs';
import { concatMap, EMPTY, timer } from 'rxjs';
import { ConfigError } from '../../../../lib/index.js';
import type { NodeId } from '../../../../lib/index.js';
import { errorMessage } from '../../../errors.js';
import type { NodeAnswer, NodeRequest } from '../../replica/protocol.js';
import type { Identity } from '../../rpc/identity.js';
import { anonymous } from '../../rpc/identity.js';
import type { Failure } from '../../rpc/protocol.js';
import type { Reply } from '../reply.js';
import type { Target } from '../request.js';
import type { AuditLabels } from './audit.js';
import { AuditLog } from './audit.js';
import { Certificates } from './certificates.js';
import { HandshakeLimit } from './handshake-limit.js';
import type { Authenticated } from './login.js';
import { Logins } from './login.js';
import type { Authorize, Credential } from './rights.js';
import { asIdentity, refuseRequest } from './rights.js';
import { Tokens } from './tokens.js';

export interface SecurityOptions {
  /**
   * The folder with the certificates of this node, as `rxraft certs` makes it. All connections are
   * encrypted, and clients need a certificate or a token. The files may be replaced while the node
   * runs. Default: neither.
   */
  readonly certs?: string | undefined;
  /**
   * A file with the tokens of clients. Each line has a token, the client's name, its role and any
   * prefixes, such as `TOKEN ann read shop/`. `# text` is a comment. In a prefix, write `%23` for
   * `#` and `%20` for a space. The node reads the file again every minute. Needs `certs`. Default:
   * only certificates.
   */
  readonly tokens?: string | undefined;
  /**
   * A file that gets a line of JSON for each change that a client has asked for, and for each
   * request without the necessary rights: who, from where, what, and the outcome. Never values.
   * The newest 256 MiB are kept, half of them in `FILE.1`. Default: no audit log.
   */
  readonly audit?: string | undefined;
}

/** What the node adds to the options. */
export interface SecurityRules {
  readonly id: NodeId;
  readonly port: number;
  readonly authorize: Authorize | undefined;
  readonly describe: AuditLabels | undefined;
  readonly onEvent: (event: SecurityEvent) => void;
}

export type SecurityEvent =
  /** The certificate of this node is no longer valid after this date. Reported every day. */
  | { readonly type: 'certificateExpires'; readonly until: Date }
  /** The certificate is unusable, or its authority expires. Reported every day. */
  | { readonly type: 'certificateWarning'; readonly text: string }
  /** New certificates or tokens are invalid. The node keeps the old ones. */
  | { readonly type: 'certsRefused'; readonly cause: string }
  /** The audit log can't be written any more. The node goes on. */
  | { readonly type: 'auditEnded'; readonly path: string; readonly cause: string };

/** How often the files are read again. */
const checkMs = 60_000;

const dayMs = 24 * 60 * 60 * 1000;
const warningDays = 30;

export class Security {
  /** Undefined: connections are not encrypted, and all clients have all rights. */
  readonly tls: Certificates | undefined;
  readonly handshakes = new HandshakeLimit();
  private readonly tokens: Tokens | undefined;
  private readonly logins: Logins | undefined;
  private readonly audit: AuditLog | undefined;
  private warnedAt = -Infinity;
  private lastFault = '';
  private auditFault: string | undefined;
  /** Open connections, each with its last request. */
  private readonly connections = new Map<Socket, Authenticated<Credential>>();

  /** Throws a ConfigError. */
  constructor(
    { certs, tokens, audit: path }: SecurityOptions,
    private readonly rules: SecurityRules,
  ) {
    const { id, port, describe, onEvent } = rules;
    if (certs === undefined && tokens !== undefined) {
      throw new ConfigError('tokens', 'they need certs, or they would be sent unencrypted');
    }
    if (certs !== undefined) {
      this.tls = new Certificates(certs);
      this.tls.checkNode(id);
      this.logins = new Logins(port);
      if (tokens !== undefined) this.tokens = new Tokens(tokens);
    }
    if (path === undefined) return;
    const onEnded = ({ message: cause }: Error): void => {
      this.auditFault = `stopped the audit log: can't write ${path} (${cause})`;
      onEvent({ type: 'auditEnded', path, cause });
    };
    this.audit = new AuditLog({ path, describe, onEnded });
  }

  /** See `Warnings`. */
  get warnings(): Record<'certificate' | 'authority' | 'renewal' | 'audit', string | undefined> {
    const { tls, lastFault } = this;
    const fault = tls?.fault;
    return {
      certificate: fault
        ? `has an unusable certificate: ${fault}`
        : expiryWarning('certificate', tls?.renewBefore),
      authority: expiryWarning('authority', tls?.authorityValidUntil),
      renewal: lastFault === '' ? undefined : `keeps its old certificates and tokens: ${lastFault}`,
      audit: this.auditFault,
    };
  }

  /** Returns null if the sender has neither a certificate nor a token of the cluster. */
  readonly credentialOf = (request: IncomingMessage): Credential | null => {
    if (this.tls === undefined) return anonymous(request.socket.remoteAddress);
    const who = this.authenticate(request);
    if (who === null) return null;
    const { connections } = this;
    const { socket } = request;
    if (!connections.has(socket)) {
      socket.once('close', () => connections.delete(socket));
      this.handshakes.onAuthenticated(socket);
    }
    connections.set(socket, { request, who });
    return who;
  };

  /** The same, but also null for a narrow role. */
  readonly identify = (request: IncomingMessage): Identity | null =>
    asIdentity(this.credentialOf(request));

  /** Audits a request that a narrow role does not allow, and says why. Null for other senders. */
  readonly refuseNarrow = (request: IncomingMessage): string | null => {
    const client = this.credentialOf(request);
    if (client === null || asIdentity(client) !== null) return null;
    // The rest of the path may be a secret, such as the id of a lease.
    const [start = '/'] = /^\/[\w.-]*/.exec(request.url ?? '') ?? [];
    this.recordLine(client, `${request.method ?? ''} ${start}`, 'forbidden');
    const { name, role } = client;
    const allowed = role === 'metrics' ? '/metrics' : "the program's own routes (onRequest)";
    return `the certificate or token of ${name} has the role ${role}, which allows only ${allowed}`;
  };

  /** Replies to a browser that logs in, and makes links for it. Null: the path is another one. */
  readonly login = (request: IncomingMessage, target: Target): Reply | null => {
    // Not by a session, which could renew itself.
    return this.logins?.reply(request, target, asIdentity(this.byCredentials(request))) ?? null;
  };

  /** Returns the answer to a request that the client may not make, or null. */
  refuse(who: Identity, request: NodeRequest, isForwarded = false): Failure | null {
    const isOfOther =
      this.tls !== undefined &&
      request.type === 'start' &&
      (isForwarded || who.name !== request.id);
    const text = isOfOther
      ? `${who.name} can't speak for ${request.id}`
      : refuseRequest(who, request, this.rules.authorize);
    return text === null ? null : { type: 'refused', reason: 'forbidden', text };
  }

  /** Writes a request to the audit log. `answer` is null when a stream starts. */
  record(who: Identity, request: NodeRequest, answer: NodeAnswer | Failure | null): void {
    try {
      this.audit?.record(who, request, answer);
    } catch {
      // A callback of the program has thrown. The state machine must not take that as a failure.
    }
  }

  /** The same for what a machine does outside of the node protocol. */
  recordLine(who: Credential, what: string, outcome: string): void {
    try {
      this.audit?.recordLine(who, what, outcome);
    } catch {
      // See `record`.
    }
  }

  /** Reads renewed files while it is subscribed. Emits nothing. */
  renewal$(server: Server): Observable<never> {
    if (this.tls === undefined) return EMPTY;
    return timer(0, checkMs).pipe(
      concatMap(() => {
        this.check(server);
        return EMPTY;
      }),
    );
  }

  close(): void {
    this.audit?.close();
  }

  private authenticate(request: IncomingMessage): Credential | null {
    return this.byCredentials(request) ?? this.logins?.identify(request) ?? null;
  }

  /** The owner of the token, or else of the certificate. */
  private byCredentials(request: IncomingMessage): Credential | null {
    return this.tokens?.identify(request) ?? this.tls?.credentialOf(request) ?? null;
  }

  private check(server: Server): void {
    const { tls, tokens, rules } = this;
    if (tls === undefined || !(server instanceof TlsServer)) return;
    const faults: string[] = [];
    const attempt = (reload: () => void): void => {
      try {
        reload();
      } catch (error) {
        faults.push(errorMessage(error));
      }
    };
    let isRevoked = false;
    attempt(() => {
      const renewed = tls.reload();
      ({ isRevoked } = renewed);
      if (renewed.isNew) server.setSecureContext(tls.serverOptions());
    });
    attempt(() => tokens?.reload());
    this.closeRevoked(isRevoked);
    const cause = faults.join('; ');
    if (cause !== '' && cause !== this.lastFault) rules.onEvent({ type: 'certsRefused', cause });
    this.lastFault = cause;
    const { validUntil: until } = tls;
    const now = Date.now();
    const { certificate, authority } = this.warnings;
    const text = authority ?? certificate;
    if (until === null || text === undefined || now - this.warnedAt < dayMs) return;
    this.warnedAt = now;
    if (expiryWarning('certificate', tls.renewBefore))
      rules.onEvent({ type: 'certificateExpires', until });
    if (authority ?? tls.fault) rules.onEvent({ type: 'certificateWarning', text });
  }

  /** Ends the sessions and connections of clients that have lost rights. */
  private closeRevoked(isAll: boolean): void {
    const isRevoked = (before: Credential, now: Credential | null): boolean =>
      isAll || JSON.stringify(now) !== JSON.stringify(before);
    this.logins?.revoke(({ who, request }) => isRevoked(who, this.byCredentials(request)));
    for (const [socket, { request, who }] of this.connections) {
      if (isRevoked(who, this.authenticate(request))) socket.destroy();
    }
  }
}

function expiryWarning(name: string, until: Date | null = null): string | undefined {
  if (until === null || until.getTime() - Date.now() > warningDays * dayMs) return undefined;
  return `needs a new ${name} before ${until.toISOString().slice(0, 10)}: see rxraft certs`;
}
