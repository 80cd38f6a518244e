/** Keeps a trigger from reading another default than it has seen. See data/seen-defaults.ts. */
import type { Key, StoredRecord } from '../../../store/internal.js';
import { valueOf } from '../../../store/internal.js';
import type { IndexLayout, TableLayout } from '../../data/layout.js';
import { guardMissingFields } from '../../data/missing-fields.js';
import type { ReadGuard } from '../../data/reader.js';
import { fieldOf, hasFields, isSameRow } from '../../data/rows.js';
import type { Comparison, SeenFields } from '../../data/seen-defaults.js';
import type { StoredTrigger, TriggerId } from '../../data/triggers.js';
import { findTrigger } from '../../data/triggers.js';
import { plainValues } from '../../model/users.js';
import type { Draft } from '../draft.js';
import { changeTrigger, triggersIn } from './trigger-entries.js';
import { miss } from './trigger-refusals.js';

/** For what one run of a trigger reads through `db`. */
export class DefaultsGuard implements ReadGuard {
  private readonly comparisons = new Map<string, Comparison>();

  constructor(
    private readonly draft: Draft,
    private readonly trigger: TriggerId,
  ) {}

  onRow(table: TableLayout, row: unknown, record: StoredRecord): void {
    const { changed, stored } = this.compare(table.name);
    if (changed.length === 0) return;
    const fields = [...stored, ...unstoredFields(changed, valueOf(record))];
    guardFields(this.draft, entryOf(this.draft, this.trigger), table.name, row, fields);
  }

  onIndex(table: TableLayout, { fields }: IndexLayout): void {
    // An unchanged program has stored the default of its schema in each record that it has written.
    const { seen, changed } = this.compare(table.name);
    const [field] =
      seen.find(
        ([each, digest]) =>
          digest !== 'unapplied' && changed.includes(each) && fields.includes(each),
      ) ?? [];
    if (field === undefined) return;
    const entry = entryOf(this.draft, this.trigger);
    miss(this.draft, entry, refusalOf(this.draft, entry, table.name, field));
  }

  private compare(table: string): Comparison {
    let comparison = this.comparisons.get(table);
    if (comparison !== undefined) return comparison;
    comparison = noteUse(this.draft, entryOf(this.draft, this.trigger), table);
    this.comparisons.set(table, comparison);
    return comparison;
  }
}

/**
 * Prepares `before` or `after` for a trigger, in place. Reading a field fails the write if the
 * record lacks a required one, or may have its value from a default that the trigger has not seen.
 */
export function guardRow(
  draft: Draft,
  trigger: StoredTrigger,
  key: string,
  row: unknown,
  value: Uint8Array | null,
  isInsert = false,
): void {
  if (value === null) return;
  const { state } = draft;
  const layout = state.tables.get(trigger.table) as TableLayout;
  if (state.openMigration(layout) === undefined) guardMissingFields(layout, key, row);
  const { stored } = noteUse(draft, trigger, layout.name);
  const unstored = unstoredFields(state.triggers.disputedFields(trigger), value);
  guardFields(draft, trigger, layout.name, row, isInsert ? unstored : [...stored, ...unstored]);
}

/**
 * For each write. A program that writes back what it has read stores the new default, and the
 * record then no longer shows that a trigger has seen another value.
 */
export function noteStoredDefaults(
  draft: Draft,
  { name: table, prefix }: TableLayout,
  id: Key,
  replaced: StoredRecord | null,
  value: Uint8Array | null,
): void {
  if (value === null) return;
  const { tables, triggers, store } = draft.state;
  for (const trigger of triggersIn(draft)) {
    if (triggers.changedIn(trigger, table).length === 0) continue;
    const { seen, changed, stored } = triggers.compare(trigger, table);
    // The command may have deleted the record before it set it again.
    const earlier = replaced ?? store.keys.get(prefix + id);
    const old = earlier && valueOf(earlier);
    const defaults = new Map(tables.get(table)?.defaults);
    const record = plainValues.decode(value);
    const fields = unstoredFields(changed, old).filter(
      (field) => defaults.has(field) && isSameRow(fieldOf(record, field), defaults.get(field)),
    );
    if (fields.every((field) => stored.includes(field))) continue;
    const marked = fields.map((field) => [field, 'stored'] as const);
    note(draft, trigger, table, [...new Map([...seen, ...marked])]);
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

/** `trigger` may be older than the writes of the draft. */
function noteUse(draft: Draft, trigger: StoredTrigger, table: string): Comparison {
  const { triggers } = draft.state;
  const known = triggers.compare(trigger, table);
  if (!known.isNew && known.changed.length === 0) return known;
  const comparison = triggers.compare(entryOf(draft, trigger), table);
  if (comparison.isNew) note(draft, trigger, table, comparison.seen);
  return comparison;
}

function note(draft: Draft, trigger: TriggerId, table: string, fields: SeenFields): void {
  const seen = new Map(entryOf(draft, trigger).seen).set(table, fields);
  changeTrigger(draft, trigger, { seen: [...seen] });
}

function entryOf(draft: Draft, trigger: TriggerId): StoredTrigger {
  return findTrigger(triggersIn(draft), trigger) as StoredTrigger;
}

function guardFields(
  draft: Draft,
  trigger: StoredTrigger,
  table: string,
  row: unknown,
  fields: readonly string[],
): void {
  if (!hasFields(row)) return;
  for (const field of fields) {
    const own = Object.getOwnPropertyDescriptor(row, field);
    if (own?.get !== undefined) continue;
    let current: unknown = own?.value;
    Object.defineProperty(row, field, {
      configurable: true,
      enumerable: true,
      get: (): unknown => {
        miss(draft, trigger, refusalOf(draft, trigger, table, field));
        return current;
      },
      set: (next: unknown): void => void (current = next),
    });
  }
}

function refusalOf(draft: Draft, trigger: StoredTrigger, table: string, field: string): string {
  const { name } = trigger;
  const isStored = draft.state.triggers.compare(trigger, table).stored.includes(field);
  const cause = isStored
    ? 'old records have been stored with it'
    : 'old records may lack the field';
  return (
    `the default of ${table}.${field} has changed, ${cause}, and the trigger ${name} reads it: ` +
    `${isStored ? '' : 'restore the default, or '}correct the results of the trigger and run ` +
    `rxraft dismiss ${name}`
  );
}
