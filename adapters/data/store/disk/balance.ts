/** Splits and joins the blocks of a tree. */
import type { Key } from '../keys.js';
import { keyAfter, withPrefix } from '../keys.js';
import type { Block, Link } from './block.js';
import { blockBytes, linkItem } from './block.js';
import type { Pages } from './pages.js';

/** A border this close to the last key of a full block keeps later keys out of it. */
const closeKeyBytes = 64;

/** For a changed block: `Pages.seal` adds the checksum. */
export function linkTo(block: Block): Link {
  return { id: block.id, checksum: 0, amount: block.recordsBefore(block.count) };
}

/** An inner block needs two links, however long their keys are. */
function minCountOf(block: Block): number {
  return block.isInner ? 2 : 1;
}

export function isOverfull(block: Block): boolean {
  return block.usedBytes > blockBytes && block.count >= 2 * minCountOf(block);
}

export function isSparse(block: Block): boolean {
  return block.usedBytes < blockBytes / 3;
}

/** Divides a changed child. `isAppended`: keys often arrive in order, so it stays full. */
export function split(pages: Pages, parent: Block, place: number, isAppended = false): void {
  const low = pages.read(parent.link(place));
  if (!isOverfull(low)) return;
  const least = minCountOf(low);
  const cut = Math.min(Math.max(isAppended ? low.count : low.middle, least), low.count - least);
  const [before, after] = [low.key(cut - 1), low.key(cut)];
  const between = low.isInner ? after : keyBetween(before, after, isAppended ? closeKeyBytes : 0);
  const high = pages.create(low.isInner, low.items(cut));
  low.splice(cut, high.count);
  parent.setLink(place, linkTo(low));
  parent.splice(place + 1, 0, linkItem(between, linkTo(high)));
  split(pages, parent, place + 1);
  split(pages, parent, place);
}

/** Removes an empty child, or joins it with a neighbour if both fit into one block. */
export function shrink(pages: Pages, parent: Block, place: number): void {
  const { id, amount } = parent.link(place);
  if (amount === 0) {
    pages.free(id);
    parent.splice(place, 1);
  } else if (!join(pages, parent, place)) join(pages, parent, place + 1);
}

/** Moves the items of a child into the one before it. */
function join(pages: Pages, parent: Block, place: number): boolean {
  if (place === 0 || place === parent.count) return false;
  const [low, high] = [pages.read(parent.link(place - 1)), pages.read(parent.link(place))];
  if (low.usedBytes + high.usedBytes > blockBytes) return false;
  const items = high.items();
  // A first link may lead to keys below its own.
  if (high.isInner) items[0] = linkItem(parent.key(place), high.link(0));
  const joined = pages.change(low);
  for (const item of items) joined.splice(joined.count, 0, item);
  pages.free(high.id);
  parent.splice(place, 1);
  parent.setLink(place - 1, linkTo(joined));
  return true;
}

/** Above `low`, and not above `high`. The longer it may be, the closer it is to `low`. */
function keyBetween(low: Key, high: Key, wantedLength: number): Key {
  let common = 0;
  while (common < low.length && low[common] === high[common]) common += 1;
  const length = Math.max(common + 1, wantedLength);
  return length > low.length ? keyAfter(low) : withPrefix(low.slice(0, length)).end;
}
