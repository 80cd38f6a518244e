/**
 * Reads past data without a node or the program: from an archive, a backup or a stopped node's
 * folder. `archiver.ts` is the side that writes, and `files.ts` has the layout.
 */
export { type ChangeReader, describeChanges, withChanges, type Write } from './changes.js';
export { describePoint, type Moment, type Point } from './moment.js';
export { type Past, withPast } from './past.js';
export { withPrivateStore } from './private-state.js';
export type { PastOptions } from './replay.js';
export { verifySource } from './verify.js';
export { readVersions, type Version } from './versions.js';
