/** An error text can quote any record, so it needs the right to read all of them. */
import type { ErrorsRequest, PageAnswer } from '../../../../node/server/internal.js';
import { allKeys } from '../../../store/internal.js';
import type { Runtime } from '../../run/runtime.js';
import type { Admin } from '../admin.js';
import { maySeeSecrets } from '../secret-rights.js';

export function errorTexts(
  { state, statistics }: Runtime,
  { who, audit }: Admin,
  { kind, name }: ErrorsRequest,
): PageAnswer {
  const tally = statistics.find(kind, name);
  const label = tally ? `errors of ${kind} ${name}` : 'errors';
  const hasSecrets = state.secrets.prefixIn(allKeys) !== undefined;
  const refuse = (text: string): PageAnswer => {
    audit(who, label, 'forbidden');
    return { outcome: 'refused', text };
  };
  if (hasSecrets && !maySeeSecrets(who)) {
    return refuse('error texts may quote secret tables: log in with the role admin');
  }
  if (who.prefixes.length > 0) {
    return refuse('error texts may quote any record: log in with the right to all keys');
  }
  if (hasSecrets) audit(who, label, 'done');
  return { outcome: 'done', text: '', errors: tally?.errors() ?? [] };
}
