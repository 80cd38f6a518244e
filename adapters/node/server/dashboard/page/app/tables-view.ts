/** One table of an app, with its search. */
import { live } from 'lit/directives/live.js';
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import type { Pager } from './pager.js';
import { choice, lockedView, rowsView, searchField, typedText } from './parts.js';
import type { RecordDialog } from './record-dialog.js';

const hint = html`<p class="note">
  Fill in the fields from the left. The last one takes the start of a text, a
  <code>"whole text"</code>, <code>42</code>, <code>true</code>, <code>null</code>, a day such as
  <code>2026-01-31</code>, or a bound such as <code>>= 42</code>.
</p>`;

export function tablesView(
  pager: Pager,
  dialog: RecordDialog,
  work: TemplateResult | null,
): TemplateResult {
  const { tables, sheet } = pager;
  const { table, index, isReversed } = pager.search;
  const indexes = tables.find(({ name }) => name === table)?.indexes ?? [];
  const fields = indexes.find(({ name }) => name === index)?.fields ?? ['Key begins with'];
  const option = (name: string): TemplateResult =>
    html`<option value=${name} .selected=${live(name === index)}>${name || 'key'}</option>`;
  const create = html`<button class="last" @click=${() => dialog.create(table)}>
    New record
  </button>`;
  const choices = tables.map(({ name, count, isLocked }) =>
    choice(name, isLocked ? 'locked' : count, name === table, () => pager.show(name)),
  );
  const nav = html`<div class="side">
    <nav class="choices" aria-label="Tables">${choices}</nav>
    ${work}
  </div>`;
  if (pager.isLocked) return html`${nav} ${lockedView(`The table ${table} is secret.`)}`;
  return html`${nav}
    <section aria-label="Records">
      <div class="bar">
        <label>
          Search by
          <select
            @change=${(event: Event) => pager.change({ index: typedText(event), values: [] })}
          >
            ${['', ...indexes.map(({ name }) => name)].map(option)}
          </select>
        </label>
        ${fields.map((field, at) => searchField(pager, field, at))}
        <button
          aria-pressed=${isReversed}
          @click=${() => pager.change({ isReversed: !isReversed })}
        >
          Last first
        </button>
        ${sheet?.canWrite && table !== '' ? create : nothing}
      </div>
      ${index === '' ? nothing : hint} ${rowsView(pager, dialog)}
    </section>`;
}
