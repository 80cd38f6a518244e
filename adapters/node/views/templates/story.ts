/** The view "What happens": a sentence for each event. */
import { guard } from 'lit/directives/guard.js';
import type { TemplateResult } from 'lit/html.js';
import { html, nothing } from 'lit/html.js';
import type { History, RunEvent } from '../history.js';
import { latest, timeText } from '../history.js';
import { keyedList } from './keyed-list.js';
import type { Player } from '../player.js';

interface StoryEvent extends RunEvent {
  /** `new`: only after the change. `gone`: only before it. */
  readonly change: 'new' | 'gone' | null;
}

const paper = 'https://raft.github.io/raft.pdf';
const thesis = 'https://github.com/ongardie/dissertation';
const changeLabels = { new: html`<em>new</em> `, gone: html`<em>before your change</em> ` };

/** A short list has this many rows on each side of the current one. That fills the visible area. */
const nearRows = 10;

const hoveredOrFocused = ':hover, :focus-within';

/** Where the page has scrolled the list to. Any other position comes from the user. */
let ownScrollTop = 0;

/** With `before`, it shows what a change of the past has added and removed. */
export function storyView(player: Player, at: number, before: History | null = null): unknown {
  const { run, isStoryShort } = player;
  const passed = [run, before].map((each) => latest(each?.events ?? [], at));
  return guard([run.events, before, isStoryShort, innerWidth, ...passed], () =>
    listView(player, at, storyOf(run, before)),
  );
}

function listView(player: Player, at: number, events: readonly StoryEvent[]): TemplateResult {
  const current = events
    .map((event) => event.change !== 'gone' && event.at <= at)
    .lastIndexOf(true);
  const isShort =
    player.isStoryShort && document.querySelector(`.story ol:is(${hoveredOrFocused})`) === null;
  const count = isShort ? 2 * nearRows + 1 : events.length;
  const first = Math.max(0, Math.min(current - nearRows, events.length - count));
  const onUse = (event: Event): void => showAllEvents(player, event);
  queueMicrotask(showCurrentEvent);
  return html`<section class="story" aria-label="What happens">
    <h2>What happens <small>← → step by step</small></h2>
    <ol @pointerenter=${onUse} @focusin=${onUse} @scroll=${onUse}>
      ${keyedList(
        events.slice(first, first + count),
        (event) => `${event.at} ${event.text}`,
        (event, place) => {
          const isCurrent = first + place === current;
          const moment = isCurrent ? 'current' : event.at > at ? 'later' : '';
          return html`<li
            class="${event.mark} ${event.change} ${moment}"
            aria-current=${isCurrent ? 'step' : nothing}
            aria-posinset=${first + place + 1}
            aria-setsize=${events.length}
          >
            <button @click=${() => player.moveTo(event.at)}>
              <time>${timeText(player.run, event.at, 1000)}</time>
              <span>${event.change && changeLabels[event.change]}${event.text}</span>
            </button>
            ${event.section && sourceView(event.section)}
          </li>`;
        },
      )}
    </ol>
  </section>`;
}

function sourceView(section: string): TemplateResult {
  const href = section.startsWith('thesis') ? thesis : paper;
  return html`<a href=${href} target="_blank" rel="noreferrer" title="The source">${section}</a>`;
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

/** The list of events, unless the user points at it or has the focus in it. */
function idleList(): HTMLElement | null {
  return document.querySelector(`.story ol:not(${hoveredOrFocused})`);
}

/** Scrolls the list of events, and not the page. */
function showCurrentEvent(): void {
  const list = idleList();
  if (list === null) return;
  const current = list.querySelector<HTMLElement>('.current');
  if (current !== null) list.scrollTop = current.offsetTop - list.clientHeight / 2;
  ownScrollTop = list.scrollTop;
}

/** Shows all rows without moving the visible ones. Screen readers cause only scroll events. */
function showAllEvents(player: Player, { type, currentTarget }: Event): void {
  const list = currentTarget as HTMLElement;
  const row = list.querySelector('li');
  if (!player.isStoryShort || row === null) return;
  if (type === 'scroll' && list.scrollTop === ownScrollTop) return;
  const offset = row.offsetTop - list.scrollTop;
  player.showWholeStory();
  requestAnimationFrame(() => (list.scrollTop = row.offsetTop - offset));
}
