/** What the upper wings use of traces and recordings, besides `index.ts`. */
export { PackingRecorder, type RecordedTurn } from './recorder.js';
export {
  changesOf,
  isRecording,
  type MessageChange,
  type ReplayedNode,
  traceOfRecordings,
} from './replay.js';
export { unpackedLength } from './text-writer.js';
export { fingerprint } from './trace.js';
export { type RecordedInput, summaryOf, textOfMessage } from './turn-text.js';
