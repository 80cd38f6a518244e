/**
 * "Break the rules": switches that each turn off one rule of Raft, and a search for the harm. For a
 * real cluster, "What if?": the messages, which can be changed.
 */
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import { kinds } from '../../../node/views/internal.js';
import { kindIcon } from '../../../node/views/templates/internal.js';
import type { Rule } from '../run/plan.js';
import type { Model } from './model.js';

interface RuleText {
  readonly name: string;
  readonly broken: string;
  readonly section: string;
}

export const rules: { readonly [R in Rule]: RuleText } = {
  majority: {
    name: 'A majority must agree',
    broken: 'Any two nodes are enough to elect, and to commit.',
    section: '§5.2',
  },
  vote: {
    name: 'One vote in a term',
    broken: 'Nodes vote for all who ask.',
    section: '§5.2',
  },
  disk: {
    name: 'First the disk, then the answer',
    broken: 'Nodes answer before the data is on disk.',
    section: 'Figure 2',
  },
  log: {
    name: 'No vote for an older log',
    broken: 'Nodes vote for candidates that lack entries.',
    section: '§5.4.1',
  },
  term: {
    name: 'Count only entries of your own term',
    broken: 'A leader also commits old entries by counting disks.',
    section: '§5.4.2',
  },
  read: {
    name: 'Ask before you answer a read',
    broken: 'A leader answers reads without asking whether it still leads.',
    section: '§8',
  },
};

export interface Search {
  /** Null: no search is under way. */
  readonly runs: number | null;
  start(): void;
  stop(): void;
}

export function rulesView(model: Model, search: Search): TemplateResult {
  const { broken } = model.plan;
  const toggle = (rule: Rule): void => {
    const others = broken.filter((each) => each !== rule);
    model.change({ ...model.plan, broken: broken.includes(rule) ? others : [...broken, rule] });
    const harm = model.run.events.find(({ mark }) => mark === 'violation');
    if (harm !== undefined && harm.at > model.at) model.moveTo(harm.at);
  };
  return html`<section class="rules" aria-label="Break the rules">
    <h2>Break the rules</h2>
    <p role="status">
      ${search.runs === null ? nothing : `Searching: ${search.runs} runs, and all went well. `}
      ${
        broken.length === 0
          ? 'Switch a rule off, and see what it is good for.'
          : broken.map((rule) => rules[rule].broken).join(' ')
      }
    </p>
    ${
      search.runs === null
        ? html`<button ?disabled=${broken.length === 0} @click=${() => search.start()}>
            Find the harm
          </button>`
        : html`<button @click=${() => search.stop()}>Stop</button>`
    }
    <div class="switches">
      ${(Object.keys(rules) as Rule[]).map((rule) => {
        const { name, broken: text, section } = rules[rule];
        return html`<label title="Off: ${text} (${section})">
          <input
            type="checkbox"
            role="switch"
            .checked=${!broken.includes(rule)}
            @change=${() => toggle(rule)}
          />
          <span>${name}</span>
        </label>`;
      })}
    </div>
  </section>`;
}

/** How many messages are listed, and how many of them before the shown moment. */
const listed = { all: 7, before: 3 };

/** The messages around the moment that is shown, without heartbeats and acknowledgements. */
export function messagesView(model: Model): TemplateResult {
  const { run, at } = model;
  const all = run.messages.filter(
    ({ summary: { kind } }) => kind !== 'snapshot' && !kinds[kind].isRoutine,
  );
  const before = all.filter(({ sentAt }) => sentAt < at).length;
  const first = Math.max(0, before - listed.before);
  const messages = all.slice(first, first + listed.all);
  return html`<section class="rules" aria-label="What if?">
    <h2>What if?</h2>
    <p>Lose a message, or deliver a lost one, and see what changes.</p>
    <ol>
      ${messages.map((each) => {
        const { from, to, isLost, summary } = each;
        return html`<li>
          ${kindIcon(summary.kind, summary.term)}
          <span>${from} → ${to}: ${kinds[summary.kind].name}</span>
          <button @click=${() => model.changeMessage(each)}>
            ${isLost ? 'Deliver it' : 'Lose it'}
          </button>
        </li>`;
      })}
    </ol>
  </section>`;
}
