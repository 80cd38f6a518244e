/** The phase of each trigger, the progress of its pass, and what the operator has to do. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import type { TriggerStatus } from '../../../../replica/node-status.js';
import type { Model } from '../model.js';
import type { ErrorsDialog } from './errors-dialog.js';
import { countText } from './parts.js';

const phases: Record<TriggerStatus['phase'], string> = {
  waiting: 'Waiting: rxraft status says what it needs to begin.',
  passing: 'Passing over the stored records.',
  active: 'Active.',
  absent: 'Absent: deploy it again, or confirm its removal with rxraft dismiss.',
};

/** The leader runs the triggers, so its report counts. Other nodes add those that it lacks. */
export function triggersOf({ responding, leader }: Model): TriggerStatus[] {
  const all = [...responding, leader].flatMap((node) => node?.triggers ?? []);
  const byName = new Map(all.map((trigger) => [`${trigger.table}/${trigger.name}`, trigger]));
  return [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function needsAttention({ hasMissed, pass }: TriggerStatus): boolean {
  return hasMissed || pass?.hasFailed === true;
}

export function triggerView(
  { name, table, phase, pass, hasMissed }: TriggerStatus,
  { responding }: Model,
  errors: ErrorsDialog,
): TemplateResult {
  const lacking = responding
    .filter(
      ({ triggers }) =>
        !triggers?.some(
          (own) => own.name === name && own.table === table && own.phase !== 'absent',
        ),
    )
    .map(({ id }) => id);
  const progress =
    pass &&
    html`<p>
      <progress aria-label="Pass of ${name}" max=${pass.total} value=${pass.done}></progress>
      ${countText(pass.done)} of ${countText(pass.total)} records
    </p>`;
  const failed = html`<p class="alarm">
    The pass fails at a record, and tries again. Fix that record or the trigger.
    ${errors.button({ kind: 'trigger', name }, true)}
  </p>`;
  const missed = html`<p class="alarm">
    It has missed changes, by a leader without it or by a changed default. Repair the data that it
    maintains, then run <code>rxraft dismiss ${name}</code>.
  </p>`;
  return html`<div class="trigger" role="group" aria-label="Trigger ${name}">
    <p><b>${name}</b> <small>on ${table}</small></p>
    <div>
      <p>${phases[phase]} ${lacking.length > 0 ? `It is missing on ${lacking.join(', ')}.` : ''}</p>
      ${progress} ${pass?.hasFailed ? failed : nothing} ${hasMissed ? missed : nothing}
    </div>
  </div>`;
}
