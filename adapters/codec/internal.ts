/** What the upper wings use of the codecs, besides `index.ts`. */
export { checksumOf, crc32 } from './checksum.js';
export { joinBytes, kinds } from './containers.js';
export { differenceOf, marksOf, tagOf } from './difference.js';
export { naturalOf, packEntries, packSnapshot, unpackEntries, unpackSnapshot } from './entries.js';
export { Fingerprint, fingerprintOf, mix } from './fingerprint.js';
export {
  freeze,
  freezeRest,
  freezeState,
  freezeUntried,
  isChangeInPlace,
  isStateRefusal,
} from './freeze.js';
export {
  findImmutable,
  type ImmutableCollection,
  immutableIn,
  immutableTypeOf,
} from './immutable.js';
export { isolated, trusted } from './isolation.js';
export { keepTemporary, pack, packTemporary, unpack, unpackList } from './message-pack.js';
export { encodePieces, PiecesDecoder, type PiecesOptions } from './pieces.js';
export { addsMethods, classOf, faultOfCommand, kindOf, tooLarge } from './plain-command.js';
export { isDate, isMap, isPromise, isRecord, isSet } from './realms.js';
export type { ReplayMarkStore } from './replay-marks.js';
export { packBackup } from './replica-backup.js';
export { changeOfCommand, nothingLost } from './round-trip.js';
export { withoutSharedRuns } from './shared-runs.js';
export { shownPosition } from './shown-position.js';
export {
  firstInlinePiece,
  inlineSnapshots,
  isSnapshotLost,
  lengthPrefix,
  type SnapshotStore,
  writeSnapshot,
} from './snapshot-store.js';
export { seal, unseal } from './state-codec.js';
export {
  counted,
  printable,
  printableWord,
  stripControlChars,
  stripControlCharsInLines,
  table,
  textOrBase64,
  toJson,
  toText,
  wrapped,
} from './text.js';
export { unsharedEntries } from './unshared-entries.js';
export {
  encodeForCopy,
  isRefusal,
  limitsOfValueCodec,
  makesNewBytes,
  validateValue,
} from './values.js';
