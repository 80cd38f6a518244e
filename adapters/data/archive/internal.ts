/**
 * Reads past data without a node or the program: from an archive, a backup or a stopped node's
 * folder. `archiver.ts` is the side that writes, and `files.ts` has the layout.
 */
export type { ChangeReader, Write } from './changes.js';
export { describeChanges, withChanges } from './changes.js';
export type { Moment, Point } from './moment.js';
export { describePoint } from './moment.js';
export type { Past } from './past.js';
export { withPast } from './past.js';
export { withPrivateStore } from './private-state.js';
export type { PastOptions } from './replay.js';
export { ArchiveError, UnknownData } from './source.js';
export { verifySource } from './verify.js';
export type { Version } from './versions.js';
export { readVersions } from './versions.js';
