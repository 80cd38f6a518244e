/**
 * The data names its triggers, at `$triggers`. A trigger begins with the transaction that adds its
 * name. A write that would pass it by is refused, unless an operator has dismissed the trigger.
 * This file reads those entries, and leader/triggers/trigger-entries.ts writes them.
 */
import type { Key, StoredRecord } from '../../store/internal.js';
import { valueOf, withPrefix } from '../../store/internal.js';
import type { AppState } from './app-state.js';
import { ownKeys } from './layout.js';
import type { Reader } from './reader.js';
import type { Comparison, SeenDefault, SeenFields, SeenTables } from './seen-defaults.js';
import { TableDefaults } from './seen-defaults.js';
import type { App } from '../model/define.js';
import { isMarked } from './chain.js';
import { requireTriggerModes } from '../model/migration.js';
import { namesOf } from '../model/procedures.js';
import { plainValues } from '../model/users.js';
import type { DeclaredTrigger, Trigger } from '../model/trigger.js';
import { triggersOf } from '../model/trigger.js';
import type { TriggerState } from '../model/trigger-state.js';

/** With another name or table, it is another trigger. */
export type TriggerId = Pick<DeclaredTrigger, 'name' | 'table'>;

type Digests = readonly (readonly [field: string, digest: number])[];

export interface StoredTrigger extends TriggerId {
  readonly pass: 'none' | 'open' | 'complete';
  readonly hasMissed: boolean;
  /** An operator lets it miss changes. The entry stays, so that no pass runs twice. */
  readonly isRemoved: boolean;
  /** The time of `--allow-missed`, until a plain dismissal confirms the removal. */
  readonly removedAt?: number | undefined;
  /** The digest of each default with which the trigger has seen the records of its table. */
  readonly defaults: Digests;
  /** Its results may include a record that is stored without a field, by that field's default. */
  readonly hasSeenDefault?: boolean;
  /** The fields of each table that it has used. Undefined: a release up to 0.8 made the entry. */
  readonly seen?: SeenTables | undefined;
  /** The defaults at the upgrade of such an entry, whose trigger may have used any table. */
  readonly inherited?: SeenTables | undefined;
}

/** Stored apart from the names, so that queries of `triggerState` do not run after each batch. */
export interface Cursor {
  /** The pass has shown exactly the records before this key of the table. */
  readonly next: Key;
  /** In a row, at the first record from there. */
  readonly failures: number;
}

const noTable: Comparison = { seen: [], isNew: false, changed: [], stored: [] };

export class TriggerRegistry {
  readonly declared: readonly DeclaredTrigger[];
  /** By the name of the table. */
  private readonly defaults = new Map<string, TableDefaults>();
  private readonly comparisons = new WeakMap<StoredTrigger, Map<string, Comparison>>();
  private readonly disputes = new WeakMap<StoredTrigger, readonly string[]>();
  /** When this node has first read the entries. */
  private startedAt: number | undefined;
  private cached: readonly StoredTrigger[] | null = null;

  /** Throws a ConfigError. */
  constructor(
    readonly app: App,
    private readonly state: AppState,
  ) {
    this.declared = triggersOf(app.procedures, (name) => Object.hasOwn(app.tables, name));
    for (const { table } of this.declared) requireTriggerModes(app.tables, table);
    for (const [name, table] of state.tables) this.defaults.set(name, new TableDefaults(table));
    state.store.isLoaded$.subscribe(() => (this.cached = null));
    state.store.commit$.subscribe(({ changes }) => {
      if (changes.some(({ key }) => key === ownKeys.triggers)) this.cached = null;
    });
  }

  /** In the applied state. */
  get stored(): readonly StoredTrigger[] {
    this.startedAt ??= this.state.now();
    return (this.cached ??= decodeTriggers(this.state.store.keys.get(ownKeys.triggers)));
  }

  /** Those of the program that have not begun. */
  get waiting(): DeclaredTrigger[] {
    return this.declared.filter((own) => !findTrigger(this.stored, own));
  }

  /** Those of the data that the program lacks. */
  get absent(): StoredTrigger[] {
    return this.stored.filter((each) => !each.isRemoved && !findTrigger(this.declared, each));
  }

  /** A leader that knows no triggers has written last, so each one may have missed changes. */
  get hasOlderWrites(): boolean {
    return this.stored.length > 0 && !isMarked(this.lastLink);
  }

  /** Whether `updateTriggers` has something to store. */
  get isOutdated(): boolean {
    const { stored, declared } = this;
    if (stored.length + declared.length === 0) return false;
    return (
      this.waiting.some((each) => this.obstacleOf(each) === null) ||
      stored.some((each) => each.seen === undefined || this.hasReturned(each)) ||
      (this.hasOlderWrites && stored.some(({ hasMissed }) => !hasMissed))
    );
  }

  /** Why a trigger that waits can't begin, or null. The text follows the id of the node. */
  obstacleOf(trigger: DeclaredTrigger): string | null {
    const { name, table, existing } = trigger;
    if (existing === false || this.state.store.keys.count(withPrefix(`${table}/`)) === 0) {
      return null;
    }
    if (existing === undefined) return undecidedText(trigger);
    const isUnconfirmed = (each: StoredTrigger): boolean =>
      (!each.isRemoved || each.removedAt !== undefined) && !findTrigger(this.declared, each);
    const old = this.stored.find((each) => each.table === table && isUnconfirmed(each))?.name;
    if (old === undefined) return null;
    return (
      `has the new trigger ${name}, whose pass waits for rxraft dismiss ${old}: if it keeps the ` +
      `same total as ${old}, give it existing: false, or the pass counts each record again`
    );
  }

  /** A restart with the trigger ends its dismissal, so that the next rollback is refused again. */
  hasReturned(entry: StoredTrigger): boolean {
    const { isRemoved, removedAt = -Infinity } = entry;
    return (
      isRemoved && removedAt < (this.startedAt ?? Infinity) && !!findTrigger(this.declared, entry)
    );
  }

  /** Whether a write to the table may concern a trigger. */
  watches(table: string): boolean {
    for (const each of this.declared) if (each.table === table) return true;
    for (const each of this.stored) if (each.table === table) return true;
    for (const each of this.stored) if (this.changedIn(each, table).length > 0) return true;
    return false;
  }

  /** For `triggerState`. Throws a TypeError. */
  stateIn(reader: Reader, target: Trigger | string): TriggerState {
    const [name] = namesOf(this.app, target);
    const own = this.declared.find((each) => each.name === name);
    if (own === undefined) throw new TypeError(`the app has no trigger ${JSON.stringify(name)}`);
    const entry = findTrigger(decodeTriggers(reader.get(ownKeys.triggers)), own);
    return {
      isComplete: entry?.pass === 'complete' || (entry?.pass === 'none' && !own.existing),
      hasMissed: entry !== undefined && this.hasMissed(entry),
    };
  }

  hasMissed(entry: StoredTrigger): boolean {
    if (entry.hasMissed || (this.hasOlderWrites && findTrigger(this.stored, entry))) return true;
    if (!findTrigger(this.declared, entry)) return false;
    // The default of a schema is stored with each record, so its change affects only older ones.
    const given = this.app.tables[entry.table]?.defaults ?? {};
    const disputed = this.disputedFields(entry);
    return entry.defaults.some(
      ([field]) =>
        (entry.hasSeenDefault ?? Object.hasOwn(given, field)) && disputed.includes(field),
    );
  }

  /** Those of this program. */
  defaultsOf(table: string): Digests {
    return [...(this.defaults.get(table)?.digests ?? [])];
  }

  /** Those of this program, for `seen`. */
  fieldsOf(table: string): SeenFields {
    return this.defaults.get(table)?.compare(undefined).seen ?? [];
  }

  /** Compares the defaults that a trigger has seen in a table with those of this program. */
  compare(entry: StoredTrigger, table: string): Comparison {
    const byTable = this.comparisons.get(entry) ?? new Map<string, Comparison>();
    let comparison = byTable.get(table);
    if (comparison !== undefined) return comparison;
    const noted = entry.seen?.find(([name]) => name === table)?.[1];
    const inherited = entry.inherited && (new Map(entry.inherited).get(table) ?? []);
    const own = table === entry.table ? entry.defaults : undefined;
    const known = (inherited ?? own) && new Map([...(inherited ?? []), ...(own ?? [])]);
    comparison = this.defaults.get(table)?.compare(noted, known) ?? noTable;
    this.comparisons.set(entry, byTable.set(table, comparison));
    return comparison;
  }

  /** Empty unless the trigger is known to use the table. */
  changedIn(entry: StoredTrigger, table: string): readonly string[] {
    const isUsed = table === entry.table || entry.seen?.some(([name]) => name === table);
    return isUsed ? this.compare(entry, table).changed : [];
  }

  /** Whether a default has changed in a table that the trigger may have used. */
  hasDispute(entry: StoredTrigger): boolean {
    if (this.disputedFields(entry).length > 0) return true;
    return [...this.defaults.keys()].some((table) => this.compare(entry, table).changed.length > 0);
  }

  /** The reads of a release up to 0.8 had only the defaults of a table's option. */
  inheritedBy(entry: StoredTrigger): SeenTables {
    return [...this.defaults].flatMap(([table, { digests }]) => {
      const given = table === entry.table ? {} : (this.app.tables[table]?.defaults ?? {});
      const fields = [...digests].map(([field, digest]): [string, SeenDefault] => [
        field,
        Object.hasOwn(given, field) ? digest : 'unapplied',
      ]);
      return fields.length === 0 ? [] : [[table, fields] as const];
    });
  }

  /** The fields whose default is new, removed or changed since the trigger has seen the records. */
  disputedFields(entry: StoredTrigger): readonly string[] {
    let fields = this.disputes.get(entry);
    if (fields !== undefined) return fields;
    const [seen, own] = [new Map(entry.defaults), new Map(this.defaultsOf(entry.table))];
    const all = new Set([...seen.keys(), ...own.keys()]);
    fields = [...all].filter((field) => seen.get(field) !== own.get(field));
    this.disputes.set(entry, fields);
    return fields;
  }

  private get lastLink(): Uint8Array | null {
    const record = this.state.store.keys.get(ownKeys.chain);
    return record && valueOf(record);
  }
}

/** For a new trigger without `existing` on a table with records. It follows the id of the node. */
export function undecidedText({ name, table }: TriggerId): string {
  return (
    `has the new trigger ${name}, but ${table} has records: give it existing: true if it must ` +
    'get them, as a total does, or existing: false'
  );
}

export function findTrigger<T extends TriggerId>(all: readonly T[], id: TriggerId): T | undefined {
  return all.find(({ name, table }) => name === id.name && table === id.table);
}

export function decodeTriggers(record: StoredRecord | null): StoredTrigger[] {
  return record === null ? [] : (plainValues.decode(valueOf(record)) as StoredTrigger[]);
}

export function cursorKey({ table, name }: TriggerId): Key {
  return `${ownKeys.passes}${table}/${name}`;
}

export function decodeCursor(record: StoredRecord | null): Cursor {
  if (record === null) return { next: '', failures: 0 };
  return plainValues.decode(valueOf(record)) as Cursor;
}
