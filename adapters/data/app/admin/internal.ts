/** What the command `rxraft` uses to administer an app. It needs Node. */
export { watchdogOf } from '../run/watchdog.js';
export { defaultAddress } from './default-address.js';
export { type Edit, type Edited, stoppingCodes } from './edits.js';
export { adminCodes, keepUnknownHint, noSuchTable } from './errors.js';
export type { ImportProgress } from './import-part.js';
export type { ExportedRows, ListOptions, Row, Rows, TableSummary } from './reads.js';
export {
  fromTagged,
  maxDepth,
  parseRecord,
  recordText,
  requireExactIntegers,
  requireRoom,
  tagExamples,
  toTagged,
} from './record-text.js';
export { rehearsalVariable } from './rehearsal-flag.js';
export {
  AppRehearsal,
  maxSlowRecords,
  type MigrationReport,
  type RecordOutcome,
  type Sample,
} from './rehearsal.js';
export type { AdminRequest, AdminResults } from './route.js';
