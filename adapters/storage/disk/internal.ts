/** What the upper wings use of a node's folder. It needs Node. */
export { type PeerLog, readAcknowledged } from './acknowledged.js';
export { hasReplicaMarks, markAsCopy, removeIdentities } from './copy-detection.js';
export {
  hasDiskStore,
  keyValueMark,
  migrationPart,
  needsMigration,
  originalName,
  packRawSnapshot,
  rawSnapshotPath,
  rejectUnmigrated,
} from './first-release.js';
export { holderOf, lockFolder } from './folder-lock.js';
export {
  isRecordsFile,
  makeFolder,
  noSpace,
  ownBytes,
  readMarks,
  recordsFileName,
  segmentPath,
  segmentsIn,
  storeErrorOf,
  storeFile,
  writeLostPosition,
  writeMark,
  writeWhole,
} from './folder.js';
export type { LoggedFile, SnapshotFile } from './log-blocks.js';
export type { LogContent } from './log-content.js';
export { ownerOf, recoverLog } from './log-recovery.js';
export { removeRecordsFile } from './records-file.js';
export { SnapshotFiles, snapshotPath } from './snapshot-files.js';
export { hasSqlite, sqliteFile } from './sqlite-file.js';
export {
  fileMode,
  folderMode,
  hasCode,
  hasJobControl,
  hasProc,
  isIncidental,
  renameFile,
  syncFolder,
} from './system.js';
