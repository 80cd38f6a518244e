/**
 * The commands of one client on their way to the leader, and their outcomes. Neither is logged.
 *
 * The leader answers the first calls of a batch, at least one.
 */
import { DecodeError } from '../../../../codec/index.js';
import { packTemporary, unpack, unpackList } from '../../../../codec/internal.js';
import { isCount } from '../../../../node/replica/internal.js';
import type { Answer } from '../../wire/answer.js';
import { decodeAnswer, encodeAnswer } from '../../wire/answer.js';

export interface Call {
  readonly name: string;
  readonly input: Uint8Array;
  /** The id of the user that has chosen `requestId`. Empty: the node has. */
  readonly owner: string;
  readonly requestId: string;
  /** A client reuses a request id with a higher number, so that few are stored. */
  readonly sequence: number;
  /** Another leader may have run it. Null: its client does not say. */
  readonly isRepeated: boolean | null;
}

export interface Batch {
  readonly user: Uint8Array;
  readonly isTrusted: boolean;
  /** The revision that the page knew when it sent them, or 0. */
  readonly seen: number;
  readonly calls: readonly Call[];
}

export interface CallOutcome {
  readonly answer: Answer;
  /** 0: the answer is not stored, and so says nothing about other sendings. */
  readonly revision: number;
}

/** The name of the call that ends the connections of a user. */
export const disconnectCall = '$disconnect';

export const encodedNull: Uint8Array = Uint8Array.of(0xc0);

export const maxCalls = 256;

const listLimits = { depth: 1, maxValues: 2048 };

/** Commands of the store begin with a low byte, and this is a MessagePack list. */
export function isCall([first = 0]: Uint8Array): boolean {
  return first >= 0x90;
}

/**
 * Calls without a user come from all over the program, and not from one client. So those on other
 * tables may pass the ones that a migration holds up.
 */
export function isOfProgram({ user, isTrusted }: Pick<Batch, 'user' | 'isTrusted'>): boolean {
  return isTrusted && user[0] === encodedNull[0];
}

/** `user` and `isTrusted` follow the name and input of the first call, and `seen` is last. */
export function encodeBatch({ user, isTrusted, seen, calls }: Batch): Uint8Array {
  const fields: unknown[] = [];
  for (const { name, input, owner, requestId, sequence, isRepeated } of calls) {
    fields.push(name, input, owner, requestId, sequence, isRepeated);
  }
  fields.splice(2, 0, user, isTrusted);
  return encodeList([...fields, seen]);
}

/** Throws a DecodeError. The batch aliases the bytes. */
export function decodeBatch(bytes: Uint8Array): Batch {
  const fields = [...unpackList(bytes, listLimits)];
  const [user, isTrusted] = fields.splice(2, 2);
  const seen = fields.pop();
  if (!(user instanceof Uint8Array) || !isCount(seen)) throw invalid('call');
  const calls: Call[] = [];
  for (let at = 0; at < fields.length; at += 6) calls.push(callOf(fields.slice(at, at + 6)));
  return { user, isTrusted: isTrusted === true, seen, calls };
}

function callOf([name, input, owner, requestId, sequence, flag]: readonly unknown[]): Call {
  const hasTexts =
    typeof name === 'string' && typeof owner === 'string' && typeof requestId === 'string';
  if (!hasTexts || !(input instanceof Uint8Array) || !isCount(sequence)) throw invalid('call');
  const isRepeated = typeof flag === 'boolean' ? flag : null;
  return { name, input, owner, requestId, sequence, isRepeated };
}

export function encodeOutcomes(outcomes: readonly CallOutcome[]): Uint8Array {
  const fields: unknown[] = [];
  for (const { answer, revision } of outcomes) fields.push(encodeAnswer(answer), revision);
  return encodeList(fields);
}

/** Throws a DecodeError. */
export function decodeOutcomes(bytes: Uint8Array): CallOutcome[] {
  const fields = decodeList(bytes);
  const outcomes: CallOutcome[] = [];
  for (let at = 0; at === 0 || at < fields.length; at += 2) {
    const [text, revision] = [fields[at], fields[at + 1]];
    if (typeof text !== 'string' || !isCount(revision)) throw invalid('outcome');
    outcomes.push({ answer: decodeAnswer(text), revision });
  }
  return outcomes;
}

export function encodeList(fields: readonly unknown[]): Uint8Array {
  return new Uint8Array(packTemporary(fields));
}

/** For a few bytes, a copy is faster than the views of `unpackList`. */
export function decodeList(bytes: Uint8Array): readonly unknown[] {
  const list = unpack(bytes, listLimits);
  return Array.isArray(list) ? list : [];
}

function invalid(what: string): DecodeError {
  return new DecodeError(`the ${what} of a command has invalid fields`);
}
