/**
 * The value of `$chain`: the id of a branch, and the number of a transaction in it. A negative
 * id is the mark of a leader that knows triggers. Transactions stored before 0.5 lack it.
 * store/app-data.ts recognizes an app by this value.
 */
import type { Change } from '../../store/internal.js';
import { numberBytes, readNumber, valueOf, writeNumber } from '../../store/internal.js';
import { ownKeys } from './layout.js';

export function linkOf(branch: number, transaction: number): Uint8Array {
  const link = new Uint8Array(2 * numberBytes);
  writeNumber(link, 0, -1 - branch);
  writeNumber(link, numberBytes, transaction);
  return link;
}

/** New data, which has no link, counts as marked. */
export function isMarked(link: Uint8Array | null): boolean {
  return link === null || readNumber(link, 0) < 0;
}

export function removesMark({ key, old, value }: Change): boolean {
  return key === ownKeys.chain && !isMarked(value) && isMarked(old && valueOf(old));
}
