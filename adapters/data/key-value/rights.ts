/** The keys of a request: who may use them, and their lines in the audit log. */
import { textCodec } from '../../codec/index.js';
import type { NodeRequest } from '../../node/replica/internal.js';
import type { Identity } from '../../node/rpc/internal.js';
import type { AuditLabels } from '../../node/server/internal.js';
import { printable, printableWord } from '../../codec/internal.js';
import type { Check, Key, Operation, Range } from '../store/internal.js';
import {
  allKeys,
  onlyKey,
  rangesOf,
  stepName,
  toBytes,
  toKey,
  withPrefix,
} from '../store/internal.js';
import type { Request } from './protocol.js';
import { toStoreAnswer, toStoreRequest } from './protocol.js';
import { watchedRange } from './watch.js';

/**
 * Returns why this client may not use the keys of a request, or null. Throws a DecodeError for a
 * request that has no key.
 */
export function refuseKeys({ name, prefixes }: Identity, request: NodeRequest): string | null {
  // An index shows nothing that the status does not.
  if (prefixes.length === 0 || request.type === 'readIndex') return null;
  const allowed = prefixes.map((prefix) => withPrefix(toKey(textCodec.encode(prefix))));
  const isAllowed = (used: Range): boolean =>
    allowed.some(({ start, end }) => start <= used.start && used.end <= end);
  const asked = toStoreRequest(request);
  if (usedRanges(asked).every(isAllowed)) return null;
  const rule = `${name} may use only keys that begin with ${prefixes.join(' or ')}`;
  if (asked.type !== 'transaction') return rule;
  for (const list of ['checks', 'operations'] as const) {
    const steps = asked.transaction[list];
    const at = steps.findIndex(
      (step) => !rangesOf({ checks: [], operations: [], [list]: [step] }).every(isAllowed),
    );
    if (at >= 0 && steps.length > 1) return `${stepName(list, at)}: ${rule}`;
  }
  return rule;
}

/** Throws a DecodeError for a request that has no key. */
export function rangesOfRequest(request: NodeRequest): Range[] {
  return usedRanges(toStoreRequest(request));
}

function usedRanges(request: Request): Range[] {
  if (request.type === 'transaction') return rangesOf(request.transaction);
  if (request.type === 'watch') return [watchedRange(request)];
  const named = request.type === 'command' ? request.command : request;
  return [onlyKey(toKey(named.key))];
}

export const auditLabels: AuditLabels = auditLabelsWith((key) => key);

/** Without values, and without the ids of leases. `shown` returns what a line has for a key. */
export function auditLabelsWith(shown: (key: Key) => Key): AuditLabels {
  return {
    request: (request) => {
      const asked = toStoreRequest(request);
      if (asked.type === 'transaction') {
        const { checks, operations } = asked.transaction;
        return [...checks, ...operations]
          .filter(isAudited)
          .map((step) => describeStep(step, shown));
      }
      const named = asked.type === 'command' ? asked.command : asked;
      return `${named.type} ${printable(toBytes(shown(toKey(named.key))))}`;
    },
    result: (result) => {
      const { type } = toStoreAnswer({ type: 'result', result });
      return type === 'committed' ? 'done' : type === 'checkFailed' ? 'conflict' : type;
    },
  };
}

/** Renewals would push all other lines out of the log. The expiry of a key gets no line either. */
function isAudited(step: Check | Operation): boolean {
  return !('type' in step) || step.type !== 'renew';
}

function describeStep(step: Check | Operation, shown: (key: Key) => Key): string {
  const type = 'type' in step ? step.type : 'check';
  if ('key' in step) return `${type} ${printable(toBytes(shown(step.key)))}`;
  if (!('range' in step)) return type;
  const { start, end } = step.range;
  const upTo = end === allKeys.end ? '' : ` to before ${printableWord(toBytes(shown(end)))}`;
  const verb = type === 'deleteSome' ? 'deleteRange' : type;
  return `${verb} from ${printableWord(toBytes(shown(start)))}${upTo}`;
}
