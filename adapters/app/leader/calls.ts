/** A command on its way from any node to the leader, and its outcome. Neither is logged. */
import { DecodeError, packTemporary, unpack } from '../../codec/message-pack.js';
import { isCount } from '../../replica/requests/command-log.js';

export interface Call {
  readonly name: string;
  readonly input: Uint8Array;
  readonly user: Uint8Array;
  readonly isTrusted: boolean;
  /** The id of the user that has chosen `requestId`. Empty: the node has. */
  readonly owner: string;
  readonly requestId: string;
  /** A client reuses a request id with a higher number, so that few are stored. */
  readonly sequence: number;
}

export interface CallOutcome {
  /** The fields `type`, and `value` or `error`, of a frame. Each has a comma after it. */
  readonly fields: string;
  readonly revision: number;
}

/** The name of the call that ends the connections of a user. */
export const disconnectCall = '$disconnect';

/** Commands of the store begin with a low byte, and this is a MessagePack list. */
export function isCall([first = 0]: Uint8Array): boolean {
  return first >= 0x90;
}

export function encodeCall(call: Call): Uint8Array {
  const { name, input, user, isTrusted, owner, requestId, sequence } = call;
  return encodeList([name, input, user, isTrusted, owner, requestId, sequence]);
}

/** Throws a DecodeError. */
export function decodeCall(bytes: Uint8Array): Call {
  const [name, input, user, isTrusted, owner, requestId, sequence] = decodeList(bytes);
  const hasTexts =
    typeof name === 'string' && typeof owner === 'string' && typeof requestId === 'string';
  if (hasTexts && input instanceof Uint8Array && user instanceof Uint8Array && isCount(sequence)) {
    return { name, input, user, isTrusted: isTrusted === true, owner, requestId, sequence };
  }
  throw new DecodeError('the call of a command has invalid fields');
}

export function encodeOutcome({ fields, revision }: CallOutcome): Uint8Array {
  return encodeList([fields, revision]);
}

/** Throws a DecodeError. */
export function decodeOutcome(bytes: Uint8Array): CallOutcome {
  const [fields, revision] = decodeList(bytes);
  if (typeof fields === 'string' && isCount(revision)) return { fields, revision };
  throw new DecodeError('the outcome of a command has invalid fields');
}

export function encodeList(fields: readonly unknown[]): Uint8Array {
  return new Uint8Array(packTemporary(fields));
}

/** For a few bytes, a copy is faster than the views of `unpackList`. */
export function decodeList(bytes: Uint8Array): readonly unknown[] {
  const list = unpack(bytes, { depth: 1, maxValues: 2048 });
  return Array.isArray(list) ? list : [];
}

export function errorFields(error: Error): string {
  return `"type":"error","error":${JSON.stringify(error)},`;
}
