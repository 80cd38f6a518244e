/** Recognizes the data of an app. A plain store would let any write bypass its schemas. */
import { DecodeError } from '../../codec/index.js';
import { ReducerVersionError } from '../../errors.js';
import type { Pieces } from '../../node/replica/internal.js';
import { headOf } from '../../node/replica/internal.js';
import type { Command } from './commands.js';
import { numberBytes, readNumber, toKey } from './keys.js';
import { valueOf } from './record.js';
import type { Records } from './records.js';
import { Store } from './store.js';
import { decodeTransaction, isTransaction } from './transactions/encoding.js';
import type { Transaction } from './transactions/transaction.js';

/** Each transaction of an app sets it to a random number and a counter. */
const chainKey = '$chain';

/** Only a few keys of an app precede `$chain`. */
const searchedPieces = 4;

function isLink(value: Uint8Array): boolean {
  if (value.length !== 2 * numberBytes) return false;
  const [random, count] = [readNumber(value, 0), readNumber(value, numberBytes)];
  return Number.isSafeInteger(random) && Number.isInteger(count) && count >= 1 && count < 2 ** 40;
}

export function isWriteOfApp(write: Command | Transaction): boolean {
  if ('key' in write) {
    return write.type === 'put' && isLink(write.value) && toKey(write.key) === chainKey;
  }
  return write.operations.some(
    (step) => step.type === 'put' && step.key === chainKey && isLink(step.value),
  );
}

export function areKeysOfApp(keys: Records): boolean {
  const record = keys.get(chainKey);
  return record !== null && isLink(valueOf(record));
}

/** For a command of any program. */
export function isCommandOfApp(bytes: Uint8Array): boolean {
  try {
    return isTransaction(bytes) && isWriteOfApp(decodeTransaction(bytes));
  } catch {
    return false;
  }
}

/** For a snapshot of any program. */
export async function isSnapshotOfApp(pieces: Pieces): Promise<boolean> {
  const store = new Store();
  try {
    (await store.restore(firstPieces(pieces)))();
    return areKeysOfApp(store.keys);
  } catch (error) {
    if (error instanceof DecodeError) return false;
    throw error;
  }
}

/** Those of the machine, which follow the head and the sessions. */
async function* firstPieces(pieces: Pieces): AsyncGenerator<Uint8Array> {
  let place: number | undefined;
  for await (const piece of pieces) {
    place = place === undefined ? -headOf(piece).sessionPieces : place + 1;
    if (place > 0) yield piece;
    if (place === searchedPieces) return;
  }
}

/** Ends the node before it changes anything. */
export function appDataError(): ReducerVersionError {
  const text =
    'this is the data of an app, and not of a key-value store: start it with the program that ' +
    'calls startApp(). No data is lost';
  return new ReducerVersionError(1, text);
}
