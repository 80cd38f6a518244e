/** Secret keys on the node's port: they need the role `admin`, and the audit log hides them. */
import { createHash } from 'node:crypto';
import { DecodeError } from '../../../codec/index.js';
import { auditLabelsWith, rangesOfRequest } from '../../key-value/internal.js';
import type { HostOptions } from '../../../node/server/internal.js';
import type { Identity } from '../../../node/rpc/internal.js';
import { includes as includesRole } from '../../../node/server/internal.js';
import type { Key, Range } from '../../store/internal.js';
import { allKeys, onlyKey, toBytes } from '../../store/internal.js';
import type { Secrets } from '../data/secrets.js';

type NodeRequest = Parameters<typeof rangesOfRequest>[0];

export function maySeeSecrets({ role }: Identity): boolean {
  return includesRole(role, 'admin');
}

/** Returns why the client may not use all keys of this range, or null. */
export function refuseSecrets(secrets: Secrets, who: Identity, range: Range): string | null {
  const prefix = maySeeSecrets(who) ? undefined : secrets.prefixIn(range);
  if (prefix === undefined) return null;
  const rule = prefix.endsWith('/')
    ? `the secret table ${prefix.slice(0, -1)} needs admin`
    : 'in an app with secret tables, timers and the other keys of rxraft need admin';
  const advice = range.start.startsWith(prefix) ? '' : ': ask for one table at a time';
  return `${who.name} has the role ${who.role}, and ${rule}${advice}`;
}

/**
 * A secret key may itself be a token, so a digest replaces what follows its table. A reader of the
 * log can still find a short key by trying all candidates.
 */
export function auditedKey(secrets: Secrets, key: Key): Key {
  const start = key.slice(0, key.indexOf('/') + 1 || key.length);
  if (start === key || secrets.prefixIn(onlyKey(key)) === undefined) return key;
  const digest = createHash('sha256').update(toBytes(key.slice(start.length)));
  return `${start}sha256:${digest.digest('hex').slice(0, 16)}`;
}

/** For the raw reads and watches of the store, over HTTP and WebSockets. */
export function rawRules(secrets: Secrets): Pick<HostOptions, 'withhold' | 'describe'> {
  const secretRangeOf = (request: NodeRequest): Range | undefined => {
    const isSecret = (range: Range): boolean => secrets.prefixIn(range) !== undefined;
    const isRead = ['query', 'subscribe', 'watch'].includes(request.type);
    return isRead && isSecret(allKeys) ? readRanges(request).find(isSecret) : undefined;
  };
  return {
    withhold: (who, request) => {
      const range = maySeeSecrets(who) ? undefined : secretRangeOf(request);
      return range === undefined ? null : refuseSecrets(secrets, who, range);
    },
    describe: {
      ...auditLabelsWith((key) => auditedKey(secrets, key)),
      isSecret: (request) => secretRangeOf(request) !== undefined,
    },
  };
}

/** A request that names no keys, such as that for the log, counts as one for all. */
function readRanges(request: NodeRequest): Range[] {
  try {
    return rangesOfRequest(request);
  } catch (error) {
    if (error instanceof DecodeError) return [allKeys];
    throw error;
  }
}
