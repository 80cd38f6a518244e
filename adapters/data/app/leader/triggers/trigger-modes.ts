/** Runs one write of an import or a migration in its `TriggerMode`, and notes what triggers do. */
import type { Key } from '../../../store/internal.js';
import { isIndexKey } from '../../data/layout.js';
import type { TriggerEffect } from '../../data/trigger-effects.js';
import type { TriggerMode } from '../../model/migration.js';
import { namesOf } from '../../model/procedures.js';
import type { Scheduling } from '../commands/context.js';
import type { Draft } from '../draft.js';

export interface TriggerScope {
  readonly mode: TriggerMode;
  /** They are not summed up yet. */
  readonly effects: TriggerEffect[];
  /** The records that triggers have written or deleted. */
  readonly changes: { readonly table: string; readonly key: Key; readonly isNew: boolean }[];
}

export function withTriggerMode<Result>(
  draft: Draft,
  mode: TriggerMode,
  write: () => Result,
): TriggerScope & { readonly result: Result } {
  const scope = (draft.triggerScope = { mode, effects: [], changes: [] });
  try {
    return { result: write(), ...scope };
  } finally {
    draft.triggerScope = null;
  }
}

/** Notes each record that the writes after this many have changed. */
export function noteWrites(draft: Draft, { effects, changes }: TriggerScope, kept: number): void {
  for (const { key, before, after } of draft.changesAfter(kept)) {
    if (isIndexKey(key) || key.startsWith('$')) continue;
    const table = key.slice(0, key.indexOf('/'));
    effects.push([after === null ? 'deleted' : 'written', table, 1]);
    changes.push({ table, key, isNew: before === null });
  }
}

/** A call that is dropped runs first, so that it has its usual errors and result. */
export function notedScheduling(
  draft: Draft,
  { mode, effects }: TriggerScope,
  { schedule, cancel }: Scheduling,
): Scheduling {
  const { app } = draft.state.triggers;
  const drops = mode === 'writes';
  return {
    schedule: (when, target, input) => {
      const { length } = draft.writes;
      schedule(when, target, input);
      if (drops) draft.undo(length);
      effects.push([drops ? 'notScheduled' : 'scheduled', namesOf(app, target)[0], 1]);
    },
    cancel: (target, key) => {
      const { length } = draft.writes;
      if (!cancel(target, key)) return false;
      if (drops) draft.undo(length);
      effects.push([drops ? 'notCancelled' : 'cancelled', namesOf(app, target)[0], 1]);
      return true;
    },
  };
}
