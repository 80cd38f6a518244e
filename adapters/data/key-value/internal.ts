/** The port of a store, for apps: operators read and export their keys there. It needs Node. */
export { readableRanges } from './server/dashboard-rows.js';
export { hostStore, storeSettingsOf } from './server/host.js';
export { maxJsonBytes, parseJson } from './json-text.js';
export type { ArchiveOptions } from '../archive/options.js';
export type { StoreNodeOptions } from './options.js';
export { refuseForeignOptions } from './options.js';
export { auditLabelsWith, rangesOfRequest, refuseKeys } from './rights.js';
