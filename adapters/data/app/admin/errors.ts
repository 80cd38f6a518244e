/** The refusals that only operators get. */
import type { AppState } from '../data/app-state.js';
import { timersTable } from '../data/layout.js';
import { forbiddenCode } from '../data/secrets.js';
import { AppError } from '../wire/errors.js';

export const adminCodes = {
  /** The role or the key prefixes of the operator do not allow it. */
  forbidden: forbiddenCode,
  /** There is no such table, record or timer. */
  missing: 'rxraft/missing',
  /** The record has changed since it was read, or its state does not allow it now. */
  conflict: 'rxraft/conflict',
  /** A migration fails at the record, and only a write with `ifRevision` corrects it. */
  needsRevision: 'rxraft/needs-revision',
  /** `--missing` finds a record that a trigger of the same import may have created. */
  displaced: 'rxraft/displaced',
  /** A trigger would change a table that an import has filled. */
  doubling: 'rxraft/doubling',
  /** The schema would drop a field. */
  unknownField: 'rxraft/unknown-field',
} as const;

export const keepUnknownHint = '. --keep-unknown stores unknown fields';

export function noSuchTable({ tables }: AppState, name: string): AppError {
  const names = [...tables.keys()].filter((each) => each !== timersTable).join(', ');
  const text = `there is no table ${JSON.stringify(name.slice(0, 64))}: the app has ${names}`;
  return new AppError(adminCodes.missing, text);
}
