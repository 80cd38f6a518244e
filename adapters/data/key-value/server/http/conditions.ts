/** Conditions on the value of a key: those of RFC 9110, §13, and those in the query. */
import { createHash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { NotApplied } from '../../../../errors.js';
import type { RouteRequest } from '../../../../node/server/internal.js';
import type { Condition } from '../../../store/internal.js';

const entityTag = /(?:W\/)?"[\x21\x23-\x7e\x80-\xff]*"/g;

/** Equal values have equal tags, on every node. */
export function etagOf(value: Uint8Array): string {
  return `"${createHash('sha256').update(value).digest('base64url')}"`;
}

/** The first header that does not hold (§13.2.2), or null. An absent key has no `etag`. */
export function failedHeader(
  { 'if-match': match, 'if-none-match': noneMatch }: IncomingHttpHeaders,
  etag: string | undefined,
): 'if-match' | 'if-none-match' | null {
  if (etag === undefined) return match === undefined ? null : 'if-match';
  const has = (list: string, tags: readonly string[]): boolean =>
    list === '*' || (list.match(entityTag) ?? []).some((tag) => tags.includes(tag));
  if (match !== undefined && !has(match, [etag])) return 'if-match';
  return noneMatch !== undefined && has(noneMatch, [etag, `W/${etag}`]) ? 'if-none-match' : null;
}

/** The condition of a write. `byTag`: it needs the current value. Throws a NotApplied. */
export function conditionOf({ headers, query }: RouteRequest): Condition | 'byTag' {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  const given = [match ?? noneMatch, query.get('if'), query.get('if-absent')];
  if (given.filter((each) => each !== undefined).length > 1) {
    throw new NotApplied(
      'give one of if=VALUE, if-absent, and the headers If-Match or If-None-Match',
    );
  }
  if (![match, noneMatch].every(isValid)) {
    throw new NotApplied(
      'If-Match, If-None-Match: give *, or ETags in quotes, as a GET returns them',
    );
  }
  if (match !== undefined || (noneMatch ?? '*') !== '*') return 'byTag';
  return query.get('if') ?? (query.has('if-absent') || noneMatch === '*' ? 'absent' : null);
}

/** A write must not ignore its condition. Throws a NotApplied. */
export function refuseConditions({ headers }: RouteRequest): void {
  if ((headers['if-match'] ?? headers['if-none-match']) === undefined) return;
  throw new NotApplied('If-Match and If-None-Match apply to one key: use the checks of POST /txn');
}

function isValid(list = '*'): boolean {
  return list === '*' || (list.includes('"') && /^[ \t,]*$/.test(list.replace(entityTag, '')));
}
