/** The tabs of an app's dashboard. The address of the page keeps the choice. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import type { Observable } from 'rxjs';
import { timersName } from '../../protocol.js';
import type { Model } from '../model.js';
import type { Requests } from '../requests.js';
import { Brake } from './brake.js';
import { CodeView } from './code-view.js';
import { ErrorsDialog } from './errors-dialog.js';
import { Pager } from './pager.js';
import { countText, workView } from './parts.js';
import { RecordDialog } from './record-dialog.js';
import { tablesView } from './tables-view.js';
import { TimersView } from './timers-view.js';
import { needsAttention, triggersOf } from './triggers-view.js';

const tabs = ['Tables', 'Timers', 'Code', 'Cluster'] as const;
type Tab = (typeof tabs)[number];

export class AppViews {
  /** Keeps the rows current while it is subscribed. */
  readonly refreshing$: Observable<unknown>;
  private tab: Tab = 'Tables';
  private readonly pager: Pager;
  private readonly dialog: RecordDialog;
  private readonly errors: ErrorsDialog;
  private readonly brake: Brake;
  private readonly timers: TimersView;
  private readonly code: CodeView;

  constructor(
    requests: Requests,
    private readonly model: Model,
    private readonly draw: () => void,
  ) {
    this.pager = new Pager(requests, model, draw);
    this.dialog = new RecordDialog(requests, this.pager, draw);
    this.brake = new Brake(requests, model, this.pager);
    this.timers = new TimersView(requests, this.pager, this.dialog, this.brake);
    this.errors = new ErrorsDialog(requests, model, draw);
    this.code = new CodeView(model, this.errors);
    this.refreshing$ = this.pager.refreshing$;
    const asked = new URLSearchParams(location.search).get('view');
    this.select(tabs.find((tab) => tab.toLowerCase() === asked) ?? this.tab);
  }

  /** One of these views has the place of the cluster's. */
  get isShown(): boolean {
    return this.model.isApp && this.tab !== 'Cluster';
  }

  get template(): TemplateResult {
    const views = html`<div class="top">
        <nav class="tabs" aria-label="Views">${tabs.map((tab) => this.button(tab))}</nav>
        ${this.brake.holdButton}
      </div>
      ${this.brake.template}
      ${this.isShown ? html`<main class="app">${this.view()}</main>` : nothing}`;
    return html`${this.model.isApp ? views : nothing} ${this.dialog.template}
    ${this.errors.template}`;
  }

  private button(tab: Tab): TemplateResult {
    const failed = this.failuresIn(tab);
    const onClick = (): void => {
      this.open(tab);
      this.draw();
    };
    return html`<button aria-current=${tab === this.tab} @click=${onClick}>
      ${tab} ${failed ? html`<small class="alarm">${countText(failed)} failed</small>` : nothing}
    </button>`;
  }

  private failuresIn(tab: Tab): number {
    if (tab === 'Code') return triggersOf(this.model).filter(needsAttention).length;
    return tab === 'Timers' ? (this.pager.sheet?.queues?.['failed'] ?? 0) : 0;
  }

  private open(tab: Tab): void {
    history.replaceState(null, '', `?view=${tab.toLowerCase()}${location.hash}`);
    this.select(tab);
  }

  private select(tab: Tab): void {
    this.tab = tab;
    if (tab === 'Tables') this.pager.showLastTable();
    else this.pager.show(tab === 'Timers' ? timersName : '');
  }

  private view(): TemplateResult {
    if (this.tab === 'Code') return this.code.template;
    const work = workView(this.pager, (name) => {
      this.open('Timers');
      this.pager.showWork(name);
      this.draw();
    });
    return this.tab === 'Tables'
      ? tablesView(this.pager, this.dialog, work)
      : this.timers.view(work);
  }
}
