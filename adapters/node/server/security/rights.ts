/** What clients may do. */
import { errorMessage } from '../../../errors.js';
import type { NodeRequest } from '../../replica/protocol.js';
import { kindOf } from '../../replica/protocol.js';
import type { AccessRole, Identity } from '../../rpc/identity.js';
import { accessRoles } from '../../rpc/identity.js';

/** `metrics` allows only `/metrics`, and `routes` only the paths of `onRequest`. */
export const narrowRoles = ['metrics', 'routes'] as const;

/**
 * The owner of a certificate or token. With a narrow role it is no `Identity`, so the compiler
 * keeps it from all code that serves data.
 */
export interface Credential extends Omit<Identity, 'role'> {
  readonly role: AccessRole | (typeof narrowRoles)[number];
}

/** Null for a narrow role. */
export function asIdentity(client: Credential | null): Identity | null {
  return accessRoles.some((role) => role === client?.role) ? (client as Identity) : null;
}

export function takesPrefixes(role: Credential['role']): boolean {
  return role === 'read' || role === 'write';
}

/** Returns why the client may not make a request, or null. */
export type Authorize = (who: Identity, request: NodeRequest) => string | null;

/**
 * Parses a role and the prefixes of its keys, such as `write shop/ cart/`. In a prefix, `%20` is a
 * space. Null: invalid.
 */
export function parseRights(text: string): Pick<Credential, 'role' | 'prefixes'> | null {
  const [name, ...rest] = text.trim().split(/\s+/);
  const role = [...narrowRoles, ...accessRoles].find((each) => each === name);
  if (role === undefined) return null;
  if (rest.length > 0 && !takesPrefixes(role)) return null;
  try {
    return { role, prefixes: rest.map(decodeURIComponent) };
  } catch {
    return null;
  }
}

/** Returns why the client may not make this request, or null. Never throws. */
export function refuseRequest(
  who: Identity,
  request: NodeRequest,
  authorize: Authorize | undefined,
): string | null {
  const needed = kindOf(request).role;
  if (!includes(who.role, needed)) {
    return `${who.name} has the role ${who.role}, and ${request.type} needs ${needed}`;
  }
  // What a node sends in its own name comes from the program that runs it.
  if (who.role === 'node' || request.type === 'status') return null;
  try {
    return authorize?.(who, request) ?? null;
  } catch (error) {
    return `the rights of ${who.name} can't be checked: ${errorMessage(error)}`;
  }
}

export function includes(role: AccessRole, other: AccessRole): boolean {
  return accessRoles.indexOf(role) >= accessRoles.indexOf(other);
}
