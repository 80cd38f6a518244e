/** Shows a whole record, and edits it. A write applies only to the revision that the user saw. */
import { keyed } from 'lit/directives/keyed.js';
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import { firstValueFrom } from 'rxjs';
import { timersName } from '../../protocol.js';
import type { Outcome, Requests } from '../requests.js';
import { textField } from '../text-field.js';
import type { Pager } from './pager.js';
import { failureText, keyLabel, typedText } from './parts.js';

interface Stored {
  /** 0: there is no record. */
  readonly revision: number;
  readonly json: string;
}

interface Edit {
  readonly table: string;
  readonly isNew: boolean;
  key: string;
  /** What the edit began with. Null: it is not loaded. */
  base: Stored | null;
  /** What is stored instead, as the user has been shown after a failed write. */
  other: Stored | null;
  json: string;
  error: string;
  isBusy: boolean;
}

const blank = { base: null, other: null, json: '', error: '', isBusy: false };

const hint = html`<p class="note">
  A date is <code>{"$date": "2026-01-31T08:00:00Z"}</code>, and bytes are
  <code>{"$bytes": "BASE64"}</code>.
</p>`;

export class RecordDialog {
  private edit: Edit | null = null;

  constructor(
    private readonly requests: Requests,
    private readonly pager: Pager,
    private readonly draw: () => void,
  ) {}

  open(table: string, key: string): void {
    const edit: Edit = { ...blank, table, key, isNew: false };
    this.show(edit);
    this.requests.askApp({ type: 'open', table, key }).subscribe((outcome) => {
      const { fault = '', text } = outcome;
      if (outcome.outcome === 'value') begin(edit, storedOf(outcome));
      edit.error = edit.base ? fault : text || 'This record no longer exists.';
      this.draw();
    });
  }

  create(table: string): void {
    this.show({ ...blank, table, key: '', isNew: true, base: { revision: 0, json: '' } });
  }

  get template(): TemplateResult {
    const { edit } = this;
    const onCancel = (event: Event): void => {
      if (!this.mayClose()) event.preventDefault();
    };
    return html`<dialog class="app" aria-label="Record" @cancel=${onCancel}>
      ${edit && keyed(edit, this.content(edit))}
    </dialog>`;
  }

  private content(edit: Edit): TemplateResult {
    const { table, key, isNew, base, other, error, isBusy } = edit;
    const canWrite = this.pager.sheet?.canWrite === true && table !== timersName && base !== null;
    const onKey = (event: Event): void => {
      edit.key = typedText(event);
      edit.other = null;
    };
    // Only a new base sets the text, so no refresh touches what the user types.
    const text = html`<textarea
      aria-label="JSON"
      spellcheck="false"
      autocapitalize="off"
      ?readonly=${!canWrite || isBusy}
      .value=${base?.json ?? ''}
      @input=${(event: Event) => (edit.json = typedText(event))}
    ></textarea>`;
    const button = (type: 'save' | 'delete', look: string, label: string): TemplateResult =>
      html`<button
        class=${look}
        ?disabled=${isBusy}
        @click=${({ detail: clicks }: MouseEvent) => clicks < 2 && void this.write(edit, type)}
      >
        ${label}
      </button>`;
    const field = textField({ name: 'key', maxLength: 2048, isReadOnly: isBusy, onInput: onKey });
    const keyField = html`<label>Key ${field}</label>`;
    const restart = html`<button @click=${() => begin(edit, other)}>Edit the stored one</button>`;
    return html`<h2>${table} / <b>${isNew ? 'new record' : keyLabel(key)}</b></h2>
      ${isNew ? keyField : nothing} ${base && keyed(base, text)} ${canWrite ? hint : nothing}
      ${base === null && error === '' ? html`<p class="empty">Loading …</p>` : nothing}
      <p role="alert" class="alarm">${error}</p>
      ${other?.json ? html`<pre tabindex="0">${other.json}</pre>` : nothing}
      <div class="bar">
        ${canWrite && !isNew ? button('delete', 'alarm', 'Delete') : nothing}
        <button class="last" @click=${() => this.mayClose() && this.close()}>Close</button>
        ${other?.json && !isNew ? restart : nothing}
        ${canWrite ? button('save', 'strong', other ? 'Save mine anyway' : 'Save') : nothing}
      </div>`;
  }

  private async write(edit: Edit, type: 'save' | 'delete'): Promise<void> {
    const { table, key, json } = edit;
    const revision = (edit.other ?? edit.base)?.revision ?? 0;
    if (edit.isNew && key === '') return void (edit.error = 'Give the record a key.');
    if (type === 'delete' && !confirm(`Delete ${keyLabel(key)} from ${table}?`)) return;
    edit.isBusy = true;
    edit.error = '';
    this.draw();
    const record = { table, key, revision };
    const outcome = await firstValueFrom(
      this.requests.askApp(type === 'save' ? { type, ...record, json } : { type, ...record }),
    );
    if (outcome.outcome !== 'done') await this.explain(edit, revision, outcome);
    else if (this.edit === edit) this.close();
    edit.isBusy = false;
    this.pager.refresh();
    this.draw();
  }

  private async explain(edit: Edit, revision: number, failure: Outcome): Promise<void> {
    const { table, key, isNew } = edit;
    const now = storedOf(await firstValueFrom(this.requests.askApp({ type: 'open', table, key })));
    edit.error = failureText(failure);
    if (now === null || now.revision === revision) return;
    const cause = isNew ? 'this key is taken' : 'the record has changed since you opened it';
    const first = failure.outcome === 'unknown' ? edit.error : `Nothing was written: ${cause}`;
    edit.error = `${first}. ${now.revision === 0 ? 'It is deleted now.' : 'This is stored now:'}`;
    edit.other = now;
  }

  private show(edit: Edit): void {
    this.edit = edit;
    this.draw();
    document.querySelector('dialog')?.showModal();
  }

  private mayClose(): boolean {
    const { edit } = this;
    return !edit?.base || edit.json === edit.base.json || confirm('Discard your changes?');
  }

  private close(): void {
    this.edit = null;
    document.querySelector('dialog')?.close();
  }
}

function storedOf({ revision, text }: Outcome): Stored | null {
  return revision === undefined ? null : { revision, json: text };
}

function begin(edit: Edit, base: Stored | null): void {
  Object.assign(edit, blank, { base, json: base?.json ?? '' });
}
