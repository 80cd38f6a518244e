/** Refuses the writes that would make the results of a trigger wrong. */
import { absentAdvice } from '../../data/trigger-status.js';
import type { StoredTrigger } from '../../data/triggers.js';
import { findTrigger, undecidedText } from '../../data/triggers.js';
import { codes } from '../../wire/errors.js';
import type { Draft } from '../draft.js';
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

/** A trigger that has missed changes before has no exact results to protect. */
export function miss(draft: Draft, trigger: StoredTrigger, refusal: string): void {
  if (trigger.hasMissed) return;
  if (!trigger.isRemoved) draft.fail(codes.trigger, refusal);
  changeTrigger(draft, trigger, { hasMissed: true });
}
