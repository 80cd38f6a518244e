/** What clients may do. */
import { errorMessage } from '../../errors.js';
import type { NodeRequest } from '../../replica/protocol.js';
import { kindOf } from '../../replica/protocol.js';
import type { AccessRole, Identity } from '../../rpc/identity.js';
import { accessRoles } from '../../rpc/identity.js';

/** Returns why the client may not make a request, or null. */
export type Authorize = (who: Identity, request: NodeRequest) => string | null;

/**
 * Parses a role and the prefixes of its keys, such as `write shop/ cart/`. In a prefix, `%20` is a
 * space. Null: invalid.
 */
export function parseRights(text: string): Pick<Identity, 'role' | 'prefixes'> | null {
  const [name, ...rest] = text.trim().split(/\s+/);
  const role = accessRoles.find((each) => each === name);
  if (role === undefined) return null;
  // Members and snapshots belong to no key.
  if (rest.length > 0 && includes(role, 'admin')) return null;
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
