/** The view "What happens": a sentence for each event. */
import { guard } from 'lit/directives/guard.js';
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import type { History, RunEvent } from './history.js';
import { latest, termClass, timeText } from './history.js';
import type { Player } from './player.js';

interface StoryEvent extends RunEvent {
  /** `new`: only after the change. `gone`: only before it. */
  readonly change: 'new' | 'gone' | null;
}

const paper = 'https://raft.github.io/raft.pdf';
const thesis = 'https://github.com/ongardie/dissertation';

/** With `before`, it shows what a change of the past has added and removed. */
export function storyView(player: Player, at: number, before: History | null = null): unknown {
  const { run } = player;
  const passed = [run, before].map((each) => latest(each?.events ?? [], at));
  return guard([run.events, before, innerWidth, ...passed], () =>
    listView(player, at, storyOf(run, before)),
  );
}

function listView(player: Player, at: number, events: readonly StoryEvent[]): TemplateResult {
  const current = events.filter((event) => event.change !== 'gone' && event.at <= at).at(-1);
  queueMicrotask(showCurrentEvent);
  return html`<section class="story" aria-label="What happens">
    <h2>What happens <small>← → step by step</small></h2>
    <ol>
      ${events.map((event) => {
        const classes = [
          ...[event.mark, event.change ?? '', termClass(event.term)],
          ...[event.at > at ? 'later' : '', event === current ? 'current' : ''],
        ];
        return html`<li
          class=${classes.join(' ')}
          aria-current=${event === current ? 'step' : nothing}
        >
          <button @click=${() => player.moveTo(event.at)}>
            <time>${timeText(player.run, event.at, 1000)}</time>
            <span>${changeOf(event)}${event.text}</span>
          </button>
          ${
            event.section === null
              ? nothing
              : html`<a
                  href=${event.section.startsWith('thesis') ? thesis : paper}
                  target="_blank"
                  rel="noreferrer"
                  title="The source"
                  >${event.section}</a
                >`
          }
        </li>`;
      })}
    </ol>
  </section>`;
}

function changeOf({ change }: StoryEvent): TemplateResult | typeof nothing {
  if (change === null) return nothing;
  return change === 'new' ? html`<em>new</em> ` : html`<em>before your change</em> `;
}

/** All events, and those that no longer happen. Some milliseconds don't matter. */
function storyOf(run: History, before: History | null): readonly StoryEvent[] {
  if (before === null) return run.events.map((event) => ({ ...event, change: null }));
  const left = [...before.events];
  const events = run.events.map((event): StoryEvent => {
    const same = left.findIndex(({ text, node }) => text === event.text && node === event.node);
    if (same >= 0) left.splice(same, 1);
    return { ...event, change: same >= 0 ? null : 'new' };
  });
  const gone = left.map((event): StoryEvent => ({ ...event, change: 'gone' }));
  return [...events, ...gone].sort((a, b) => a.at - b.at);
}

/** Scrolls the list of events, and not the page. */
function showCurrentEvent(): void {
  const list = document.querySelector<HTMLElement>('.story ol');
  const current = list?.querySelector<HTMLElement>('.current');
  if (!list || !current || list.matches(':hover, :focus-within')) return;
  list.scrollTop = current.offsetTop - list.clientHeight / 2;
}
