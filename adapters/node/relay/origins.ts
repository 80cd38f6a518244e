/** Decides which web pages may connect to a relay. */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { isLoopback } from '../rpc/address.js';

/** Programs send no origin. A page can't set any of these headers on a WebSocket. */
export function isAllowedOrigin(
  { headers, socket }: { readonly headers: IncomingHttpHeaders; readonly socket: object },
  origins: readonly string[],
  isOnLoopback: boolean,
): boolean {
  const { origin, host = '', 'x-forwarded-host': forwarded = host } = headers;
  if (origin === undefined || origins.includes(origin) || origins.includes('*')) return true;
  const page = urlOf(origin);
  if (page === null) return false;
  const [asked = ''] = String(forwarded).split(',', 1);
  const relay = urlOf(`${page.protocol}//${asked.trim()}`);
  if (relay === null) return false;
  // Behind a proxy, a public relay listens on loopback too, but is asked by another name.
  if (isOnLoopback && isLocal(page) && isLocal(relay)) return true;
  if (page.origin !== relay.origin) return false;
  if (page.protocol === 'https:') return true;
  // An unencrypted page may be forged, and any site can resolve its own name to this machine.
  const isSecure = 'encrypted' in socket || headers['x-forwarded-proto'] === 'https';
  return !isSecure && (isLocal(page) || isIP(hostOf(page)) !== 0);
}

function urlOf(text: string): URL | null {
  return /^https?:/.test(text) && URL.canParse(text) ? new URL(text) : null;
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '');
}

function isLocal(url: URL): boolean {
  return isLoopback({ host: hostOf(url) });
}
