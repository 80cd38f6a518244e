/**
 * The difference between two JSON values. It builds a list from pieces of the old one, so a move is
 * as small as a change. An object counts as the list of its entries, which keeps their order.
 * A patch saves only the transfer: the query still reads all its records, so paginate long lists.
 *
 * RFC 6902 would not keep the order of fields, and would need more code on the page.
 */
import { isRecord } from '../../../codec/internal.js';

export type Patch = readonly Piece[];

type Piece = [item: unknown] | [from: number, count: number] | [from: number, patch: Patch];

/** Each level compares its items again. */
const maxDepth = 64;

export function isContainer(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

/** Null: no part of the old value is of use. */
export function diff(old: unknown, fresh: unknown, depth = 0): Patch | null {
  if (!isContainer(old) || !isContainer(fresh) || depth > maxDepth) return null;
  if (Array.isArray(old) !== Array.isArray(fresh)) return null;
  const [before, after] = [itemsOf(old), itemsOf(fresh)];
  const sources = sourcesOf(before, after);
  const pieces: Piece[] = [];
  let run: [from: number, count: number] = [-1, 0];
  after.forEach((item, at) => {
    const from = sources[at] ?? -1;
    if (from < 0 || !isEqual(item, before[from])) {
      const patch = diff(before[from], item, depth + 1);
      pieces.push(patch ? [from, patch] : [item]);
    } else if (pieces.at(-1) === run && run[0] + run[1] === from) run[1] += 1;
    else pieces.push((run = [from, 1]));
  });
  return pieces.some(({ length }) => length > 1) ? pieces : null;
}

/** The result shares its unchanged parts with the old value. */
export function applyPatch(old: unknown, patch: Patch): unknown {
  const before = itemsOf(old as object);
  const items = patch.flatMap((piece) => {
    if (piece.length === 1) return piece;
    const [from, how] = piece;
    return typeof how === 'number'
      ? before.slice(from, from + how)
      : [applyPatch(before[from], how)];
  });
  return Array.isArray(old) ? items : Object.fromEntries(items as [string, unknown][]);
}

/** Whether both have the same JSON. `other` may be any value, even a circular one. */
export function isEqual(json: unknown, other: unknown): boolean {
  if (Object.is(json, other)) return true;
  if (!isContainer(json) || !isContainer(other)) return false;
  if (Array.isArray(json)) {
    const isAlike = Array.isArray(other) && json.length === other.length;
    return isAlike && json.every((item, at) => isEqual(item, other[at]));
  }
  const [keys, others] = [Object.keys(json), Object.keys(other)];
  const isAlike =
    !Array.isArray(other) && isRecord(json) === isRecord(other) && keys.length === others.length;
  return isAlike && keys.every((key, at) => key === others[at] && isEqual(json[key], other[key]));
}

function itemsOf(value: object): readonly unknown[] {
  return Array.isArray(value) ? value : Object.entries(value);
}

/** For each new item, the place of an old one: an equal one, else one with its id, else any. */
function sourcesOf(before: readonly unknown[], after: readonly unknown[]): number[] {
  const sources = after.map(() => -1);
  const free = new Set(before.keys());
  const pair = (at: number, from = -1): void => {
    if (free.delete(from)) sources[at] = from;
  };
  const shift = before.length - after.length;
  let last = after.length - 1;
  for (; last >= 0 && isEqual(after[last], before[last + shift]); last -= 1)
    pair(last, last + shift);
  for (let at = 0; at <= last; at += 1) if (isEqual(after[at], before[at])) pair(at, at);
  for (const keyOf of [JSON.stringify, idOf, isContainer]) {
    const places = new Map<unknown, number[]>();
    for (const from of [...free].reverse()) {
      const key = keyOf(before[from]);
      if (!places.get(key)?.push(from)) places.set(key, [from]);
    }
    after.forEach((item, at) => sources[at] === -1 && pair(at, places.get(keyOf(item))?.pop()));
  }
  return sources;
}

function idOf(item: unknown): unknown {
  return isContainer(item) ? (item['id'] ?? Object.values(item)[0]) : item;
}
