/** What the views of tables and timers share. All data is rendered as text. */
import { live } from 'lit/directives/live.js';
import { repeat } from 'lit/directives/repeat.js';
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import { toJson, toText } from '../../../../../codec/internal.js';
import type { SheetRow } from '../../protocol.js';
import { timersName } from '../../protocol.js';
import type { Outcome } from '../requests.js';
import type { Pager } from './pager.js';
import type { RecordDialog } from './record-dialog.js';
import { timeOfCell } from './time-columns.js';

/** These columns of a timer get a line of their own, below the others. */
const timerDetails = ['error', 'input'];

const paddingChars = 2;
const readableChars = 14;

export function countText(count: number): string {
  return count.toLocaleString('en');
}

export function typedText({ target }: Event): string {
  return (target as HTMLInputElement).value;
}

export function failureText({ outcome, text }: Outcome): string {
  return outcome === 'unknown' ? `The change may or may not have been made: ${text}` : text;
}

export function choice(
  name: string,
  count: number | 'locked',
  isCurrent: boolean,
  onClick: () => void,
): TemplateResult {
  return html`<button aria-current=${isCurrent} @click=${onClick}>
    <span title=${name}>${name}</span>
    <small>${count === 'locked' ? count : countText(count)}</small>
  </button>`;
}

/** The pending work by name. Null: there is none, or the client may not read it. */
export function workView(pager: Pager, onChoose: (name: string) => void): TemplateResult | null {
  const { sheet, shownWork } = pager;
  if (!sheet?.work?.length) return null;
  const choices = sheet.work.map(({ name, count }) =>
    choice(name, count, name === shownWork?.name, () => onChoose(name)),
  );
  return html`<h2>Pending work</h2>
    <nav class="choices" aria-label="Pending work">${choices}</nav>`;
}

export function lockedView(reason: string): TemplateResult {
  return html`<section aria-label="Locked">
    <p class="empty">
      ${reason} Run <code>rxraft login</code> with the role <code>admin</code>, and open its link.
    </p>
  </section>`;
}

export function searchField(pager: Pager, label: string, field = 0): TemplateResult {
  return html`<label>
    ${label}
    <input
      type="search"
      spellcheck="false"
      autocapitalize="off"
      maxlength="2048"
      .value=${live(pager.search.values[field] ?? '')}
      @input=${(event: Event) => pager.type(field, typedText(event))}
    />
  </label>`;
}

export function rowsView(
  pager: Pager,
  dialog: RecordDialog,
  actionsOf?: (row: SheetRow) => unknown,
): TemplateResult {
  const { sheet, outcome, search, cursors, times } = pager;
  const { columns = [], rows = [], total = null, next = null } = sheet ?? {};
  const isTime = columns.map((column) => times.has(search.table, column));
  const isTimers = search.table === timersName;
  const detailOf = (at: number): string | typeof nothing =>
    (isTimers ? timerDetails.find((name) => name === columns[at]) : undefined) ?? nothing;
  const headView = (column: string, at: number): TemplateResult => {
    const hasNumbers = rows.some(({ cells }) => timeOfCell(cells[at] ?? '') !== null);
    const toggle = html`<button
      class="as-time"
      aria-label="Show ${column} as time"
      title="Show milliseconds since 1970 as times in UTC"
      aria-pressed=${isTime[at] === true}
      @click=${() => times.toggle(search.table, column)}
    >
      as time
    </button>`;
    return html`<th scope="col" title=${column} data-detail=${detailOf(at)}>
      ${column} ${hasNumbers && !isTimers ? toggle : nothing}
    </th>`;
  };
  const cellView = (cell: string, at: number): TemplateResult => {
    const text = isTime[at] ? (timeOfCell(cell) ?? cell) : cell;
    return html`<td title=${cell} data-detail=${detailOf(at)}>${text}</td>`;
  };
  const rowView = (row: SheetRow): TemplateResult =>
    html`<tr>
      <th scope="row">${keyButton(row.key, () => dialog.open(search.table, row.key))}</th>
      ${row.cells.map(cellView)}
      ${actionsOf ? html`<td class="actions">${actionsOf(row)}</td>` : nothing}
    </tr>`;
  const table = html`<div class="sheet" tabindex="0" role="group" aria-label="Rows">
    <table
      class=${isTimers ? 'timers' : 'records'}
      .style=${`--fields: ${fieldTracks(columns, rows)}`}
    >
      <thead>
        <tr>
          <th scope="col">key</th>
          ${columns.map(headView)}
          ${actionsOf ? html`<th scope="col" class="actions" aria-label="actions"></th>` : nothing}
        </tr>
      </thead>
      <tbody>
        ${repeat(rows, ({ key }) => key, rowView)}
      </tbody>
    </table>
  </div>`;
  const none = next ? 'The search continues on the next page.' : 'There is nothing here.';
  const count = total === null ? '' : ` · ${rows.length} of ${countText(total)}`;
  return html`<p role="status" class=${outcome?.outcome === 'done' ? 'note' : 'alarm'}>
      ${outcome?.text}
    </p>
    ${rows.length > 0 ? table : html`<p class="empty">${outcome ? none : 'Loading …'}</p>`}
    <div class="bar">
      <small>Page ${cursors.length + 1}${count}</small>
      <button ?disabled=${cursors.length === 0} @click=${() => pager.previous()}>Previous</button>
      <button ?disabled=${next === null} @click=${() => pager.next()}>Next</button>
    </div>`;
}

/** A field shrinks only as far as it stays readable. A table with many fields then scrolls. */
function fieldTracks(columns: readonly string[], rows: readonly SheetRow[]): string {
  const tracks = columns.map((column, at) => {
    const longest = Math.max(
      column.length,
      'as time'.length,
      ...rows.map(({ cells }) => cells[at]?.length ?? 0),
    );
    return `minmax(${Math.min(longest + paddingChars, readableChars)}ch, auto)`;
  });
  return tracks.join(' ');
}

/** A key that does not fit loses its middle, because long keys often differ only at their end. */
function keyButton(key: string, onClick: () => void): TemplateResult {
  const label = keyLabel(key);
  const [, start = label, end = ''] = /^(.{12,})(.{6})$/su.exec(label) ?? [];
  return html`<button class="link row-key" title=${label} aria-label=${label} @click=${onClick}>
    <span>${start}</span><span>${end}</span>
  </button>`;
}

/** Quotes a key of which a part would not show. */
export function keyLabel(key: string): string {
  return /^$|^\s|\s$|\s\s/.test(key) ? toJson(key) : toText(key);
}
