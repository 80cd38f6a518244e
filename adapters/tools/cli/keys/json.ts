/** Keys and values in JSON, as the command line reads and prints them. */
export { type JsonBytes, jsonBytes } from '../../../data/key-value/server/json-bytes.js';
export { toJson, toText } from '../../../codec/text.js';
