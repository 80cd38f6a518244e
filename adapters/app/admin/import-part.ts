/** Runs the triggers of an import in its mode, and stops before a total counts a record twice. */
import { keyOfText } from '../data/layout.js';
import type { TriggerEffect } from '../data/trigger-effects.js';
import { changedTables, sumOfEffects } from '../data/trigger-effects.js';
import { cursorKey, decodeCursor } from '../data/triggers.js';
import type { Draft } from '../leader/draft.js';
import { triggersIn } from '../leader/trigger-entries.js';
import { withTriggerMode } from '../leader/trigger-modes.js';
import type { TriggerMode } from '../model/migration.js';
import { AppError } from '../wire/errors.js';
import { adminCodes } from './errors.js';

/** What makes a list of edits a part of an import. */
export interface Import {
  readonly triggers: TriggerMode;
  /** The tables in which the earlier parts have stored records. */
  readonly filled: readonly string[];
}

export type Outcome = 'skipped' | 'done';

interface Place {
  readonly table: string;
  readonly key: string;
}

export class ImportPart {
  private readonly mode: TriggerMode;
  private readonly filled: Set<string>;
  private readonly all: TriggerEffect[] = [];

  constructor(
    private readonly draft: Draft,
    { triggers, filled }: Import,
  ) {
    this.mode = triggers;
    this.filled = new Set(filled);
  }

  get effects(): TriggerEffect[] {
    return sumOfEffects(this.all);
  }

  /** Throws what the edit throws, or an AppError. The edit has then written nothing. */
  run(place: Place, edit: () => Outcome): Outcome {
    const { draft, mode, filled } = this;
    const { length } = draft.writes;
    const { result, effects } = withTriggerMode(draft, mode, edit);
    if (result === 'skipped') return result;
    const refusal = this.refusePass(place) ?? this.refuseDoubling(place, effects);
    if (refusal !== null) {
      draft.undo(length);
      throw new AppError(adminCodes.conflict, refusal);
    }
    filled.add(place.table);
    this.all.push(...effects);
    return result;
  }

  /** A pass would later show the record to its trigger, without the limits of the mode. */
  private refusePass({ table, key }: Place): string | null {
    const { draft, mode } = this;
    if (mode === 'all') return null;
    const passing = triggersIn(draft).find(
      (each) =>
        each.table === table &&
        each.pass === 'open' &&
        !each.isRemoved &&
        keyOfText(key) >= decodeCursor(draft.current(cursorKey(each))).next,
    );
    if (passing === undefined) return null;
    const cause = `the pass of the trigger ${passing.name} would ignore --triggers ${mode}`;
    return `${cause}: wait until rxraft status shows no open pass`;
  }

  private refuseDoubling({ table }: Place, effects: readonly TriggerEffect[]): string | null {
    const other = changedTables(effects).find((each) => each !== table && this.filled.has(each));
    if (other === undefined) return null;
    return (
      `its triggers would change ${other}, which this import has filled, so a total could count ` +
      'the record twice. If the file has the results of the triggers, import it with ' +
      `--triggers none. If it lacks them, import ${table} by itself`
    );
  }
}
