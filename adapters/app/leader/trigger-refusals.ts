/** Refuses the writes that would make the results of a trigger wrong. */
import type { TableLayout } from '../data/layout.js';
import { guardMissingFields } from '../data/missing-fields.js';
import { fieldOf, hasFields } from '../data/rows.js';
import { absentAdvice } from '../data/trigger-status.js';
import type { StoredTrigger } from '../data/triggers.js';
import { findTrigger, undecidedText } from '../data/triggers.js';
import { plainValues } from '../model/users.js';
import { codes } from '../wire/errors.js';
import type { Draft } from './draft.js';
import { changeTrigger, triggersIn } from './trigger-entries.js';

/** Throws an AppError if a new trigger of the table has not said whether it gets a pass. */
export function requireBegun(draft: Draft, table: string): void {
  for (const trigger of draft.state.triggers.declared) {
    if (trigger.table !== table || trigger.existing !== undefined) continue;
    if (findTrigger(triggersIn(draft), trigger)) continue;
    draft.fail(codes.trigger, `the leader ${undecidedText(trigger)}`);
  }
}

/** For a change of its table under a leader that lacks the trigger. Throws an AppError. */
export function missInAbsence(draft: Draft, trigger: StoredTrigger): void {
  const { name, table } = trigger;
  miss(
    draft,
    trigger,
    `the leader lacks the trigger ${name} of ${table}: ${absentAdvice(trigger)}`,
  );
}

/** For a delete or a correction in a migration that runs no triggers. Throws an AppError. */
export function missInMigration(draft: Draft, trigger: StoredTrigger): void {
  const { name, table } = trigger;
  miss(
    draft,
    trigger,
    `the trigger ${name} would miss this change, because the migration of ${table} has ` +
      `triggers: 'none'. Give it 'writes', or run rxraft dismiss ${name} --allow-missed`,
  );
}

/**
 * Prepares a decoded record for a trigger, in place. Reading a field fails the write if the record
 * lacks a required one, or is stored without one whose default has changed: the trigger has seen or
 * may later see another value there.
 */
export function guardRow(
  draft: Draft,
  trigger: StoredTrigger,
  key: string,
  row: unknown,
  value: Uint8Array | null,
): void {
  const { state } = draft;
  const { name, table } = trigger;
  const layout = state.tables.get(table) as TableLayout;
  if (state.openMigration(layout) === undefined) guardMissingFields(layout, key, row);
  if (!hasFields(row)) return;
  for (const field of unstoredFields(state.triggers.disputedFields(trigger), value)) {
    const own = Object.getOwnPropertyDescriptor(row, field);
    if (own?.get !== undefined) continue;
    const text =
      `the default of ${table}.${field} has changed, and the trigger ${name} reads it in a ` +
      `record without that field: restore the default, or correct the results of the trigger ` +
      `and run rxraft dismiss ${name}`;
    let current: unknown = own?.value;
    Object.defineProperty(row, field, {
      configurable: true,
      enumerable: true,
      get: (): unknown => {
        miss(draft, trigger, text);
        return current;
      },
      set: (next: unknown): void => void (current = next),
    });
  }
}

/** Whether a write stores or drops a field whose default has changed since the trigger saw it. */
export function storesDisputedField(
  draft: Draft,
  trigger: StoredTrigger,
  old: Uint8Array | null,
  value: Uint8Array | null,
): boolean {
  const disputed = draft.state.triggers.disputedFields(trigger);
  return unstoredFields(disputed, old).join() !== unstoredFields(disputed, value).join();
}

/** Those of the fields that a stored record lacks. */
export function unstoredFields(
  fields: readonly string[],
  value: Uint8Array | null,
): readonly string[] {
  if (fields.length === 0 || value === null) return [];
  const stored = plainValues.decode(value);
  return fields.filter((field) => fieldOf(stored, field) === undefined);
}

/** A trigger that has missed changes before has no exact results to protect. */
function miss(draft: Draft, trigger: StoredTrigger, refusal: string): void {
  if (trigger.hasMissed) return;
  if (!trigger.isRemoved) draft.fail(codes.trigger, refusal);
  changeTrigger(draft, trigger, { hasMissed: true });
}
