/**
 * Links with which browsers log in, and the cookies that they get for them. A restart of the node
 * ends its sessions.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Identity } from '../../rpc/identity.js';
import { unidentified } from '../../rpc/identity.js';
import type { Reply } from '../reply.js';
import { errorReply, jsonReply } from '../reply.js';
import type { Target } from '../request.js';

export const loginPath = '/dashboard/login';

const minuteMs = 60_000;
const linkMs = 5 * minuteMs;
const sessionMs = 12 * 60 * minuteMs;

/** A client, and the request in which it has sent its certificate or token. */
export interface Authenticated<Who = Identity> {
  readonly who: Who;
  readonly request: IncomingMessage;
}

export class Logins {
  private readonly links = new Secrets();
  private readonly sessions = new Secrets();
  private readonly cookie: string;

  /** Cookies are sent to all ports of a host, so their name has the port. */
  constructor(port: number) {
    this.cookie = `__Host-rxraft-${port}`;
  }

  /** Who has logged in with this browser, or null. */
  identify({ headers, socket }: IncomingMessage): Identity | null {
    const cookies = (headers.cookie ?? '').split(';').map((each) => each.trim());
    const own = cookies.find((each) => each.startsWith(`${this.cookie}=`));
    const owner = own === undefined ? null : this.sessions.find(own.slice(this.cookie.length + 1));
    return owner && { ...owner.who, address: socket.remoteAddress ?? '' };
  }

  /** Ends the links and sessions of clients that have lost rights. */
  revoke(isRevoked: (owner: Authenticated) => boolean): void {
    this.links.revoke(isRevoked);
    this.sessions.revoke(isRevoked);
  }

  /**
   * Replies to a POST with the path of a link for `who`, and to a GET of that path with a cookie.
   * Null: the request is for another path.
   */
  reply(request: IncomingMessage, { path, query }: Target, who: Identity | null): Reply | null {
    const { method } = request;
    if (path !== loginPath) return null;
    if (method === 'POST') {
      if (who === null) return errorReply(401, 'unidentified', unidentified);
      const code = this.links.add({ who, request }, linkMs);
      return jsonReply(200, { path: `${loginPath}?code=${code}` });
    }
    if (method !== 'GET') {
      return errorReply(405, 'noSuchMethod', `${loginPath} supports only GET, POST`, {
        allow: 'GET, POST',
      });
    }
    const owner = this.links.take(Buffer.from(query.get('code') ?? []).toString('latin1'));
    if (owner === null) {
      const text = 'a link works once, and for 5 minutes. Get a new one with: rxraft login';
      return errorReply(403, 'expired', text);
    }
    const value = `${this.cookie}=${this.sessions.add(owner, sessionMs)}`;
    const headers = {
      'content-type': 'text/html; charset=utf-8',
      'content-security-policy': "default-src 'none'",
      'referrer-policy': 'no-referrer',
      'set-cookie': `${value}; Path=/; Secure; HttpOnly; SameSite=Strict; Max-Age=${sessionMs / 1000}`,
    };
    // Not a redirect: a browser sends no strict cookie after one that began on another site.
    const body = '<!doctype html><meta http-equiv="refresh" content="0; url=/dashboard/">';
    return { status: 200, headers, body };
  }
}

/** The links and the sessions of one client. A further one replaces its oldest. */
const maxOfClient = 20;

/** Random texts, each of which stands for a client for some time. */
class Secrets {
  /** By digest, in the order of their end. */
  private readonly owners = new Map<string, Authenticated & { readonly endMs: number }>();

  add({ who, request }: Authenticated, validMs: number): string {
    const secret = randomBytes(24).toString('base64url');
    const own = [...this.owners].filter(([, owner]) => owner.who.name === who.name);
    if (own.length >= maxOfClient) this.owners.delete(own[0]?.[0] ?? '');
    this.owners.set(digestOf(secret), { who, request, endMs: performance.now() + validMs });
    return secret;
  }

  find(secret: string): Authenticated | null {
    const found = this.owners.get(digestOf(secret));
    return found !== undefined && performance.now() < found.endMs ? found : null;
  }

  revoke(isRevoked: (owner: Authenticated) => boolean): void {
    for (const [digest, owner] of this.owners) if (isRevoked(owner)) this.owners.delete(digest);
  }

  take(secret: string): Authenticated | null {
    const owner = this.find(secret);
    this.owners.delete(digestOf(secret));
    return owner;
  }
}

function digestOf(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}
