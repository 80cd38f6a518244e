/** What apps and the tools use of the port of a store. It needs Node. */
export { readableRanges } from './dashboard-rows.js';
export { hostStore, storeSettingsOf } from './host.js';
export { typedWith } from './http/json.js';
export { jsonBytes, type JsonBytes } from './json-bytes.js';
export { maxJsonBytes, parseJson } from './json-text.js';
export { type KeyValueEvent, type KeyValueNodeOptions, runNode } from './node.js';
