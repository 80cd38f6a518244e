/**
 * The value of `$chain`: the id of a branch, and the number of a transaction in it. A negative
 * number is the mark of a leader that knows triggers. It sets the mark once no member has an older
 * release, and always if the data has triggers. Each write of an older leader removes it.
 */
import { numberBytes, readNumber, writeNumber } from '../../store/index.js';

export function linkOf(branch: number, transaction: number, hasMark: boolean): Uint8Array {
  const link = new Uint8Array(2 * numberBytes);
  writeNumber(link, 0, branch);
  writeNumber(link, numberBytes, hasMark ? -transaction : transaction);
  return link;
}

/** New data, which has no link, counts as marked. */
export function isMarked(link: Uint8Array | null): boolean {
  return link === null || readNumber(link, numberBytes) < 0;
}
