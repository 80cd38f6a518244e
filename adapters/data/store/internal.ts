/**
 * What other folders use of the store.
 *
 * - `Records` (records.ts) is the contract for ordered records. `engine/` implements it in memory,
 *   and `disk/` in a file.
 * - The leader logs expiry (`expiry/`), and writes its time into each transaction. So applying a
 *   command reads no clock.
 * - Each write that changes keys is one commit (commit.ts), which indexes, watches, live queries
 *   and timers follow. Its revision (`revisionAt`) comes from its position in the log, so a watch
 *   can continue from it.
 */
export {
  appDataError,
  areKeysOfApp,
  isCommandOfApp,
  isSnapshotOfApp,
  isWriteOfApp,
} from './app-data.js';
export {
  type Command,
  type Condition,
  decodeCommand,
  encodeCommand,
  maxKeyBytes,
  maxValueBytes,
  readLength,
  results,
  validateCommand,
  validateEncoded,
  validateKey,
} from './commands.js';
export { type Change, changesOf, changesUnder, decodeCommit, type KeyChange } from './commit.js';
export { createStore } from './disk/file-store.js';
export { atDeadlines, expireKeys } from './expiry/deadlines.js';
export { OverdueGate } from './expiry/overdue.js';
export { FrozenRange } from './frozen-range.js';
export {
  allKeys,
  contains,
  intersect,
  type Key,
  keyAfter,
  numberBytes,
  numberKey,
  onlyKey,
  type Range,
  readNumber,
  toBytes,
  toKey,
  withPrefix,
  writeNumber,
} from './keys.js';
export { stateOf } from './machine-state.js';
export { addedBy, newOverlay, type Overlay, scanWith } from './overlay.js';
export {
  expiryOf,
  type Fields,
  fieldsOf,
  headBytes,
  keyBytesOf,
  keyOf,
  noValue,
  revisionOf,
  type StoredRecord,
  toRecord,
  valueOf,
} from './record.js';
export { bytesPerKey, type Records } from './records.js';
export { sliceMs, Slices, TimeSlice } from './slices.js';
export { scanSnapshot, snapshotWith } from './snapshot-records.js';
export { Sorter } from './sorter.js';
export { type Derivation, Store } from './store.js';
export {
  answerOf,
  decodeTransaction,
  encodeAnswer,
  encodeTransaction,
  isTransaction,
  setTime,
  timeOf,
} from './transactions/encoding.js';
export { growthOf } from './transactions/execution.js';
export {
  type Check,
  isReadOnly,
  limits,
  type Operation,
  type OperationResult,
  positionAfter,
  rangesOf,
  revisionAt,
  stepName,
  type StoredEntry,
  type Transaction,
  type TransactionAnswer,
  validateLength,
  validateTransaction,
} from './transactions/transaction.js';
