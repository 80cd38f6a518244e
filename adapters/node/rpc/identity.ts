/** Who sends a request, and what this client may do. */
import * as v from 'valibot';
import { DecodeError } from '../../codec/index.js';

/** Each role includes those before it. */
export const accessRoles = ['read', 'write', 'admin', 'node'] as const;

/**
 * `read`: keys or the state, and the status. `write`: changes of them. `admin`: members, the leader
 * and snapshots. `node`: Raft messages, and requests that a node forwards for a client.
 */
export type AccessRole = (typeof accessRoles)[number];

export interface Identity {
  /** The name in its certificate, or of its token. */
  readonly name: string;
  readonly role: AccessRole;
  /** The client may use only keys that begin with one of these. Empty: all keys. */
  readonly prefixes: readonly string[];
  /** The IP address from which the client has connected. */
  readonly address: string;
}

/** Any client of a node without certificates. It may be another node. */
export function anonymous(address = ''): Identity {
  return { name: 'anonymous', role: 'node', prefixes: [], address };
}

/** The answer to a client without an identity. */
export const unidentified =
  'this node needs a certificate or a token of its cluster; a browser, a link of rxraft login';

const schema = v.strictTuple([
  v.string(),
  v.picklist(accessRoles),
  v.array(v.string()),
  v.string(),
]);

const encoded = new WeakMap<Identity, string>();

/** The text in a forwarded request. */
export function encodeIdentity(who: Identity): string {
  const known = encoded.get(who);
  if (known !== undefined) return known;
  const text = JSON.stringify([who.name, who.role, who.prefixes, who.address]);
  encoded.set(who, text);
  return text;
}

/** Throws a DecodeError. */
export function decodeIdentity(text: string): Identity {
  try {
    const [name, role, prefixes, address] = v.parse(schema, JSON.parse(text));
    return { name, role, prefixes, address };
  } catch (cause) {
    throw new DecodeError('a forwarded request has no valid identity', { cause });
  }
}
