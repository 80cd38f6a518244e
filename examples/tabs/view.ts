/** The DOM: streams of what the player does, and functions that show the room. */
import type { Observable } from 'rxjs';
import { fromEvent, map, merge, startWith, tap } from 'rxjs';
import type { Applied, Member, RoomStatus } from 'rxraft/room';
import type { Mosaic, Move } from './mosaic.js';
import { colors, size } from './mosaic.js';

export interface Player {
  readonly nickname: string;
}

const byId = (id: string): HTMLElement => document.getElementById(id) as HTMLElement;
const anyOf = (texts: string[]): string => texts[Math.floor(Math.random() * texts.length)] ?? '';

function add<Tag extends keyof HTMLElementTagNameMap>(
  parent: HTMLElement,
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]>,
): HTMLElementTagNameMap[Tag] {
  return parent.appendChild(Object.assign(document.createElement(tag), properties));
}

const firstColor = anyOf(colors.slice(1));
const palette = colors.map((color) =>
  add(byId('palette'), 'input', {
    type: 'radio',
    name: 'color',
    className: color,
    title: color,
    checked: color === firstColor,
  }),
);
const chosenColor = (): string => palette.find(({ checked }) => checked)?.title ?? firstColor;

const width = 2 * size - 1;
const cells = Array.from({ length: width * width }, (_, at) => {
  const [row, column] = [Math.floor(at / width) + 1, (at % width) + 1];
  const tile = Math.abs(row - size) * size + Math.abs(column - size);
  const button = add(byId('board'), 'button', { value: String(tile), tabIndex: tile ? -1 : 0 });
  return { button, tile, place: `Row ${row}, column ${column}` };
});

fromEvent<KeyboardEvent>(byId('board'), 'keydown').subscribe((event) => {
  const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -width, ArrowDown: width }[event.key];
  if (step === undefined) return;
  event.preventDefault();
  cells[cells.findIndex(({ button }) => button === event.target) + step]?.button.focus();
});
// The whole board is one stop for the Tab key.
fromEvent(byId('board'), 'focusin').subscribe(({ target }) => {
  for (const { button } of cells) button.tabIndex = button === target ? 0 : -1;
});

export const clicks = (id: string): Observable<Event> => fromEvent(byId(id), 'click');

export const move$: Observable<Move> = merge(
  ...cells.map(({ button, tile }) => fromEvent(button, 'click', () => tile)),
).pipe(map((tile) => ({ tile, color: chosenColor() })));

const field = byId('nickname') as HTMLInputElement;
const randomNickname = (): string =>
  anyOf(['Bold ', 'Calm ', 'Keen ', 'Merry ', 'Quiet ', 'Swift ', 'Tidy ', 'Wise ']) +
  anyOf(['Badger', 'Crane', 'Fox', 'Hare', 'Lynx', 'Otter', 'Owl', 'Seal']);

export const nickname$: Observable<string> = fromEvent(field, 'change', () => field.value).pipe(
  tap((typed) => localStorage.setItem('nickname', typed)),
  startWith(sessionStorage.getItem('nickname') ?? localStorage.getItem('nickname')),
  map((text) => text?.trim() || randomNickname()),
  tap((nickname) => sessionStorage.setItem('nickname', (field.value = nickname))),
);

export function showMosaic({ tiles, moves }: Mosaic): void {
  for (const { button, tile, place } of cells) {
    button.className = tiles[tile] ?? 'blank';
    button.ariaLabel = `${place}: ${button.className}`;
  }
  byId('moves').textContent = moves === 1 ? '1 move' : `${moves} moves`;
}

const prefersCalm = matchMedia('(prefers-reduced-motion)');

/** Lets the tiles of a move spin in. After a snapshot, the whole board fades in. */
export function animate({ command, isSnapshot }: Applied<Mosaic, Move, number>): void {
  if (prefersCalm.matches) return;
  if (isSnapshot) return void byId('board').animate({ opacity: [0, 1] }, 400);
  const spin = { scale: [1.8, 1], rotate: ['-90deg', '0deg'] };
  for (const { button, tile } of cells) {
    if (tile === command.tile) button.animate(spin, { duration: 400, easing: 'ease-out' });
  }
}

export function showRoom(
  ownId: string,
  members: readonly Member<Player>[],
  { phase, leaderId, waitingFor, canContinueAlone, hasRival, isConnected }: RoomStatus<Player>,
): void {
  const absent = waitingFor.map(({ about }) => about.nickname).join(', ');
  document.body.className = phase;
  byId('status').textContent = {
    joining: 'Joining… Most voters of this room must be online.',
    waiting: absent ? `Waiting for ${absent}` : 'Electing a leader…',
    ready: 'Ready',
  }[phase];
  byId('offline').hidden = isConnected;
  byId('stuck').hidden = !canContinueAlone;
  byId('rival').hidden = !hasRival;
  byId('members').replaceChildren();
  for (const { id, about, isVoter, isOnline } of members) {
    const role = id === leaderId ? 'leader' : isVoter ? 'voter' : 'learner';
    const facts = [...(id === ownId ? ['you'] : []), role, isOnline ? 'online' : 'offline'];
    const item = add(byId('members'), 'li', { id, className: facts.join(' ') });
    add(item, 'bdi', { textContent: about.nickname });
    add(item, 'small', { textContent: facts.join(' · ') });
  }
}

export function showLink(href: string): void {
  history.replaceState(null, '', href);
  Object.assign(byId('link'), { href, textContent: href });
}

export function showSaved(move: number): void {
  Object.assign(byId('message'), { className: '', textContent: `Move ${move} is saved.` });
}

export function showError(error: unknown): void {
  const textContent = error instanceof Error ? error.message : String(error);
  Object.assign(byId('message'), { className: 'error', textContent });
}

export function showEnd(reason: string): void {
  document.body.className = 'ended';
  byId('status').textContent = reason;
  byId('game').inert = true;
}
