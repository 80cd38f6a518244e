/**
 * Runs the triggers of a write before that write returns. Start reading here. The writes of
 * triggers join a queue, so each trigger sees the changes of a record in their order:
 *
 *     the command sets orders/7 from A to B      queue: shape(A→B), feed(A→B)
 *     shape(A→B) patches orders/7 to C           queue: feed(A→B), shape(B→C), feed(B→C)
 *     the queue is empty, and `set` returns
 *
 * A trigger therefore can't catch the error of a trigger that it has fired. A command's time and
 * reads include those of its triggers, also in the statistics.
 *
 * data/triggers.ts says which triggers have begun, and trigger-pass.ts shows them the stored
 * records. trigger-refusals.ts and trigger-defaults.ts refuse the writes that would make their
 * results wrong.
 */
import type { TimestampProvider } from 'rxjs';
import type { Key } from '../../../store/internal.js';
import { keyAfter, valueOf } from '../../../store/internal.js';
import { databaseOf } from '../../data/database.js';
import type { TableLayout } from '../../data/layout.js';
import { textOfKey } from '../../data/layout.js';
import { copyOf, decodeRow, isSameRow } from '../../data/rows.js';
import { codes } from '../../wire/errors.js';
import { schedulingOf } from '../commands/context.js';
import type { Deletion } from './dependents.js';
import { withDependents } from './dependents.js';
import type { Draft } from '../draft.js';
import type { Runtime } from '../../run/runtime.js';
import { endingOf } from '../../run/runtime.js';
import { rulesOf } from '../../model/migration.js';
import { synchronous } from '../../model/schema.js';
import { blame } from '../../run/blame.js';
import type { DeclaredTrigger, TriggerChange } from '../../model/trigger.js';
import { isLeftToPass, triggersIn } from './trigger-entries.js';
import { notedScheduling, noteWrites } from './trigger-modes.js';
import {
  DefaultsGuard,
  guardRow,
  noteStoredDefaults,
  storesDisputedField,
} from './trigger-defaults.js';
import { missInAbsence, missInMigration, requireBegun } from './trigger-refusals.js';
import type { StoredTrigger } from '../../data/triggers.js';
import { cursorKey, findTrigger } from '../../data/triggers.js';

/** The triggers of a command's own write have the depth 1. */
const maxDepth = 32;

export interface TriggerReporting extends Pick<Runtime, 'statistics' | 'runLimit'> {
  readonly clock: TimestampProvider;
}

interface Firing {
  readonly trigger: DeclaredTrigger;
  readonly change: TriggerChange<unknown>;
  readonly depth: number;
  readonly deletion?: Deletion | null;
}

/** For one run of the app's code. */
export class TriggerQueue {
  private queue: Firing[] = [];
  /** Of the trigger that runs. 0: none does. */
  private depth = 0;
  /** A batch stores its cursor only at its end. */
  private pass: { readonly key: Key; readonly next: Key } | null = null;
  private context: object | undefined;
  /** The records that are deleted already, and only shown to the trigger that runs. */
  private shown: ReadonlySet<Key> | null = null;

  constructor(
    private readonly draft: Draft,
    private readonly reporting: TriggerReporting,
  ) {}

  /** A trigger runs, so the triggers of a write would run only after it has returned. */
  get isFiring(): boolean {
    return this.depth > 0;
  }

  /** `put` writes the value, or deletes the record. If a trigger throws, nothing is written. */
  write(table: TableLayout, id: Key, value: Uint8Array | null, put: () => void): void {
    const { draft } = this;
    if (this.shown?.has(table.prefix + id)) return put();
    const record = draft.current(table.prefix + id);
    const old = record && valueOf(record);
    const store = (): void => {
      put();
      noteStoredDefaults(draft, table, id, record, value);
    };
    const change = this.changeOf(table, id, old, value);
    const isSame = isSameRow(change.before, change.after);
    // For a trigger that has seen another default, an equal record has changed.
    const due = this.dueFor(table.name, id).filter(
      (each) => !isSame || storesDisputedField(draft, each, old, value),
    );
    if (isSame && due.length === 0) return store();
    if (this.depth === 0 && this.skipsTriggers(table)) {
      // The caller vouches only for the records that it stores.
      const isVouched = isSame || (draft.triggerScope !== null && value !== null);
      store();
      for (const each of isVouched ? [] : due) missInMigration(draft, each);
      return;
    }
    requireBegun(draft, table.name);
    draft.atomically(() => {
      store();
      this.add(table.prefix + id, due, change, old, value);
      if (this.depth > 0 || this.queue.length === 0) return;
      const { length } = draft.writes;
      this.drain(table.isMigrating ? table.prefix + id : null);
      if (draft.triggerScope !== null) noteWrites(draft, draft.triggerScope, length);
    });
  }

  /** For a pass: shows a stored record to one trigger, as an insert. */
  show(trigger: DeclaredTrigger, id: Key, row: unknown): void {
    this.pass = { key: cursorKey(trigger), next: keyAfter(id) };
    const change = { key: textOfKey(id), before: undefined, after: row };
    this.queue.push({ trigger, change, depth: 1 });
    this.drain(null);
  }

  private changeOf(
    table: TableLayout,
    id: Key,
    old: Uint8Array | null,
    value: Uint8Array | null,
  ): Firing['change'] {
    const { state } = this.draft;
    const before = decodeRow(table, old);
    const after = decodeRow(table, value);
    const change = { key: textOfKey(id), before, after };
    const migration = this.depth === 0 ? state.openMigration(table) : undefined;
    return migration === undefined ? change : { ...change, migration };
  }

  /** An operator's write during such a migration has a shape that the triggers can't read. */
  private skipsTriggers(table: TableLayout): boolean {
    const { state, triggerScope } = this.draft;
    if (triggerScope !== null) return triggerScope.mode === 'none';
    const open = state.openMigration(table);
    return table.migrations.some(
      ([own, migrate]) => own === open && rulesOf(migrate).triggers === 'none',
    );
  }

  private dueFor(table: string, id: Key): StoredTrigger[] {
    const { draft, pass } = this;
    return triggersIn(draft).filter((each) => {
      if (each.table !== table) return false;
      return !isLeftToPass(draft, each, id, pass?.key === cursorKey(each) ? pass.next : undefined);
    });
  }

  private add(
    key: Key,
    due: readonly StoredTrigger[],
    change: Firing['change'],
    old: Uint8Array | null,
    value: Uint8Array | null,
  ): void {
    const { draft, queue } = this;
    const { declared } = draft.state.triggers;
    const isAnnounced = change.after === undefined && draft.deletion?.key === key;
    const deletion = isAnnounced ? draft.deletion : null;
    for (const each of due) if (!findTrigger(declared, each)) missInAbsence(draft, each);
    const firing = declared.filter((trigger) => findTrigger(due, trigger));
    for (const trigger of firing) {
      const entry = findTrigger(due, trigger) as StoredTrigger;
      // The guards and the trigger change the records in place.
      const own = trigger === firing.at(-1) ? change : (copyOf(change) as Firing['change']);
      guardRow(draft, entry, own.key, own.before, old);
      guardRow(draft, entry, own.key, own.after, value, old === null);
      queue.push({ trigger, change: own, depth: this.depth + 1, deletion });
    }
  }

  private drain(migratedKey: Key | null): void {
    const { draft } = this;
    draft.migratedKey = migratedKey;
    draft.generation += 1;
    try {
      for (const firing of this.queue) {
        if (firing.deletion) this.fireWithDependents(firing, firing.deletion);
        else this.fire(firing);
      }
    } finally {
      this.queue = [];
      this.depth = 0;
      this.shown = null;
      this.reporting.runLimit.trigger = undefined;
      draft.guard = undefined;
      draft.migratedKey = null;
      draft.generation += 1;
    }
  }

  private fireWithDependents(firing: Firing, deletion: Deletion): void {
    withDependents(this.draft, deletion, (shown) => {
      this.shown = shown;
      this.fire(firing);
      this.shown = null;
    });
  }

  private fire({ trigger, change, depth }: Firing): void {
    const { name, run } = trigger;
    const { draft } = this;
    const { statistics, clock, runLimit } = this.reporting;
    const { cost } = draft;
    const begin = clock.now();
    this.depth = depth;
    runLimit.trigger = name;
    draft.guard = new DefaultsGuard(draft, trigger);
    try {
      if (depth > maxDepth) {
        const rule = `triggers fire each other to a depth of ${maxDepth}, and ${name} exceeds it`;
        draft.fail(codes.limit, `${rule}: let it return when there is nothing left to change`);
      }
      synchronous(run((this.context ??= contextOf(draft)), change), 'a trigger');
      const ms = clock.now() - begin;
      // If this trigger has used up the time, the error names it.
      if (ms > 0) draft.onAccess?.();
      statistics.of(name)?.add('result', ms, draft.cost - cost);
    } catch (error) {
      statistics.of(name)?.add(endingOf(error), clock.now() - begin, draft.cost - cost, error);
      throw blame(name, error);
    }
  }
}

function contextOf(draft: Draft): object {
  const { state, triggerScope, user, now } = draft;
  const plain = schedulingOf(state.triggers.app, draft, null);
  const { schedule, cancel } = triggerScope ? notedScheduling(draft, triggerScope, plain) : plain;
  return { db: databaseOf(draft), user, now, schedule, cancel };
}
