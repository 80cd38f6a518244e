/** Converts the log entries and snapshots of the key-value store of release 0.1. */
import { DecodeError, textCodec } from '../../../codec/index.js';
import { unpackList } from '../../../codec/internal.js';
import type { LogItem } from '../../../node/replica/internal.js';
import { memberAddressOf, packBatch, packHead } from '../../../node/replica/internal.js';
import { encodeCommand, readLength } from '../../../data/store/internal.js';

type Bytes = Uint8Array;

const pieceBytes = 256 << 10;
const plainFormat = Uint8Array.of(1);

/**
 * `[1, key, value, condition, …]`, and in version 2 also `id, address, null`. Throws a DecodeError.
 */
export function convertBatch(batch: Bytes): Bytes {
  const [version, ...fields] = unpackList(batch);
  if ((version !== 1 && version !== 2) || fields.length === 0 || fields.length % 3 !== 0) {
    throw new DecodeError('an unknown kind of log entry');
  }
  const items: LogItem[] = [];
  for (let at = 0; at < fields.length; at += 3) items.push(itemOf(fields.slice(at, at + 3)));
  return packBatch(items);
}

function itemOf([first, value, expected]: readonly unknown[]): LogItem {
  if (typeof first === 'string' && expected === null) return memberAddressOf(first, value);
  const key = bytesOf(first);
  const condition = expected === false ? 'absent' : expected === null ? null : bytesOf(expected);
  const command = encodeCommand(
    value === null
      ? { type: 'delete', key, condition }
      : { type: 'put', key, value: bytesOf(value), condition },
  );
  return { requestId: null, command };
}

function bytesOf(field: unknown): Bytes {
  if (field instanceof Uint8Array) return field;
  throw new DecodeError('an unknown kind of command');
}

/**
 * A version byte, a list of keys and values, and in version 2 a list of ids and addresses. Throws a
 * DecodeError.
 */
export function* convertSnapshot(data: Bytes): Generator<Bytes> {
  const keys = boundsOf(data, 1);
  const keysEnd = keys.at(-1) ?? 0;
  const members = data[0] === 1 ? [keysEnd] : boundsOf(data, keysEnd);
  if ((data[0] !== 1 && data[0] !== 2) || members.at(-1) !== data.length) throw unknownSnapshot();
  const addresses = new Map<string, string>();
  for (const [number, at] of members.slice(0, -1).entries()) {
    const addressAt = at + 8 + readLength(data, at);
    const id = textCodec.decode(data.subarray(at + 8, addressAt));
    addresses.set(id, textCodec.decode(data.subarray(addressAt, members[number + 1])));
  }
  yield packHead({ sessionPieces: 0, version: 1, addresses, notes: new Map() });
  let [begin = 0] = keys;
  for (const end of keys) {
    if (end - begin < pieceBytes && end !== keysEnd) continue;
    yield Buffer.concat([plainFormat, data.subarray(begin, end)]);
    begin = end;
  }
}

/** Where each pair of a list begins, and where the list ends. A pair has two lengths first. */
function boundsOf(data: Bytes, countAt: number): number[] {
  let at = countAt + 4;
  const bounds = [at];
  for (let left = readLength(data, countAt); left > 0; left -= 1) {
    at += 8 + readLength(data, at) + readLength(data, at + 4);
    if (at > data.length) throw unknownSnapshot();
    bounds.push(at);
  }
  return bounds;
}

function unknownSnapshot(): DecodeError {
  return new DecodeError('an unknown kind of snapshot');
}
