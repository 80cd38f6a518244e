/** The view "Time": the marble diagram, the controls that move through it, and its legend. */
import { guard } from 'lit/directives/guard.js';
import type { TemplateResult } from 'lit/html.js';
import { html, nothing, svg } from 'lit/html.js';
import type { History, Transmission } from '../history.js';
import { sentBetween, termClass, timeText } from '../history.js';
import { letterWidth, marbles, messagesText, ticksOf } from './marbles.js';
import type { MessageKind } from '../message-kinds.js';
import { kindNames, kinds } from '../message-kinds.js';
import type { Player } from '../player.js';

export interface Scale {
  /** Pixels of a moment. */
  of(time: number): number;
  /** The moment at these pixels. */
  at(pixels: number): number;
}

export interface DiagramOptions {
  /** The run before a change. The diagram shows where other nodes led in it. */
  readonly before?: History | null;
  /** What a page draws above the lines of the nodes. */
  readonly above?: (x: Scale) => { readonly height: number; readonly content: unknown };
}

/** `tools` are what a page adds to the bar. */
export function timeView(player: Player, diagram: unknown, tools: unknown): TemplateResult {
  const { run, at, begin, end, isPlaying, hidden } = player;
  const slide = ({ target }: Event): void =>
    player.moveTo(end + (target as HTMLInputElement).valueAsNumber * 1000);
  return html`<section class="time" aria-label="Time">
    <div class="bar">
      <button class="play strong" @click=${() => player.play()}>
        ${isPlaying ? 'Pause' : 'Play'}
      </button>
      <span class="clock">${clockText(player)}</span>
      <button aria-label="Show more time" @click=${() => player.zoom(1 / 2)}>−</button>
      <button aria-label="Show less time" @click=${() => player.zoom(2)}>+</button>
      <input
        type="range"
        aria-label="Seconds before the end"
        min=${Math.floor((begin - end) / 100) / 10}
        max="0"
        step="0.1"
        .value=${String((at - end) / 1000)}
        ?hidden=${player.viewport().spanMs >= end - begin}
        @input=${slide}
      />
      ${tools}
    </div>
    <div class="stage">${diagram}</div>
    <div class="legend" role="group" aria-label="Kinds of messages to show">
      ${guard([run, hidden], () => legend(player))}
    </div>
    <p class="caption">${isPlaying ? nothing : lastMessageText(player)}</p>
  </section>`;
}

export function diagramView(player: Player, options: DiagramOptions = {}): TemplateResult {
  const { run, at, begin, end, hidden, isPlaying } = player;
  const { before = null } = options;
  const { from, spanMs } = player.viewport();
  const width = document.querySelector('.stage')?.clientWidth ?? innerWidth;
  const left = Math.min(width / 3, 34 + 8 * Math.max(2, ...run.nodes.map((id) => id.length)));
  const perMs = (width - left - 18) / spanMs;
  const x: Scale = {
    of: (time) => left + (time - from) * perMs,
    at: (pixels) => from + (pixels - left) / perMs,
  };
  const above = options.above?.(x);
  const laneHeight = run.nodes.length <= 3 ? 48 : 32;
  const top = (above?.height ?? 10) + 4;
  const y = (id: string): number => (run.nodes.indexOf(id) + 0.6) * laneHeight;
  const bottom = top + run.nodes.length * laneHeight;
  // The drawing is wider than the viewport, so that most frames only have to shift it.
  const zero = Math.floor(from / (spanMs / 4)) * (spanMs / 4);
  const area = { from: zero, to: zero + 1.3 * spanMs, perMs, height: bottom - top, y };
  const drawing = guard([run, before, hidden, zero, perMs], () => marbles(player, area, before));
  // A label at an edge moves inwards until all of it can be seen.
  const labels = ticksOf(run, { ...area, from, to: from + spanMs + 1 / perMs }).map(
    ({ at, label }) => {
      const margin = (label.length * letterWidth) / 2 + 6;
      const middle = Math.max(margin, Math.min(width - margin, x.of(at)));
      return svg`<text class="tick" x=${middle} y=${bottom + 16}>${label}</text>`;
    },
  );
  const scrub = (event: PointerEvent): void => {
    const stage = event.currentTarget as SVGElement;
    if (event.type === 'pointerdown' && event.button === 0)
      stage.setPointerCapture(event.pointerId);
    // A finger that has just come down may be about to scroll the page.
    if (event.type === 'pointerdown' && event.pointerType === 'touch') return;
    if (!stage.hasPointerCapture(event.pointerId)) return;
    if (event.type === 'pointerup' && event.pointerType !== 'touch') return;
    player.moveTo(x.at(event.clientX - stage.getBoundingClientRect().left));
  };
  // A screen reader would announce every change of a value that is playing.
  const [min, now, max] = isPlaying ? [0, 1, 1] : [begin, at, end].map(Math.round);
  const valueText = isPlaying ? 'playing' : `${clockText(player)}. ${lastMessageText(player)}`;
  return html`<svg
    class="diagram"
    role="group"
    aria-label="Diagram"
    width=${width}
    height=${bottom + 24}
    @pointerdown=${scrub}
    @pointermove=${scrub}
    @pointerup=${scrub}
  >
    <g class="moving" transform="translate(${x.of(zero)} ${top})" aria-hidden="true">${drawing}</g>
    <rect class="future" x=${x.of(at)} y=${top - 4} width=${width} height=${bottom - top + 4} />
    <rect class="names" width=${left - 12} height=${bottom + 24} />
    <g aria-hidden="true">${labels}</g>
    ${run.nodes.map((id) => svg`<text class="name" x="14" y=${top + y(id) + 4.5}>${id}</text>`)}
    <g
      class="head"
      transform="translate(${x.of(at)} ${top})"
      role="slider"
      tabindex="0"
      aria-label="Time"
      aria-description="Up and down go from message to message. Plus and minus zoom."
      aria-valuemin=${min}
      aria-valuemax=${max}
      aria-valuenow=${now}
      aria-valuetext=${valueText}
      @keydown=${(event: KeyboardEvent) => onKey(player, event)}
    >
      <line y2=${bottom - top} />
      <path d="M-6-4h12v5l-6 6-6-6Z" />
    </g>
    ${above?.content}
  </svg>`;
}

function onKey(player: Player, event: KeyboardEvent): void {
  const move = (part: number) => () => player.moveTo(player.at + part * player.viewport().spanMs);
  const times = (): number[] => player.shownMessages.map(({ sentAt }) => sentAt);
  const actions: Readonly<Record<string, () => void>> = {
    ArrowLeft: move(-0.01),
    ArrowRight: move(0.01),
    PageDown: move(-0.1),
    PageUp: move(0.1),
    Home: move(-Infinity),
    End: move(Infinity),
    ArrowDown: () => player.step(-1, times()),
    ArrowUp: () => player.step(1, times()),
    ' ': () => player.play(),
    '+': () => player.zoom(2),
    '-': () => player.zoom(1 / 2),
  };
  const action = actions[event.key];
  if (action === undefined || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  event.stopPropagation();
  action();
}

function clockText({ run, at, isPlaying }: Player): string {
  return `${timeText(run, at, isPlaying ? 1000 : 1)} ${run.recordedAt === null ? 'ms' : 'UTC'}`;
}

function lastMessageText({ run, at, hidden }: Player): string {
  const last: Transmission[] = [];
  for (const message of sentBetween(run, -Infinity, at).reverse()) {
    if (message.sentAt < (last[0]?.sentAt ?? -Infinity)) break;
    if (!hidden.includes(message.summary.kind)) last.unshift(message);
  }
  return last.length === 0 ? '' : `Last message: ${messagesText(last)}`;
}

/** The legend has other kinds only if they occur. */
const commonKinds = ['voteCall', 'voteGranted', 'append', 'heartbeat', 'acknowledged'];

function legend(player: Player): TemplateResult[] {
  const listed = new Set(commonKinds);
  // With `for…of`, V8 deoptimized this function after each loop.
  player.run.messages.forEach(({ summary }) => listed.add(summary.kind));
  return kindNames
    .filter((kind) => listed.has(kind))
    .map(
      (kind) =>
        html`<button
          aria-pressed=${!player.hidden.includes(kind)}
          title="Show or hide"
          @click=${() => player.toggle(kind)}
        >
          ${kindIcon(kind, 0)}${kinds[kind].name}
        </button>`,
    );
}

export function kindIcon(kind: MessageKind, term: number): TemplateResult {
  const classes = `icon message ${kind} ${termClass(term)}`;
  return html`<svg class=${classes} viewBox="-9 -9 18 18" aria-hidden="true">
    <path d=${kinds[kind].shape} />
  </svg>`;
}

/** A small marble diagram, for the head of a page. */
export const logo = html`<svg width="26" height="26" viewBox="0 0 26 26" aria-hidden="true">
  <path d="M2 13h22" />
  <circle class="t1" cx="8" cy="13" r="5" />
  <circle class="t2" cx="19" cy="13" r="3.4" />
</svg>`;
