/** The figures of an app's code, summed over the nodes that respond. */
import { repeat } from 'lit/directives/repeat.js';
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import type { Figures, ProcedureFigures } from '../../../../replica/procedure-figures.js';
import { sumOfFigures } from '../../../../replica/procedure-figures.js';
import type { Member, Model } from '../model.js';
import { isResponding } from '../model.js';
import type { ErrorsDialog } from './errors-dialog.js';
import { countText } from './parts.js';
import { triggersOf, triggerView } from './triggers-view.js';

interface Row extends Figures, Pick<ProcedureFigures, 'kind' | 'name' | 'subscribers'> {
  /** The node of the longest run. */
  readonly node: string;
}

interface Column {
  readonly title: string;
  readonly read: (row: Row) => number;
  readonly text?: (value: number, row: Row) => unknown;
}

const periods = { total: 'Since the start', recent: 'Last 5 to 10 minutes' };
type Period = keyof typeof periods;

const meanTime: Column = {
  title: 'mean time',
  read: (row) => row.totalMs / (row.calls || 1),
  text: timeText,
};

const columns: readonly Column[] = [
  meanTime,
  {
    title: 'longest',
    read: (row) => row.longestMs,
    text: (ms, { node }) => html`${timeText(ms)} <small>on ${node}</small>`,
  },
  { title: 'total time', read: (row) => row.totalMs, text: timeText },
  { title: 'calls', read: (row) => row.calls },
  { title: 'refusals', read: (row) => row.refusals },
  {
    title: 'faults',
    read: (row) => row.faults,
    text: (count) => html`<span class=${count > 0 ? 'alarm' : ''}>${countText(count)}</span>`,
  },
  { title: 'records per call', read: (row) => Math.round(row.recordsRead / (row.calls || 1)) },
  {
    title: 'subscribers',
    read: (row) => row.subscribers ?? 0,
    text: (count, { subscribers }) => (subscribers === null ? '' : countText(count)),
  },
];

export class CodeView {
  private period: Period = 'total';
  private order: Column = meanTime;

  constructor(
    private readonly model: Model,
    private readonly errors: ErrorsDialog,
  ) {}

  get template(): TemplateResult {
    const { model, order } = this;
    const rows = rowsOf(model.responding, this.period).sort(
      (a, b) => order.read(b) - order.read(a),
    );
    const tasks = rows.filter(({ kind }) => kind === 'task');
    const others = rows.filter(({ kind }) => kind !== 'task' && kind !== 'trigger');
    const gaps = model.ordered
      .filter((node) => !isResponding(node))
      .map(({ id }) => `${id} does not respond, so its figures are missing.`);
    const button = (period: Period): TemplateResult =>
      html`<button aria-pressed=${period === this.period} @click=${() => (this.period = period)}>
        ${periods[period]}
      </button>`;
    return html`${this.triggers(rows.filter(({ kind }) => kind === 'trigger'))}
      <section class="code" aria-label="Commands and queries">
        <div class="bar">
          <h2>Commands and queries of all nodes</h2>
          <span>${button('total')} ${button('recent')}</span>
        </div>
        <p class="alarm">${gaps.join(' ')}</p>
        ${this.table(others, columns)}
        <p class="note">
          Each run of a query is a call. Many records per call point to a missing index. A
          <i>guard</i> row counts the guards that ran alone, as for users who share a result.
        </p>
      </section>
      <section class="code" aria-label="Tasks">
        <h2>Tasks, with the time that they wait</h2>
        ${this.table(tasks, columns.slice(0, -2))}
      </section>`;
  }

  private triggers(rows: readonly Row[]): TemplateResult | null {
    const { model, errors } = this;
    const triggers = triggersOf(model);
    if (triggers.length + rows.length === 0) return null;
    return html`<section class="code" aria-label="Triggers">
      <h2>Triggers</h2>
      ${triggers.map((trigger) => triggerView(trigger, model, errors))}
      ${rows.length > 0 ? this.table(rows, columns.slice(0, -1)) : nothing}
    </section>`;
  }

  private table(rows: readonly Row[], shown: readonly Column[]): TemplateResult {
    if (rows.length === 0) return html`<p class="empty">None has run in this time.</p>`;
    const head = (column: Column): TemplateResult =>
      html`<th scope="col" aria-sort=${column === this.order ? 'descending' : nothing}>
        <button class="link" @click=${() => (this.order = column)}>${column.title}</button>
      </th>`;
    const rowView = (row: Row): TemplateResult =>
      html`<tr>
        <th scope="row">
          <b>${row.name}</b>
          <small>${row.kind}</small>
          ${row.faults + row.refusals > 0 ? this.errors.button(row, row.faults > 0) : nothing}
        </th>
        ${shown.map(({ read, text = countText }) => html`<td>${text(read(row), row)}</td>`)}
      </tr>`;
    return html`<div class="sheet" tabindex="0" role="group" aria-label="Figures">
      <table>
        <thead>
          <tr>
            <th scope="col">name</th>
            ${shown.map(head)}
          </tr>
        </thead>
        <tbody>
          ${repeat(rows, ({ kind, name }) => `${kind} ${name}`, rowView)}
        </tbody>
      </table>
    </div>`;
  }
}

function rowsOf(nodes: readonly Member[], period: Period): Row[] {
  const rows = new Map<string, Row>();
  for (const { id, procedures = [] } of nodes) {
    for (const { kind, name, subscribers, [period]: own } of procedures) {
      if (own.calls === 0 && !subscribers) continue;
      const known = rows.get(`${kind} ${name}`);
      rows.set(`${kind} ${name}`, {
        ...(known ? sumOfFigures(known, own) : own),
        kind,
        name,
        subscribers: subscribers === null ? null : subscribers + (known?.subscribers ?? 0),
        node: known && known.longestMs >= own.longestMs ? known.node : id,
      });
    }
  }
  return [...rows.values()];
}

function timeText(ms: number): string {
  return ms < 1000 ? `${ms.toFixed(ms < 10 ? 2 : 0)} ms` : `${(ms / 1000).toFixed(1)} s`;
}
