/**
 * Runs the triggers of an import in its mode, and notices where the file and the triggers both
 * write to a table. An import has many parts, so its client carries the `ImportProgress`.
 */
import type { Key, StoredRecord } from '../../store/internal.js';
import { revisionOf } from '../../store/internal.js';
import { decodeRecord } from '../data/app-state.js';
import { keyOfText, ownKeys } from '../data/layout.js';
import type { TriggerEffect } from '../data/trigger-effects.js';
import { sumOfEffects } from '../data/trigger-effects.js';
import type { Draft } from '../leader/draft.js';
import { isLeftToPass, triggersIn } from '../leader/triggers/trigger-entries.js';
import { withTriggerMode } from '../leader/triggers/trigger-modes.js';
import type { TriggerMode } from '../model/migration.js';
import { plainValues } from '../model/users.js';
import { AppError } from '../wire/errors.js';
import { adminCodes } from './errors.js';

/** For each kind of event, the tables in which it has happened. */
export interface ImportProgress {
  /** Of the data before the import. */
  readonly revision: number;
  /** A line was stored. */
  readonly stored: readonly string[];
  /** `--missing` has left a record alone that equals its line. */
  readonly equal: readonly string[];
  /** `--missing` has left a record alone that differs from its line. */
  readonly different: readonly string[];
  /** A trigger has changed another record than that of its line. */
  readonly changed: readonly string[];
  /** Such a record was new. */
  readonly created: readonly string[];
}

/** What makes a list of edits a part of an import. */
export interface Import {
  readonly triggers: TriggerMode;
  /** From the answer to the part before. */
  readonly progress?: ImportProgress | undefined;
}

/** `equal` and `different`: the record exists, and `--missing` has left it alone. */
export type Outcome = 'done' | 'equal' | 'different';

interface Line {
  readonly table: string;
  readonly key: string;
  readonly isTriggered?: boolean | undefined;
}

/**
 * For each table, when an import has last filled it: after the revision that is the value, and up
 * to the revision of this key. A later import so recognizes the totals that came from a file.
 */
const fillKeys = '$imported/';

export class ImportPart {
  progress: ImportProgress;
  private readonly mode: TriggerMode;
  private readonly isFirst: boolean;
  private readonly all: TriggerEffect[] = [];
  /** The tables whose key in `fillKeys` this part has written. */
  private readonly marked = new Set<string>();

  constructor(
    private readonly draft: Draft,
    { triggers, progress }: Import,
  ) {
    const { revision } = draft.state.store;
    const none = { revision, stored: [], equal: [], different: [], changed: [], created: [] };
    this.mode = triggers;
    this.isFirst = progress === undefined;
    this.progress = progress ?? none;
  }

  get effects(): TriggerEffect[] {
    return sumOfEffects(this.all);
  }

  /** Throws what the edit throws, or an AppError. The edit has then written nothing. */
  run(line: Line, edit: () => Outcome): Outcome {
    const { draft, mode } = this;
    this.requireSameShape(line);
    const { length } = draft.writes;
    const { result, effects, changes } = withTriggerMode(draft, mode, edit);
    const own = keyOfText(`${line.table}/${line.key}`);
    if (result !== 'done') {
      this.note(result, line.table);
      if (result === 'different') this.requireOlder(line, own);
      return result;
    }
    const others = changes.filter(({ key }) => key !== own);
    // An export has all records of the line's own table, before or after the line.
    const filled = others.find(({ table }) =>
      table === line.table ? line.isTriggered : this.isFilled(table),
    );
    const refusal =
      this.refusePass(line) ??
      (filled && doublingOf(line, filled.table)) ??
      this.refuseImported(line, others, length);
    if (refusal !== undefined) {
      draft.undo(length);
      throw refusal;
    }
    this.note('stored', line.table);
    for (const { table, isNew } of others) {
      this.note('changed', table);
      if (isNew) this.note('created', table);
    }
    this.all.push(...effects);
    this.markFilled(line);
    return result;
  }

  /** The client has compared its lines with the migrations that the table had at the start. */
  private requireSameShape({ table }: Line): void {
    const stored = this.draft.current(ownKeys.migrations + table);
    if (this.isFirst || stored === null || appliedAt(stored) <= this.progress.revision) return;
    const text = `a migration has run in ${table} during this import: begin the import again`;
    throw new AppError(adminCodes.conflict, text);
  }

  /** If triggers change the table, too, a revision does not show which records came from lines. */
  private markFilled({ table }: Line): void {
    const { draft, marked, progress } = this;
    const key = fillKeys + table;
    if (progress.changed.includes(table)) {
      if (draft.current(key) !== null) draft.write(key, null);
    } else if (!marked.has(table) && draft.state.triggers.declared.length > 0) {
      draft.put(key, plainValues.encode(progress.revision));
      marked.add(table);
    }
  }

  /**
   * The loss of a record changes its totals. So a total that is still as a file had it has lost
   * nothing. `kept`: the number of writes before the line.
   */
  private refuseImported(
    line: Line,
    others: readonly { readonly table: string; readonly key: Key }[],
    kept: number,
  ): AppError | undefined {
    if (this.mode !== 'writes' && !line.isTriggered) return undefined;
    for (const { table, key } of others) {
      const fill = this.draft.current(fillKeys + table);
      if (fill === null) continue;
      const { before } = this.draft.changesAfter(kept).find((each) => each.key === key) ?? {};
      const revision = before ? appliedAt(before) : 0;
      if (revision > (decodeRecord(fill) as number) && revision <= appliedAt(fill)) {
        return doublingOf(line, table);
      }
    }
    return undefined;
  }

  /** A repeated import with `--missing` stores nothing in the tables that it has filled before. */
  private isFilled(table: string): boolean {
    const { stored, equal, different } = this.progress;
    return stored.includes(table) || (equal.includes(table) && !different.includes(table));
  }

  /** Throws an AppError if the record may be in the way only because of this import. */
  private requireOlder({ table }: Line, key: string): void {
    const stored = this.draft.current(key);
    const { created, revision } = this.progress;
    if (stored === null || !created.includes(table)) return;
    if (!this.draft.isPending(key) && revisionOf(stored) <= revision) return;
    throw new AppError(
      adminCodes.displaced,
      `this record was written during the import, whose triggers create records in ${table}, ` +
        'and it differs from the line. If the line is right, import it without --missing',
    );
  }

  /** A pass would later show the record to its trigger, without the limits of the mode. */
  private refusePass({ table, key }: Line): AppError | undefined {
    const { draft, mode } = this;
    if (mode === 'all') return undefined;
    const passing = triggersIn(draft).find(
      (each) =>
        each.table === table && !each.isRemoved && isLeftToPass(draft, each, keyOfText(key)),
    );
    if (passing === undefined) return undefined;
    const cause = `the pass of the trigger ${passing.name} would ignore --triggers ${mode}`;
    return new AppError(
      adminCodes.conflict,
      `${cause}: wait until rxraft status shows no open pass`,
    );
  }

  private note(event: Exclude<keyof ImportProgress, 'revision'>, table: string): void {
    const tables = this.progress[event];
    if (!tables.includes(table)) this.progress = { ...this.progress, [event]: [...tables, table] };
  }
}

/** A write that is not applied yet has the revision 0, and is later than all others. */
function appliedAt(stored: StoredRecord): number {
  return revisionOf(stored) || Infinity;
}

function doublingOf({ table }: Line, other: string): AppError {
  return new AppError(
    adminCodes.doubling,
    `its triggers would change ${other}, which an import has filled, so a total could count the ` +
      `record twice. If those records of ${other} include ${table}, import the rest with ` +
      '--triggers none. If the triggers must change them, as orders reduce an opening stock, ' +
      'remove "triggered" from the lines that have it, and use --triggers all',
  );
}
