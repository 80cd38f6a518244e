/** The timers, tasks and crons of an app, with retry, cancel and skip. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import type { SheetRow } from '../../protocol.js';
import { timersName } from '../../protocol.js';
import type { Requests } from '../requests.js';
import type { Brake } from './brake.js';
import type { Pager } from './pager.js';
import { choice, failureText, lockedView, rowsView, searchField } from './parts.js';
import type { RecordDialog } from './record-dialog.js';

const queueNames = { failed: 'Failed', command: 'Commands', task: 'Tasks', cron: 'Crons' };

const actionTexts = {
  retry: { label: 'Retry', done: 'runs again' },
  cancel: { label: 'Cancel', done: 'is cancelled' },
  skip: { label: 'Skip', done: 'waits for its next firing' },
};

export class TimersView {
  private message = { text: '', isFailure: false };
  private isBusy = false;

  constructor(
    private readonly requests: Requests,
    private readonly pager: Pager,
    private readonly dialog: RecordDialog,
    private readonly brake: Brake,
  ) {}

  view(work: TemplateResult | null): TemplateResult {
    const { pager, dialog, message } = this;
    const { sheet, search, shownWork } = pager;
    const shown = search.index === '' ? null : search.values[0];
    const all = sheet?.tables.find(({ name }) => name === timersName)?.count ?? 0;
    const queues = Object.entries(queueNames).map(([queue, name]) =>
      choice(name, sheet?.queues?.[queue] ?? 0, queue === shown, () =>
        pager.show(timersName, {
          index: 'byTime',
          values: [queue],
          isReversed: queue === 'failed',
        }),
      ),
    );
    const nav = html`<div class="side">
      <nav class="choices" aria-label="Queues">
        ${choice('All', all, shown === null && !shownWork, () => pager.show(timersName))}
        ${sheet?.queues ? queues : nothing}
      </nav>
      ${work}
    </div>`;
    if (pager.isLocked) {
      return html`${nav} ${lockedView('Timers may have values of the secret tables.')}`;
    }
    return html`${nav}
      <section aria-label="Timers">
        <div class="bar">
          ${shown === null ? searchField(pager, 'Key begins with') : nothing}
          ${shownWork && this.brake.cancelButton(shownWork)}
        </div>
        ${rowsView(pager, dialog, sheet?.canWrite ? (row) => this.buttons(row) : undefined)}
        <p role="status" class=${message.isFailure ? 'alarm' : 'note'}>${message.text}</p>
      </section>`;
  }

  private buttons({ key, actions = [] }: SheetRow): TemplateResult[] {
    return actions.map(
      (type) =>
        html`<button
          ?disabled=${this.isBusy}
          @click=${(event: MouseEvent) => this.act(event, type, key)}
        >
          ${actionTexts[type].label}
        </button>`,
    );
  }

  private act({ detail: clicks }: MouseEvent, type: keyof typeof actionTexts, key: string): void {
    // The second half of a double click could hit the row that has moved up.
    if (clicks > 1 || this.isBusy) return;
    if (type === 'cancel' && !confirm(`Remove ${key}? It will not run again.`)) return;
    if (type === 'skip' && !confirm(`Skip the due firings of ${key}?`)) return;
    this.isBusy = true;
    this.requests.askApp({ type, key }).subscribe((outcome) => {
      const isFailure = outcome.outcome !== 'done';
      const done = `${key} ${actionTexts[type].done}.`;
      this.message = { text: isFailure ? failureText(outcome) : done, isFailure };
      this.isBusy = false;
      this.pager.refresh();
    });
  }
}
