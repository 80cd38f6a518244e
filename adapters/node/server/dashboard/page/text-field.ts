/** A field for a key or a value. An `<input>` would turn pasted line breaks into spaces. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';

export interface TextFieldOptions {
  readonly name: string;
  readonly initial?: string;
  readonly isRequired?: boolean;
  readonly isReadOnly?: boolean;
  readonly maxLength?: number;
  readonly onInput?: (event: Event) => void;
}

/** Enter submits its form, and Shift+Enter begins a new line. */
export function textField(options: TextFieldOptions): TemplateResult {
  return html`<textarea
    class="field"
    name=${options.name}
    rows="1"
    autocomplete="off"
    autocapitalize="off"
    spellcheck="false"
    title="Shift+Enter begins a new line"
    maxlength=${options.maxLength ?? nothing}
    ?required=${options.isRequired}
    ?readonly=${options.isReadOnly}
    .value=${options.initial ?? ''}
    @input=${options.onInput}
    @keydown=${onKey}
  ></textarea>`;
}

function onKey(event: KeyboardEvent): void {
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
  event.preventDefault();
  (event.target as HTMLTextAreaElement).form?.requestSubmit();
}
