/** What a user can do to the cluster, at the moment that is shown. */
import { live } from 'lit/directives/live.js';
import type { TemplateResult } from 'lit/html.js';
import { html } from 'lit/html.js';
import { leadersAt } from '../../../node/views/internal.js';
import { keyedList } from '../../../node/views/templates/internal.js';
import { read } from '../lab.js';
import type { Operation } from '../run/plan.js';
import { keyPattern, limits, nodesOf } from '../run/plan.js';
import type { Model } from './model.js';

interface Choice {
  readonly label: string;
  readonly operation: (on: string, nodes: readonly string[]) => Operation;
}

const simple =
  (type: Operation['type'], value = '') =>
  (on: string): Operation => ({ type, on, value });

const cutOff: Choice = {
  label: 'Cut off',
  operation: (on, nodes) => {
    const others = nodes.filter((id) => id !== on).join(' ');
    return { type: 'cut', on: `${on} | ${others}`, value: '' };
  },
};

/** All but requests, cutting links, and killing and starting nodes, which have their own places. */
const nodeChoices: readonly Choice[] = [
  { label: 'Hand the lead over to', operation: simple('transfer') },
  { label: 'Pause', operation: simple('pause') },
  { label: 'Resume', operation: simple('resume') },
  { label: 'Slow the disk of', operation: simple('slowDisk', '200') },
  { label: 'Speed up the disk of', operation: simple('slowDisk', '0') },
  { label: 'Let the election timer run out on', operation: simple('timeOut') },
  { label: 'Take a snapshot on', operation: simple('snapshot') },
  { label: 'Remove', operation: simple('remove') },
];

export function controls(model: Model): TemplateResult {
  const { run } = model;
  const next = String(run.requests.filter(({ type }) => type === 'write').length + 1);
  const keys = new Set(['x', ...run.requests.map(({ key }) => key).sort()]);
  const reads = [...keys].map((key): Choice => ({
    label: `Read ${key} from`,
    operation: (on) => read(on, key),
  }));
  const choices = [...reads, ...(run.nodes.length > 1 ? [cutOff] : []), ...nodeChoices];
  const write = (event: SubmitEvent): void => {
    event.preventDefault();
    const value = fieldOf(event, 'value').trim();
    const key = fieldOf(event, 'key');
    model.add({ type: 'write', on: leaderOf(model), key, value: value === '' ? next : value });
  };
  const choose = (event: SubmitEvent): void => {
    event.preventDefault();
    const choice = choices.find(({ label }) => label === fieldOf(event, 'choice'));
    if (choice !== undefined) model.add(choice.operation(fieldOf(event, 'node'), run.nodes));
  };
  const heal = (): void => model.add({ type: 'heal', on: '', value: '' });
  const addNode = (): void => {
    const ids = nodesOf(model.plan);
    let number = 1;
    while (ids.includes(`n${number}`)) number += 1;
    model.add({ type: 'add', on: `n${number}`, value: '' });
  };
  return html`<div class="controls">
    <form @submit=${write}>
      <span>
        <input
          name="key"
          aria-label="Key"
          value="x"
          required
          pattern=${keyPattern.source}
          size="1"
        />
        =
        <input
          name="value"
          aria-label="Value"
          maxlength=${limits.valueLength}
          placeholder=${next}
          size="3"
        />
      </span>
      <button>Write</button>
      <button type="button" @click=${heal}>Heal all links</button>
      <button type="button" @click=${addNode} ?disabled=${run.nodes.length >= 9}>Add a node</button>
    </form>
    <form @submit=${choose}>
      <select name="choice" aria-label="What to do">
        ${optionsView(choices.map(({ label }) => label))}
      </select>
      <select name="node" aria-label="To which node">
        ${optionsView(run.nodes)}
      </select>
      <button>Do it</button>
    </form>
    ${sizeView(model)}
  </div>`;
}

/** Each text keeps its element, so the choice stays when others are inserted before it. */
function optionsView(texts: readonly string[]): unknown {
  return keyedList(texts, String, (text) => html`<option>${text}</option>`);
}

const nodeCounts = Array.from({ length: limits.nodes }, (_, at) => at + 1);
const lengthsMs = [1000, 2000, 5000, 10_000, 30_000, 60_000, limits.untilMs];

/** The number of initial nodes, and the length of the run. */
function sizeView(model: Model): TemplateResult {
  const select = (
    name: 'nodes' | 'until',
    label: string,
    values: readonly number[],
    textOf: (value: number) => string,
  ): TemplateResult => {
    const current = model.plan[name];
    const choose = ({ target }: Event): void =>
      model.resize({ [name]: Number((target as HTMLSelectElement).value) });
    const options = [...new Set([...values, current])]
      .sort((a, b) => a - b)
      .map(
        (value) =>
          html`<option value=${value} .selected=${live(value === current)}>
            ${textOf(value)}
          </option>`,
      );
    return html`<select aria-label=${label} @change=${choose}>
      ${options}
    </select>`;
  };
  const nodes = select('nodes', 'Number of nodes', nodeCounts, nodesText);
  const length = select('until', 'Length of the run', lengthsMs, (ms) => `${ms / 1000} s`);
  return html`<p class="size">Run ${nodes} for ${length}</p>`;
}

const nodesText = (count: number): string => (count === 1 ? '1 node' : `${count} nodes`);

function fieldOf({ target }: Event, name: string): string {
  const field = (target as HTMLFormElement).elements.namedItem(name);
  return (field as HTMLInputElement | HTMLSelectElement).value;
}

/** The leader with the highest term, or the first node. */
function leaderOf({ run, at }: Model): string {
  return leadersAt(run, at)[0]?.id ?? run.nodes[0] ?? 'n1';
}
