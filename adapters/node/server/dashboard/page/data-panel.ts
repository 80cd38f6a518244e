/** A live list of the data, searchable by prefix. The node describes its tables and rows. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import type { Observable } from 'rxjs';
import { BehaviorSubject, exhaustMap, filter, switchMap, tap, timer } from 'rxjs';
import type { DataTable } from '../protocol.js';
import type { Model } from './model.js';
import type { Outcome, Requests } from './requests.js';

/** Polling costs the node the same at any rate of writes. A watch would not. */
const refreshMs = 1000;
const typingMs = 150;

type Listing = Pick<Outcome, 'text' | 'tables'>;

export class DataPanel {
  private listing: Listing = { text: 'Loading …' };
  private readonly prefix$ = new BehaviorSubject('');

  /** Keeps the rows current while it is subscribed. */
  readonly refreshing$: Observable<Listing> = this.prefix$.pipe(
    switchMap((prefix) =>
      timer(typingMs, refreshMs).pipe(
        filter(() => this.model.isKeyValueStore && document.visibilityState === 'visible'),
        exhaustMap(() => this.requests.request({ type: 'list', prefix })),
      ),
    ),
    tap((listing) => (this.listing = listing)),
  );

  constructor(
    private readonly requests: Requests,
    private readonly model: Model,
  ) {}

  get template(): TemplateResult {
    const { text, tables = [] } = this.listing;
    const onInput = ({ target }: Event): void =>
      this.prefix$.next((target as HTMLInputElement).value);
    return html`<section class="data" aria-label="Data">
      <div class="search">
        <h2>Data</h2>
        <label>Prefix <input type="search" spellcheck="false" @input=${onInput} /></label>
      </div>
      ${text === '' ? nothing : html`<p>${text}</p>`} ${tables.map(tableView)}
    </section>`;
  }
}

function tableView({ name, columns, rows, total }: DataTable): TemplateResult {
  const all = total.toLocaleString('en');
  const count = rows.length < total ? `the first ${rows.length} of ${all}` : all;
  const caption = html`<p><b>${name}</b> <small>${count}</small></p>`;
  if (rows.length === 0) return caption;
  return html`${caption}
    <div class="rows" tabindex="0" role="group" aria-label=${name}>
      <table>
        <thead>
          <tr>
            ${columns.map((column) => html`<th scope="col">${column}</th>`)}
          </tr>
        </thead>
        <tbody>
          ${rows.map(
            (cells) =>
              html`<tr>
                ${cells.map((cell) => html`<td>${cell}</td>`)}
              </tr>`,
          )}
        </tbody>
      </table>
    </div>`;
}
