/** The nodes on a ring, their election timers, and the messages under way. */
import type { TemplateResult } from 'lit/html.js';
import { html, svg } from 'lit/html.js';
import type { History, NodeAt, Transmission } from '../history.js';
import { latest, nodesAt, sentBetween, termClass } from '../history.js';
import { kinds } from '../message-kinds.js';
import type { Player } from '../player.js';
import { valueView } from './symbols.js';

/** Makes links and nodes buttons. */
export interface RingControls {
  readonly isCut: IsCut;
  readonly onLink: (a: string, b: string) => void;
  readonly onNode: (node: NodeAt) => void;
}

type IsCut = (a: string, b: string) => boolean;
type Point = readonly [x: number, y: number];

const size = { width: 420, height: 340 };
const radius = { ring: 118, node: 30, timer: 37 };

/** A paused process receives thousands of messages late. */
const maxUnderWay = 100;
/** No simulated message takes this long, so the ring need not look at older ones. */
const longestSimulatedMs = 1000;

export function ringView(
  { run, hidden }: Player,
  at: number,
  controls?: RingControls,
): TemplateResult {
  const nodes = nodesAt(run, at);
  const ids = nodes.map(({ id }) => id);
  const places = placesOf(ids, controls?.isCut ?? (() => false));
  const pairs = ids.flatMap((a, index) => ids.slice(index + 1).map((b) => [a, b] as const));
  const since = run.recordedAt === null ? at - longestSimulatedMs : -Infinity;
  const underWay = sentBetween(run, since, at)
    .filter(({ arrivesAt }) => at < arrivesAt)
    .filter(({ from, to }) => places.has(from) && places.has(to))
    .filter(({ summary }) => !hidden.includes(summary.kind));
  // Only groups that a cut separates need the whole width.
  const inset = controls === undefined ? 40 : 0;
  return html`<svg
    class="ring"
    viewBox="${inset} 0 ${size.width - 2 * inset} ${size.height}"
    role="group"
    aria-label="The cluster"
  >
    ${pairs.map(([a, b]) => linkView(a, b, places, controls))}
    ${underWay.slice(-maxUnderWay).map((message) => messageView(message, at, places))}
    ${nodes.map((node) => nodeView(run, at, node, places.get(node.id) ?? [0, 0], controls))}
  </svg>`;
}

/** On a ring. Groups that a cut separates are drawn apart. */
function placesOf(ids: readonly string[], isCut: IsCut): Map<string, Point> {
  const angle = (id: string): number => (ids.indexOf(id) / ids.length) * 2 * Math.PI - Math.PI / 2;
  const groups = groupsOf(ids, isCut);
  return new Map(
    ids.map((id) => {
      const group = groups.find((each) => each.includes(id)) ?? [id];
      const shift = groups.length > 1 ? 22 / group.length : 0;
      const sum = (part: (angle: number) => number): number =>
        group.reduce((total, each) => total + part(angle(each)), 0) * shift;
      const x = size.width / 2 + 1.15 * radius.ring * Math.cos(angle(id)) + sum(Math.cos);
      const y = size.height / 2 + 6 + radius.ring * Math.sin(angle(id)) + sum(Math.sin);
      return [id, [x, y]];
    }),
  );
}

/** Nodes that are connected, directly or through others. */
function groupsOf(ids: readonly string[], isCut: IsCut): string[][] {
  const groups: string[][] = [];
  for (const id of ids) {
    const joined = groups.filter((group) => group.some((each) => !isCut(id, each)));
    for (const group of joined) groups.splice(groups.indexOf(group), 1);
    groups.push([...joined.flat(), id]);
  }
  return groups;
}

function linkView(
  a: string,
  b: string,
  places: ReadonlyMap<string, Point>,
  controls?: RingControls,
): TemplateResult {
  const [[x1, y1], [x2, y2]] = [places.get(a) ?? [0, 0], places.get(b) ?? [0, 0]];
  const line = (name: string): TemplateResult =>
    svg`<line class=${name} x1=${x1} y1=${y1} x2=${x2} y2=${y2} />`;
  if (controls === undefined) return line('wire');
  const isCut = controls.isCut(a, b);
  const label = `${isCut ? 'Heal' : 'Cut'} the link ${a} – ${b}`;
  return button(label, () => controls.onLink(a, b), [
    line('hit'),
    line(isCut ? 'wire cut' : 'wire'),
  ]);
}

function messageView(
  message: Transmission,
  at: number,
  places: ReadonlyMap<string, Point>,
): TemplateResult {
  const { from, to, sentAt, arrivesAt, isLost, summary, value } = message;
  const [[x1, y1], [x2, y2]] = [places.get(from) ?? [0, 0], places.get(to) ?? [0, 0]];
  const part = (at - sentAt) / (arrivesAt - sentAt);
  // A lost message fades on its way.
  const opacity = isLost ? Math.max(0, 1 - 2 * part) : 1;
  const edge = radius.timer / Math.hypot(x2 - x1, y2 - y1);
  const way = edge + part * (1 - 2 * edge);
  const [x, y] = [x1 + (x2 - x1) * way, y1 + (y2 - y1) * way];
  return svg`<g class="message ${summary.kind} ${termClass(summary.term)}" opacity=${opacity}>
    <path d="M${x} ${y}${kinds[summary.kind].shape}" />${valueView(x, y, value)}</g>`;
}

const roles = { follower: 'follows', candidate: 'asks for votes', leader: 'leads' };

function nodeView(
  run: History,
  at: number,
  { id, view }: NodeAt,
  [x, y]: Point,
  controls?: RingControls,
): TemplateResult {
  const state = view.state === 'up' ? roles[view.role] : `is ${view.state}`;
  const newest = [...(view.values ?? [])].at(-1)?.join(' = ') ?? 'no value';
  const short = newest.length > 8 ? `…${newest.slice(-6)}` : newest;
  const value = run.recordedAt === null ? short : `term ${view.term}`;
  const timer = latest(run.timers.get(id) ?? [], at);
  const isTimed = timer !== undefined && view.state === 'up' && view.role !== 'leader';
  const left = isTimed ? Math.max(0, (timer.until - at) / (timer.until - timer.at)) : 0;
  const round = 2 * Math.PI * radius.timer;
  const classes = `node ${view.role} ${view.state} ${termClass(view.term)}`;
  const shape = svg`<g class=${classes} transform="translate(${x} ${y})">
    <circle class="timer" r=${radius.timer} transform="rotate(-90)"
      stroke-dasharray="${left * round} ${round}" />
    <circle class="body" r=${radius.node} />
    <text class="id" y="-2">${id}</text>
    <text class="x" y="13">${view.state === 'up' ? value : view.state}</text>
  </g>`;
  const text = `${state} in term ${view.term}`;
  if (controls === undefined) return svg`<g role="img" aria-label="${id} ${text}">${shape}</g>`;
  const label = view.state === 'down' ? `Start ${id}` : `Kill ${id}, which ${text}`;
  return button(label, () => controls.onNode({ id, view }), shape);
}

function button(label: string, action: () => void, content: unknown): TemplateResult {
  const onKey = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    action();
  };
  return svg`<g class="button" role="button" tabindex="0" aria-label=${label} @click=${action}
    @keydown=${onKey}><title>${label}</title>${content}</g>`;
}
