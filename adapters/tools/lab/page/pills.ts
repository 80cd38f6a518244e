/** The steps of the plan, as pills above the diagram. Dragging one changes the past. */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing, svg } from 'lit/html.js';
import { keyedList } from '../../../node/views/templates/internal.js';
import type { Scale } from '../../../node/views/templates/internal.js';
import type { Operation, Plan, Step, StepType } from '../run/plan.js';
import { commandOf, groupsOf, limits, nodesOf } from '../run/plan.js';
import type { Model } from './model.js';

const rowHeight = 24;
const pillHeight = 20;

const labels: { readonly [T in StepType]: (step: Operation, plan: Plan) => string } = {
  write: commandOf,
  read: ({ key }) => `read ${key}`,
  kill: ({ on }) => `kill ${on}`,
  start: ({ on }) => `start ${on}`,
  pause: ({ on }) => `pause ${on}`,
  resume: ({ on }) => `resume ${on}`,
  cut: ({ on }, plan) => {
    const groups = groupsOf(on);
    const names = groups.map((ids) => ids.join(', '));
    const isSplit = groups.length === 2 && groups.flat().length === nodesOf(plan).length;
    return isSplit ? `cut off ${names[0]}` : `cut ${names.join(' from ')}`;
  },
  heal: () => 'heal',
  slowDisk: ({ on, value }) => (value === '0' ? `fast disk ${on}` : `slow disk ${on}`),
  timeOut: ({ on }) => `${on} asks`,
  transfer: ({ on }) => `lead: ${on}`,
  add: ({ on }) => `add ${on}`,
  remove: ({ on }) => `remove ${on}`,
  snapshot: ({ on }) => `snapshot ${on}`,
};

/** Faults look different from requests. */
const harmful: ReadonlySet<StepType> = new Set(['kill', 'pause', 'cut', 'slowDisk', 'remove']);

function labelOf(step: Operation, plan: Plan): string {
  return labels[step.type](step, plan);
}

interface Pill {
  readonly step: Step;
  readonly label: string;
  readonly width: number;
  readonly row: number;
}

/** Each pill is in the first row that has room. */
function pillsOf(plan: Plan, x: Scale): Pill[] {
  const ends: number[] = [];
  return plan.steps.map((step) => {
    const label = labelOf(step, plan);
    const width = 18 + 6.6 * label.length;
    const start = x.of(step.at) - width / 2;
    const free = ends.findIndex((end) => end + 3 <= start);
    const row = free < 0 ? ends.length : free;
    ends[row] = start + width;
    return { step, label, width, row };
  });
}

export function pillsView(model: Model, x: Scale): { height: number; content: unknown } {
  const pills = pillsOf(model.plan, x);
  const height = rowHeight * Math.max(1, ...pills.map(({ row }) => row + 1)) + 8;
  const keyOf = ({ step }: Pill): string => `${step.type} ${step.on} ${step.value}`;
  const content = keyedList(pills, keyOf, ({ step, label, width, row }) => {
    const tone = step.type === 'heal' ? 'heals' : harmful.has(step.type) ? 'harms' : '';
    const isSelected = model.selected === step;
    const [middle, top] = [x.of(step.at), 4 + row * rowHeight];
    return svg`<g class="pill ${tone} ${isSelected ? 'selected' : ''}" tabindex="0" role="button"
      aria-label="${label}, at ${step.at} ms. Arrow keys move it, Delete removes it."
      @pointerdown=${(event: PointerEvent) => drag(model, step, x, event)}
      @keydown=${(event: KeyboardEvent) => onKey(model, step, event)}>
      <rect x=${middle - width / 2} y=${top} width=${width} height=${pillHeight}
        rx=${pillHeight / 2} />
      <text x=${middle} y=${top + 14}>${label}</text>
    </g>`;
  });
  const stems = pills.map(
    ({ step, row }) => `M${x.of(step.at)} ${(row + 1) * rowHeight}V${height + 4}`,
  );
  return { height, content: [svg`<path class="stems" d=${stems.join('')} />`, content] };
}

/** Follows the pointer until it is released, wherever that is. */
function drag(model: Model, first: Step, x: Scale, event: PointerEvent): void {
  event.stopPropagation();
  const offset = x.of(first.at) - event.clientX;
  let step = first;
  model.select(step);
  const move = ({ clientX }: PointerEvent): void => {
    const at = within(model, x.at(clientX + offset));
    if (at === step.at) return;
    const next = { ...step, at };
    model.replace(step, next);
    model.isDragging = true;
    step = next;
  };
  const end = (): void => {
    removeEventListener('pointermove', move);
    model.isDragging = false;
    model.select(step);
  };
  addEventListener('pointermove', move);
  for (const type of ['pointerup', 'pointercancel']) addEventListener(type, end, { once: true });
}

function onKey(model: Model, step: Step, event: KeyboardEvent): void {
  const moves: Readonly<Record<string, number>> = { ArrowLeft: -10, ArrowRight: 10 };
  const move = moves[event.key];
  const isRemoved = event.key === 'Delete' || event.key === 'Backspace';
  if (event.key === 'Enter' || event.key === ' ') model.select(step);
  else if (isRemoved) remove(model, step);
  else if (move === undefined) return;
  else model.replace(step, { ...step, at: within(model, step.at + move) });
  event.preventDefault();
  event.stopPropagation();
}

/** The focus would be lost with the pill. */
function remove(model: Model, step: Step): void {
  model.replace(step, null);
  document.querySelector<SVGElement>('.diagram .head')?.focus({ preventScroll: true });
}

function within({ plan }: Model, at: number): number {
  return Math.round(Math.max(0, Math.min(plan.until, at)));
}

/** Edits the selected pill, undoes a change, and shows whether a rule is violated. */
export function toolsView(model: Model): TemplateResult {
  const { run, before } = model;
  const broken = run.violations.length > 0;
  const isRecorded = run.recordedAt !== null;
  const advice = isRecorded ? '' : 'Drag a step, and the history after it changes.';
  return html`${model.selected === null ? nothing : pillEditor(model, model.selected)}
    ${
      before === null
        ? html`<span class="hint">Drag the time. ${advice}</span>`
        : html`<span class="changed">The history has changed.</span>
            <button @click=${() => model.undo()}>Undo</button>
            <button @click=${() => model.hideDifferences()}>Hide differences</button>`
    }
    <p class="checks ${broken ? 'broken' : ''}" role="status">
      ${
        broken
          ? html`<b>✕ ${run.violations[0]}</b>`
          : html`<span>one leader in each term</span>
              <span>${isRecorded ? 'equal copies' : 'nothing committed is lost'}</span>`
      }
    </p>`;
}

/** The selected pill: its time and value as fields, for fingers and exact numbers. */
function pillEditor(model: Model, step: Step): TemplateResult {
  const setTime = (event: Event): void => {
    const at = within(model, Number((event.target as HTMLInputElement).value));
    model.replace(step, { ...step, at });
  };
  const setValue = (event: Event): void => {
    const value = (event.target as HTMLInputElement).value.trim();
    if (value !== '') model.replace(step, { ...step, value });
  };
  return html`<span class="editor">
    ${
      step.type === 'write'
        ? html`<label
            >${step.key} =
            <input
              .value=${step.value}
              maxlength=${limits.valueLength}
              size="3"
              @change=${setValue}
          /></label>`
        : html`<b>${labelOf(step, model.plan)}</b>`
    }
    <label>
      at
      <input
        type="number"
        min="0"
        max=${model.plan.until}
        .value=${String(step.at)}
        @change=${setTime}
      />
      ms
    </label>
    <button @click=${() => remove(model, step)}>Delete</button>
  </span>`;
}
