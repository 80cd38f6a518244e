/** Who calls, and what one user may take of a node. */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { ConfigError } from '../../../../lib/index.js';
import { valueCodec } from '../../../codec/index.js';
import { freeze, isRecord } from '../../../codec/internal.js';
import type { App, Kind, Procedure } from './define.js';
import { procedureOf } from './procedures.js';
import { AppError, codes } from '../wire/errors.js';
import { plainData } from './plain-data.js';
import { parse, summaryOf } from './schema.js';

/** For all pages of one user on one node. */
export interface UserLimits {
  /** Default 64. */
  readonly connections: number;
  /** A longer frame closes its connection. Default 256 KiB. */
  readonly frameBytes: number;
  /** Further frames wait. A frame counts once for each 4 KiB. Default 2,000. */
  readonly framesPerSecond: number;
  /** Default 1,000. */
  readonly subscriptions: number;
  /** Default 256. */
  readonly pendingCommands: number;
  /** By one command, or by all live queries. A record counts once for each KiB. Default 50,000. */
  readonly recordsRead: number;
  /** In the cluster, each for about an hour. Fewer for long results. Default 100,000. */
  readonly requestIds: number;
}

const defaultLimits: UserLimits = {
  connections: 64,
  frameBytes: 256 << 10,
  framesPerSecond: 2000,
  subscriptions: 1000,
  pendingCommands: 256,
  recordsRead: 50_000,
  requestIds: 100_000,
};

/** Throws a ConfigError. */
export function userLimitsOf(given: Partial<UserLimits> = {}): UserLimits {
  for (const [name, limit] of Object.entries(given)) {
    if (name in defaultLimits && limit >= 1) continue;
    const names = Object.keys(defaultLimits).join(', ');
    throw new ConfigError(`userLimits.${name}`, `give a number from 1 for one of ${names}`);
  }
  return { ...defaultLimits, ...given };
}

export function limitError(limits: UserLimits, name: keyof UserLimits): AppError {
  return new AppError(codes.limit, `the limit userLimits.${name} of ${limits[name]} is reached`);
}

export const plainValues = valueCodec<unknown>();

export interface Caller {
  /** Null: the server calls in its own name. */
  readonly user: unknown;
  readonly encodedUser: Uint8Array;
  /** JSON. */
  readonly id: string;
  /** What `digestOfFields` returns for the user. */
  readonly fields?: string | undefined;
  /** The server itself, which reaches internal commands and queries. */
  readonly isTrusted: boolean;
  /** An operator whose query must not read secret tables, or share the results of others. */
  readonly isBelowAdmin?: boolean;
}

/** May be the whole user. Throws what the option `userId` throws. */
export function identityOf(app: App, user: unknown): unknown {
  return app.userId?.(user) ?? (user as { id?: unknown } | null)?.id ?? user;
}

/**
 * Without the option `userId`, two users may have the same `id`, as in two tenants. This digest of
 * their other fields tells them apart. Empty: there are none. Undefined: the id suffices.
 */
export function digestOfFields(app: App, user: unknown): string | undefined {
  if (app.userId !== undefined || identityOf(app, user) === user) return undefined;
  const others = Object.entries(user as object).filter(
    ([name, value]) => name !== 'id' && value !== undefined,
  );
  if (others.length === 0) return '';
  const encoded = plainValues.encode(withOneOrder(Object.fromEntries(others)));
  return bytesToHex(sha256(encoded).subarray(0, 8));
}

/** Differs between callers that may be different users. Their limits are kept under it. */
export function userKeyOf({ id, fields = '' }: Caller): string {
  return id + fields;
}

/** Runs the schema first, so `z.object` strips other fields. Throws a TypeError if it fails. */
export function callerOf(app: App, given: unknown, isTrusted: boolean): Caller {
  const invalid = (issue: string): TypeError => new TypeError(`the user is invalid: ${issue}`);
  const { data: user, issues } = plainData(parse(app.user, given, invalid), 'user');
  if (issues.length > 0) {
    throw invalid(`${summaryOf(issues)[0]}. Pass only its data, or let its schema strip the rest`);
  }
  const id = identityOf(app, user);
  const encodedUser = plainValues.encode(user);
  const copy = freeze(plainValues.decode(encodedUser));
  const fields = digestOfFields(app, copy);
  return {
    user: copy,
    encodedUser,
    id: JSON.stringify(id ?? null, withSortedFields),
    fields,
    isTrusted,
  };
}

/** The server, for a user that was checked before. */
export function serverFor(user: unknown): Caller {
  return { user, encodedUser: plainValues.encode(user), id: '', isTrusted: true };
}

/** Throws an AppError, which is the same for an internal procedure as for none. */
export function reachable(
  app: App,
  kind: Kind,
  name: string,
  { user, isTrusted }: Pick<Caller, 'user' | 'isTrusted'>,
): Procedure {
  const found = procedureOf(app, name);
  if (found?.kind !== kind || !(found.isPublic || isTrusted)) {
    throw new AppError(codes.notFound, `there is no ${kind} ${JSON.stringify(name.slice(0, 64))}`);
  }
  if (user !== null || !found.isPublic) return found;
  throw new AppError(codes.unauthenticated, `${name} needs a user: call it with as(user)`);
}

/** Sorts the fields at each level, and keeps the types that JSON would lose. */
function withOneOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withOneOrder);
  if (typeof value !== 'object' || value === null || !isRecord(value)) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([name, item]) => [name, withOneOrder(item)]));
}

function withSortedFields(_: string, value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
