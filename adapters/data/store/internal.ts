/**
 * The face of the store. The key-value machine and apps import nothing else of this folder.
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
export type { Command, Condition } from './commands.js';
export {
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
export type { Change, KeyChange } from './commit.js';
export { changesOf, changesUnder, decodeCommit } from './commit.js';
export type { OpenPageFile } from '../../storage/page-file.js';
export { createStore } from './disk/file-store.js';
export { atDeadlines, expireKeys } from './expiry/deadlines.js';
export { OverdueGate } from './expiry/overdue.js';
export { FrozenRange } from './frozen-range.js';
export type { Key, Range } from './keys.js';
export {
  allKeys,
  contains,
  intersect,
  keyAfter,
  numberBytes,
  numberKey,
  onlyKey,
  toBytes,
  toKey,
  withPrefix,
  readNumber,
  writeNumber,
} from './keys.js';
export { stateOf } from './machine-state.js';
export type { Overlay } from './overlay.js';
export { addedBy, newOverlay, scanWith } from './overlay.js';
export type { Fields, StoredRecord } from './record.js';
export {
  expiryOf,
  fieldsOf,
  headBytes,
  keyBytesOf,
  keyOf,
  noValue,
  revisionOf,
  toRecord,
  valueOf,
} from './record.js';
export type { Records } from './records.js';
export { bytesPerKey } from './records.js';
export { scanSnapshot, snapshotWith } from './snapshot-records.js';
export { Sorter } from './sorter.js';
export type { Derivation } from './store.js';
export { Store } from './store.js';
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
export type {
  Check,
  Operation,
  OperationResult,
  StoredEntry,
  Transaction,
  TransactionAnswer,
} from './transactions/transaction.js';
export {
  isReadOnly,
  limits,
  positionAfter,
  rangesOf,
  revisionAt,
  stepName,
  validateLength,
  validateTransaction,
} from './transactions/transaction.js';
