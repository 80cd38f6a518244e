/** The drawing of the marble diagram: a line for each node, its messages, and its events. */
import type { TemplateResult } from 'lit/html.js';
import { svg } from 'lit/html.js';
import type { History, Mark, NodeView, Transmission } from '../history.js';
import { termClass, timeText } from '../history.js';
import { describe, kindNames, kinds } from '../message-kinds.js';
import type { Player } from '../player.js';
import type { DiagramSymbol } from './symbols.js';
import { symbolsView } from './symbols.js';

/** The time to draw, and where. `from` is at x = 0, and the top at y = 0. */
interface Area {
  readonly from: number;
  readonly to: number;
  /** Pixels per millisecond. */
  readonly perMs: number;
  readonly height: number;
  /** The height of a node's line. */
  readonly y: (id: string) => number;
}

/** Above this span, the diagram hides routine messages and values: they would be too dense. */
const maxDetailedSpanMs = 15_000;

/** In pixels. */
const marbleWidth = 14;
export const letterWidth = 7;

const arrivalDot = 'm-2 0a2 2 0 1 0 4 0a2 2 0 1 0-4 0';

export function marbles(player: Player, area: Area, before: History | null): unknown {
  const { run, hidden } = player;
  const isDetailed = area.to - area.from <= maxDetailedSpanMs;
  const shown = new Set(
    kindNames.filter((kind) => (isDetailed || !kinds[kind].isRoutine) && !hidden.includes(kind)),
  );
  const messages = run.messages
    .filter(({ summary }) => shown.has(summary.kind))
    .filter(({ sentAt, arrivesAt }) => arrivesAt >= area.from && sentAt <= area.to)
    .filter(({ from, to }) => run.nodes.includes(from) && run.nodes.includes(to));
  const groups = groupMessages(messages, marbleWidth / area.perMs);
  const grid = ticksOf(run, area).map(({ at }) => `M${xOf(area, at)} 0V${area.height}`);
  return [
    svg`<path class="ticks" d=${grid.join('')} />`,
    ways(groups.flat(), area),
    run.nodes.map((id) => lifeView(run, before, id, area)),
    symbolsView(marblesOf(groups, area, isDetailed)),
    symbolsView(marksOf(run, area)),
  ];
}

function xOf({ from, perMs }: Area, at: number): number {
  return Math.round((at - from) * perMs * 10) / 10;
}

/** The round times in the area, with their labels. */
export function ticksOf(run: History, area: Area): { at: number; label: string }[] {
  const stepMs = roundUp(Math.max(1, (run.recordedAt === null ? 60 : 100) / area.perMs));
  const origin = run.recordedAt ?? 0;
  const first = Math.ceil((origin + area.from) / stepMs) * stepMs - origin;
  return Array.from({ length: Math.ceil((area.to - first) / stepMs) }, (_, count) => {
    const at = first + count * stepMs;
    return { at, label: timeText(run, at, stepMs) };
  });
}

/** The next 1, 2 or 5 times a power of ten. */
export function roundUp(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5, 10].find((each) => each * power >= value) ?? 10) * power;
}

type Group = [Transmission, ...Transmission[]];

/**
 * Groups the similar messages that a node sends within one slot of time, and keeps one for each
 * receiver and outcome. So the size of the drawing depends on its width, and not on the load.
 */
export function groupMessages(messages: readonly Transmission[], slotMs: number): Group[] {
  const groups = new Map<string, Group>();
  for (const message of messages) {
    const { from, to, sentAt, isLost, summary } = message;
    const key = `${from} ${summary.kind} ${summary.term} ${Math.floor(sentAt / slotMs)}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [message]);
    else if (!group.some((each) => each.to === to && each.isLost === isLost)) group.push(message);
  }
  return [...groups.values()];
}

/** A line to each receiver, or a stub if the message was lost. Equal lines share a path. */
function ways(messages: readonly Transmission[], area: Area): TemplateResult[] {
  const paths = new Map<string, string>();
  for (const { from, to, sentAt, arrivesAt, isLost, summary } of messages) {
    const faint = kinds[summary.kind].isRoutine ? 'faint' : '';
    const key = `way ${termClass(summary.term)} ${faint} ${isLost ? 'lost' : ''}`;
    const part = isLost ? 0.4 : 1;
    const [dx, dy] = [(arrivesAt - sentAt) * area.perMs * part, (area.y(to) - area.y(from)) * part];
    const line = `M${xOf(area, sentAt)} ${area.y(from)}l${dx.toFixed(1)} ${dy.toFixed(1)}`;
    paths.set(key, (paths.get(key) ?? '') + line + (isLost || faint ? '' : arrivalDot));
  }
  return [...paths].map(([key, path]) => svg`<path class=${key} d=${path} />`);
}

/** A symbol for each group, except for routine messages. */
function marblesOf(groups: readonly Group[], area: Area, showsValues: boolean): DiagramSymbol[] {
  return groups.flatMap((group) => {
    const [{ from, sentAt, summary, value }] = group;
    const { shape, isRoutine = false } = kinds[summary.kind];
    if (isRoutine) return [];
    return {
      x: xOf(area, sentAt),
      y: area.y(from),
      classes: `message ${summary.kind} ${termClass(summary.term)}`,
      shape,
      value: showsValues ? value : undefined,
      describe: () => messagesText(group),
    };
  });
}

/** Describes messages. Equal ones share a sentence. */
export function messagesText(messages: readonly Transmission[]): string {
  const receivers = new Map<string, string[]>();
  for (const { from, to, sentAt, arrivesAt, isLost, summary } of messages) {
    const text = `${from}: ${describe(summary)}`;
    const outcome = isLost ? 'not received' : `${(arrivesAt - sentAt).toFixed(1)} ms`;
    receivers.set(text, [...(receivers.get(text) ?? []), `${to} (${outcome})`]);
  }
  return [...receivers].map(([text, list]) => `${text} → ${list.join(', ')}.`).join(' ');
}

interface Span {
  readonly from: number;
  readonly to: number;
  readonly view: NodeView;
}

const lookOf = ({ role, state, term }: NodeView): string => `${role} ${state} ${termClass(term)}`;
const isLeading = ({ view }: Span): boolean => view.role === 'leader' && view.state === 'up';

/** Joins the views of a node that look equal in the diagram. */
function spansOf(run: History | null, id: string, { from, to }: Area): Span[] {
  return (run?.views.get(id) ?? [])
    .filter(({ role, state, term }, place, all) => {
      const last = all[place - 1];
      return last?.role !== role || last.state !== state || last.term !== term;
    })
    .map((view, place, all) => ({
      view,
      from: Math.max(from, view.at),
      to: Math.min(to, all[place + 1]?.at ?? to),
    }))
    .filter((span) => span.from < span.to);
}

/**
 * The line of a node: thick while it leads, dashed while it asks for votes, none while it is down.
 * A second line shows where it led before the past was changed.
 */
function lifeView(run: History, before: History | null, id: string, area: Area): unknown {
  const line = ({ from, to, view }: Span, y: number, extra = ''): TemplateResult =>
    svg`<line class="life ${extra} ${lookOf(view)}" x1=${xOf(area, from)} x2=${xOf(area, to)}
      y1=${y} y2=${y} />`;
  const spans = spansOf(run, id, area);
  const terms = spans.filter(isLeading);
  const isGone = ({ to, view }: Span): boolean =>
    !terms.some((each) => each.to === to && each.view.term === view.term);
  const former = spansOf(before, id, area).filter(isLeading).filter(isGone);
  return [
    former.map((span) => line(span, area.y(id) + 8, 'before')),
    spans.map((span) => line(span, area.y(id))),
    terms.map(({ view: { at, term } }, place) => {
      const room = ((terms[place + 1]?.from ?? Infinity) - at) * area.perMs;
      return svg`<text class="label ${termClass(term)}" x=${xOf(area, at) + 4}
        y=${area.y(id) - 11}>${leaderLabel(term, room)}</text>`;
    }),
  ];
}

/** The longest label that fits into this many pixels. */
export function leaderLabel(term: number, room: number): string {
  const labels = [`leads term ${term}`, `term ${term}`, String(term)];
  return labels.find((text) => (text.length + 1) * letterWidth <= room) ?? '';
}

const markShapes: { readonly [M in Mark]?: string } = {
  ownWrite: 'm0-8-7-12h14z',
  slowDisk: 'm-6-8h12l-12 16h12z',
  committed: 'm-7 0a7 7 0 1 0 14 0a7 7 0 1 0-14 0zm4 0 2 3 4-5',
  replaced: 'm-4-4 8 8m0-8-8 8',
  snapshot: 'm-6-6h12v12h-12zm0 6h12',
  members: 'm-6 0h12m-6-6v12',
  violation: 'm-9-9 18 18m0-18-18 18',
};

function marksOf({ events, nodes }: History, area: Area): DiagramSymbol[] {
  return events.flatMap(({ at, node, mark, term, text }) => {
    const shape = markShapes[mark];
    const isShown = node !== null && nodes.includes(node) && at >= area.from && at <= area.to;
    if (shape === undefined || !isShown) return [];
    const classes = `mark ${mark} ${termClass(term)}`;
    return { x: xOf(area, at), y: area.y(node), classes, shape, describe: () => text };
  });
}
