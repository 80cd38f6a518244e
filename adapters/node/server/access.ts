/**
 * Decides which web pages may use a node. Every page in a browser on this machine can send requests
 * to a loopback address, so listening on it is no protection (cross-site requests, DNS rebinding).
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

export interface AccessRules {
  /** The origins of other pages that are allowed, such as `https://shop.example`. */
  readonly origins: readonly string[];
  /** The addresses of the nodes, and names that lead to them. Their own pages are allowed. */
  readonly addresses: () => readonly string[];
  /**
   * Clients need a certificate, so any host name is allowed: a browser would not accept the node's
   * certificate for the name of another page. Default false.
   */
  readonly isSecure?: boolean;
}

/**
 * Returns the reason if a request is refused, otherwise null. Programs send no `Origin` and are
 * allowed. In a DNS rebinding attack, a page resolves its own host name to this machine, and the
 * browser sends that name as `Host`. This is not possible with an IP address.
 */
export function refusePage(
  { origin, host = '' }: IncomingHttpHeaders,
  { origins, addresses, isSecure = false }: AccessRules,
): string | null {
  const known = addresses();
  const isOwnHost =
    isSecure || isOwn(hostName(host), [...known, ...origins.map(withoutScheme)].map(hostName));
  if (!isOwnHost) {
    const hint = 'use its IP address, or allow the name with --allow-host or the option hosts';
    return `this node does not serve the host ${JSON.stringify(hostName(host))}: ${hint}`;
  }
  if (origin === undefined || origins.includes(origin)) return null;
  const pages = [host, ...known].flatMap((each) => originsOf(each, isSecure));
  return pages.includes(origin)
    ? null
    : `pages of ${origin} need --allow-origin or the option origins`;
}

/**
 * Returns the reason if a page of another site opens or embeds a key, otherwise null. Such a page
 * can't read the reply, but could find out whether there is one. Its request has no `Origin`.
 * Browsers send `Sec-Fetch-Site` only to localhost and over https. To other addresses they send
 * `Upgrade-Insecure-Requests` when a page is opened, also by a person who types the address.
 */
export function refuseNavigation(headers: IncomingHttpHeaders): string | null {
  const isOpened = headers['upgrade-insecure-requests'] !== undefined;
  const site = headers['sec-fetch-site'] ?? (isOpened ? 'unknown' : 'none');
  // `refusePage` has checked the origin.
  if (headers.origin !== undefined || site === 'none' || site === 'same-origin') return null;
  return 'a browser can not open this path here: use the dashboard, or a program such as curl';
}

/** The name in `host:port`, in lower case. */
function hostName(host: string): string {
  return /^(.*?)(?::\d*)?$/.exec(host.toLowerCase())?.[1] ?? '';
}

/** Whether the name is an IP address, localhost or known. Browsers always send a name. */
function isOwn(name: string, names: readonly string[]): boolean {
  if (name === '' || name === 'localhost' || name.endsWith('.localhost')) return true;
  const inBrackets = /^\[(.*)\]$/.exec(name)?.[1];
  if (inBrackets !== undefined) return isIP(inBrackets) === 6;
  return isIP(name) === 4 || names.includes(name);
}

function originsOf(address: string, isSecure: boolean): readonly string[] {
  const local = address.replace(/^127\.0\.0\.1:/, 'localhost:');
  // A browser omits the default port.
  return [address, local].flatMap((each) => [
    // A page that was sent unencrypted may be forged.
    ...(isSecure ? [] : [`http://${each.replace(/:80$/, '')}`]),
    `https://${each.replace(/:443$/, '')}`,
  ]);
}

function withoutScheme(origin: string): string {
  return origin.replace(/^[a-z][a-z\d+.-]*:\/\//, '');
}

/** Pages of desktop apps can have their own scheme, for which `URL` returns the origin "null". */
const appOrigin = /^(?!file:)[a-z][a-z\d+.-]*:\/\/[^\s/?#@]+$/;

/** Returns an error message, or null for a valid origin. */
export function validateAllowedOrigin(text: string): string | null {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url !== null && /^https?:$/.test(url.protocol) && url.origin === text) return null;
  if (url?.origin === 'null' && appOrigin.test(text)) return null;
  return `${JSON.stringify(text)} is not an origin: write it as in https://cluster.example.org`;
}

/** Returns an error message, or null for a valid host name, with or without a port. */
export function validateAllowedHost(text: string): string | null {
  const url = `http://${text}`;
  if (URL.canParse(url) && new URL(url).host === text.toLowerCase()) return null;
  return `${JSON.stringify(text)} is not a host name: write it as in cluster.example.org`;
}

/** Compares two secrets in constant time. */
export function sameSecret(a: string, b: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}
