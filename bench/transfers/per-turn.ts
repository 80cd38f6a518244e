import { setImmediate } from 'node:timers/promises';
import type { Bank, Transfer } from './bank.js';

/** Commits all transfers of one turn of the event loop together. */
export function perTurn(
  commit: (batch: readonly Transfer[]) => boolean[] | Promise<boolean[]>,
): Bank['transfer'] {
  const batch: Transfer[] = [];
  let committed: Promise<boolean[]>;
  return (input) => {
    const at = batch.push(input) - 1;
    if (at === 0) committed = setImmediate().then(() => commit(batch.splice(0)));
    return committed.then((results) => results[at] === true);
  };
}
