/** The head of the page: the course, and ways to take a run away. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import { logo } from '../../../node/views/templates/internal.js';
import type { Run } from '../run/history.js';
import { scenes } from '../scenes.js';
import type { Model } from './model.js';

export interface Sharing {
  copyLink(): Promise<void>;
  copyTest(): Promise<void>;
  copyPicture(): void;
  /** Shows files of real nodes. */
  openRecordings(files: readonly File[]): void;
}

/** In the list of scenes. */
function otherRun({ recordedAt }: Run): TemplateResult {
  const title = recordedAt === null ? 'A run of your own' : 'A real cluster';
  return html`<option value="0" selected>${title}</option>`;
}

export function headerView(model: Model, sharing: Sharing): TemplateResult {
  const number = model.scene;
  const scene = scenes[number - 1];
  const isRecorded = model.run.recordedAt !== null;
  const choose = (event: Event): void =>
    model.openScene(Number((event.target as HTMLSelectElement).value));
  const otherDelays = (): void => model.change({ ...model.plan, seed: model.plan.seed + 1 });
  return html`<header>
      ${logo}
      <h1>rxraft <span>lab</span></h1>
      <nav aria-label="Course">
        <button
          aria-label="Previous scene"
          ?disabled=${number <= 1}
          @click=${() => model.openScene(number - 1)}
        >
          ‹
        </button>
        <select aria-label="Scene" @change=${choose}>
          ${scene === undefined ? otherRun(model.run) : nothing}
          ${scenes.map(
            ({ title }, at) =>
              html`<option value=${at + 1} .selected=${at + 1 === number}>
                ${at + 1}. ${title}
              </option>`,
          )}
        </select>
        <button
          aria-label="Next scene"
          ?disabled=${number === scenes.length}
          @click=${() => model.openScene(number + 1)}
        >
          ›
        </button>
      </nav>
      <div class="share">
        <button title="See what a real cluster did" @click=${() => chooseRecordings(sharing)}>
          Open recordings
        </button>
        ${momentsView(model)}
        <button @click=${() => sharing.copyPicture()}>Copy picture</button>
        ${
          isRecorded
            ? nothing
            : html`<button title="The same steps, with other random delays" @click=${otherDelays}>
                Other delays
              </button>`
        }
        ${
          isRecorded && model.recordings.length === 0
            ? nothing
            : html`<button @click=${() => sharing.copyLink()}>Copy link</button>
                <button @click=${() => sharing.copyTest()}>Copy as test</button>`
        }
      </div>
    </header>
    <p class="notice" role="status">${model.notice}</p>
    ${
      scene === undefined
        ? nothing
        : html`<div class="lesson">
            <p><b>${scene.summary}</b> ${scene.text}</p>
            <p class="task"><b>Try:</b> ${scene.task.replaceAll(' = ', '\u00a0=\u00a0')}</p>
          </div>`
    }`;
}

/** Offers the other elections and starts that the open files have. */
function momentsView(model: Model): TemplateResult | typeof nothing {
  const { files } = model;
  if (files === null || files.moments.length < 2) return nothing;
  const choose = (event: Event): void => {
    const list = event.target as HTMLSelectElement;
    try {
      model.openFiles(files, Number(list.value));
    } catch (error) {
      model.tell(`This moment can’t be shown. ${(error as Error).message}`);
    }
  };
  return html`<select aria-label="Election or start to show" @change=${choose}>
    <option selected disabled>Other elections</option>
    ${files.moments.map((at) => html`<option value=${at}>${timeOf(at)}</option>`)}
  </select>`;
}

const timeOf = (at: number): string => new Date(at).toUTCString().slice(5).replace('GMT', 'UTC');

function chooseRecordings(sharing: Sharing): void {
  const input = document.createElement('input');
  Object.assign(input, { type: 'file', multiple: true });
  input.addEventListener('change', () => sharing.openRecordings([...(input.files ?? [])]));
  input.click();
}
