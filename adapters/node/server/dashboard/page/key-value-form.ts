/** The form that reads and writes keys. Only the key-value store has it. */
import type { TemplateResult } from 'lit/html.js';
import { html } from 'lit/html.js';
import type { Observable } from 'rxjs';
import { BehaviorSubject, switchMap } from 'rxjs';
import type { Outcome, Pace, Requests } from './requests.js';
import { textField } from './text-field.js';
import type { Timeline } from './timeline.js';

interface Entry {
  readonly request: string;
  outcome: Outcome | null;
}

const maxEntries = 6;

const paces: Readonly<Record<Pace, string>> = {
  off: 'off',
  few: '4 per second',
  some: '50 per second',
  many: '64 in parallel',
};

export class KeyValueForm {
  private entries: readonly Entry[] = [];
  private readonly pace$ = new BehaviorSubject<Pace>('off');

  /** Writes at the chosen pace while it is subscribed. */
  readonly writing$: Observable<Outcome> = this.pace$.pipe(
    switchMap((pace) => this.requests.writing(pace)),
  );

  constructor(
    private readonly requests: Requests,
    private readonly timeline: Timeline,
    private readonly onChange: () => void,
  ) {}

  get template(): TemplateResult {
    const newest = this.entries[0]?.outcome;
    return html`<section class="keys" aria-label="Read and write">
      <h2>Read and write</h2>
      <form @submit=${(event: SubmitEvent) => this.submit(event)}>
        <label>Key ${textField({ name: 'key', initial: 'color', isRequired: true })}</label>
        <label>Value ${textField({ name: 'value', initial: 'blue' })}</label>
        <span class="actions">
          <button type="submit" value="put" class="strong">Put</button>
          <button type="submit" value="get">Get</button>
        </span>
      </form>
      <fieldset class="pace">
        <legend>Keep writing</legend>
        ${(Object.keys(paces) as Pace[]).map(
          (pace) =>
            html`<label
              ><input
                type="radio"
                name="pace"
                .checked=${this.pace$.value === pace}
                @change=${() => this.pace$.next(pace)}
              /><span>${paces[pace]}</span></label
            >`,
        )}
      </fieldset>
      <ol class="answers" aria-label="Answers, newest first">
        ${this.entries.map(
          ({ request, outcome }) =>
            html`<li class=${outcome?.outcome ?? 'pending'}>
              <code>${request}</code> <span>${outcome === null ? '…' : outcomeView(outcome)}</span>
            </li>`,
        )}
      </ol>
      <p class="hidden" role="status">${newest ? textOf(newest).join(' ') : ''}</p>
    </section>`;
  }

  private submit(event: SubmitEvent): void {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    const [key, value] = [form.get('key') as string, form.get('value') as string];
    const isPut = (event.submitter as HTMLButtonElement | null)?.value !== 'get';
    const request = isPut ? `put ${key} ${value}` : `get ${key}`;
    const entry: Entry = { request: shortened(request), outcome: null };
    this.entries = [entry, ...this.entries].slice(0, maxEntries);
    this.requests
      .request(isPut ? { type: 'put', key, value } : { type: 'get', key })
      .subscribe((outcome) => {
        entry.outcome = outcome;
        const at = performance.now() - outcome.elapsedMs;
        if (isPut && outcome.outcome === 'done') this.timeline.onOwnWrite(outcome.node, at, key);
        this.onChange();
      });
    this.onChange();
  }
}

/** At most 200 characters in three lines, so that the outcome after them stays in view. */
function shortened(request: string): string {
  return request.replace(/^(.{200}).+/su, '$1…').replace(/^((?:.*\n){2}.*)\n[^]*/, '$1…');
}

function outcomeView(outcome: Outcome): TemplateResult {
  const [text, how] = textOf(outcome);
  return html`${text} <small>${how}</small>`;
}

function textOf({ outcome, text, node, elapsedMs }: Outcome): [text: string, how?: string] {
  const how = `${elapsedMs.toFixed(1)} ms, via ${node}`;
  switch (outcome) {
    case 'done':
      return ['done: stored on a majority of the nodes', how];
    case 'value':
      return [`“${text}”`, how];
    case 'missing':
      return ['key not found', how];
    case 'refused':
      return [`not done: ${text}`];
    case 'unknown':
      return [`unknown whether it was done: ${text}`];
  }
}
