/** The last error texts of one name, from all nodes. They stand still until the user refreshes. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import { merge, Subscription } from 'rxjs';
import type { ErrorText, ProcedureFigures } from '../../../../replica/procedure-figures.js';
import type { Model } from '../model.js';
import type { Outcome, Requests } from '../requests.js';
import { countText } from './parts.js';

type Code = Pick<ProcedureFigures, 'kind' | 'name'>;

export class ErrorsDialog {
  private code: Code | null = null;
  private outcomes: Outcome[] = [];
  private loading = Subscription.EMPTY;

  constructor(
    private readonly requests: Requests,
    private readonly model: Model,
    private readonly draw: () => void,
  ) {}

  button(code: Code, isAlarm: boolean): TemplateResult {
    const onClick = (): void => {
      this.load(code);
      document.querySelector<HTMLDialogElement>('dialog.errors')?.showModal();
    };
    return html`<button
      class="link ${isAlarm ? 'alarm' : ''}"
      aria-label="Last errors of ${code.kind} ${code.name}"
      @click=${onClick}
    >
      last errors
    </button>`;
  }

  get template(): TemplateResult {
    return html`<dialog class="app errors" aria-label="Last errors">
      ${this.code && this.content(this.code)}
    </dialog>`;
  }

  private load({ kind, name }: Code): void {
    this.loading.unsubscribe();
    this.code = { kind, name };
    this.outcomes = [];
    const asked = this.model.ordered.map((node) => this.requests.askErrors(node, kind, name));
    this.loading = merge(...asked).subscribe((outcome) => this.outcomes.push(outcome));
    this.draw();
  }

  private content(code: Code): TemplateResult {
    const { outcomes, loading } = this;
    const failures = outcomes.filter(({ outcome }) => outcome !== 'done');
    const gaps = [...new Set(failures.map(({ text }) => text))].map((text) => {
      const nodes = failures.filter((each) => each.text === text).map(({ node }) => node);
      return html`<p role="alert" class="alarm">
        No texts from ${nodes.sort().join(', ')}: ${text}.
      </p>`;
    });
    const hasAnswers = failures.length < outcomes.length;
    return html`<div class="bar">
        <h2>Last errors of ${code.kind} <b>${code.name}</b></h2>
        <button @click=${() => this.load(code)}>Refresh</button>
        <button @click=${close}>Close</button>
      </div>
      ${gaps} ${loading.closed ? nothing : html`<p class="note">Loading …</p>`}
      ${hasAnswers ? [this.list('Faults', 'fault'), this.list('Refusals', 'refusal')] : nothing}`;
  }

  private list(title: string, ending: ErrorText['ending']): TemplateResult {
    const items = this.outcomes
      .flatMap(({ node, errors = [] }) => errors.map((error) => ({ ...error, node })))
      .filter((error) => error.ending === ending)
      .sort((a, b) => b.at - a.at)
      .map(({ at, node, count, text }) => {
        const repeats = count > 1 ? `, the last of ${countText(count)} times` : '';
        return html`<small>${new Date(at).toJSON()} on ${node}${repeats}</small>
          <pre>${text}</pre>`;
      });
    return html`<div role="group" aria-label=${title}>
      <h3>${title}</h3>
      ${items.length > 0 ? items : html`<p class="note">None since the start of the nodes.</p>`}
    </div>`;
  }
}

function close({ target }: Event): void {
  (target as Element).closest('dialog')?.close();
}
