/** Prepares the snapshot of one cluster for a new cluster. */
import type { Term } from '../../../../lib/index.js';
import { restoredHistory } from '../../rpc/history.js';
import type { Pieces } from '../machine.js';
import { historyNote } from './notes.js';
import { headOf, packHead } from './snapshot-head.js';

/** Replaces the addresses and the notes of the old cluster with a new identity. */
export async function* inNewHistory(pieces: Pieces, start: Term): AsyncGenerator<Uint8Array, void> {
  let isFirst = true;
  for await (const piece of pieces) {
    if (isFirst) {
      const head = headOf(piece);
      const notes = new Map([[historyNote, restoredHistory(head.notes.get(historyNote), start)]]);
      yield packHead({ ...head, addresses: new Map(), notes });
    } else yield piece;
    isFirst = false;
  }
}
