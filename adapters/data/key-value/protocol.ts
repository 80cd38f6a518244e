/**
 * What clients ask of the key-value store, and what it answers: requests and answers of the node
 * protocol, with keys and values in them.
 */
import type { LogIndex } from '../../../lib/index.js';
import { DecodeError } from '../../codec/index.js';
import { packTemporary, unpackList } from '../../codec/internal.js';
import type { NodeAnswer, NodeRequest, RequestId } from '../../node/replica/internal.js';
import type { Failure } from '../../node/rpc/internal.js';
import { isFailure } from '../../node/rpc/internal.js';
import type { Command, KeyChange, Transaction, TransactionAnswer } from '../store/internal.js';
import {
  answerOf,
  changesOf,
  decodeCommand,
  decodeTransaction,
  encodeCommand,
  encodeTransaction,
  isReadOnly,
  isTransaction,
  results,
  toKey,
  validateCommand,
  validateKey,
  validateTransaction,
} from '../store/internal.js';

/** Watches one key, or all that begin with it. */
export interface WatchRequest {
  readonly type: 'watch';
  readonly key: Uint8Array;
  readonly isPrefix: boolean;
  /** The log index to begin with; null: from now on; 0: with the current values. */
  readonly from: LogIndex | null;
  /** Skips this many commands of the entry `from`. Default 0. */
  readonly offset?: number | undefined;
  /** The history of `from`, or empty. It is not sent: the receiver of the answers compares it. */
  readonly history?: string | undefined;
  /** Sends only the current keys, with their revisions and expiry. Default false. */
  readonly isScan?: boolean;
}

export type Request =
  /** With a request id it can be repeated, and is applied once. */
  | { readonly type: 'command'; readonly command: Command; readonly requestId?: RequestId | null }
  /** `stale`: the asked node answers from its own state, without the leader. */
  | { readonly type: 'get'; readonly key: Uint8Array; readonly stale: boolean }
  /** `stale` applies only if it writes nothing. */
  | { readonly type: 'transaction'; readonly transaction: Transaction; readonly stale?: boolean }
  | WatchRequest;

/** After a lost connection a client continues after the last index that it received. */
export type WatchAnswer =
  /** There are no further changes up to this index. */
  | { readonly type: 'watching'; readonly index: LogIndex }
  /** All changes of the watched keys by the log entry of this index. */
  | {
      readonly type: 'changes';
      readonly index: LogIndex;
      readonly changes: readonly KeyChange[];
    }
  /**
   * The node no longer has the earlier changes. These are the values at this index, complete with
   * the last piece; a key that is not among them does not exist.
   */
  | {
      readonly type: 'current';
      readonly index: LogIndex;
      readonly isLast: boolean;
      readonly values: readonly KeyChange[];
    };

export type NamedAnswer = WatchAnswer & { readonly history?: string };

export type StoreAnswer =
  /** A change that is durable on a majority. */
  | { readonly type: 'done' }
  /** There is no such key. */
  | { readonly type: 'missing' }
  /** The condition does not hold, and nothing was changed. */
  | { readonly type: 'conflict' }
  | { readonly type: 'value'; readonly value: Uint8Array }
  | TransactionAnswer
  | WatchAnswer;

export type Answer = StoreAnswer | Failure;

/** The first byte of a reply about one key. The other replies are MessagePack lists, from 0x90. */
const missingKey = 0;
const presentKey = 1;

/** Returns which limit a request exceeds, or null. */
export function validateRequest(request: Request): string | null {
  if (request.type === 'command') return validateCommand(request.command);
  if (request.type === 'transaction') return validateTransaction(request.transaction);
  return validateKey(request.key);
}

/** Only a put that expires needs a transaction, which a store lacks until its upgrade. */
export function changeRequest(command: Command, { ttlMs = 0, lease = 0 } = {}): Request {
  if (command.type === 'delete' || ttlMs + lease === 0) return { type: 'command', command };
  const { condition, value } = command;
  const key = toKey(command.key);
  const checks =
    condition === null ? [] : [{ key, expected: condition === 'absent' ? null : condition }];
  return {
    type: 'transaction',
    transaction: { checks, operations: [{ type: 'put', key, value, ttlMs, lease }] },
  };
}

export function toNodeRequest(request: Request): NodeRequest {
  switch (request.type) {
    case 'command':
      return {
        type: 'dispatch',
        requestId: request.requestId ?? null,
        command: encodeCommand(request.command),
      };
    case 'get':
      return { type: 'query', query: request.key, stale: request.stale };
    case 'transaction': {
      const bytes = encodeTransaction(request.transaction);
      return isReadOnly(request.transaction)
        ? { type: 'query', query: bytes, stale: request.stale === true, isStructured: true }
        : { type: 'dispatch', requestId: null, command: bytes };
    }
    case 'watch':
      return { type: 'subscribe', query: encodeWatch(request) };
  }
}

/** Throws a DecodeError. */
export function toStoreRequest(request: NodeRequest): Request {
  switch (request.type) {
    case 'dispatch': {
      if (isTransaction(request.command)) return transactionRequest(request.command);
      const { requestId } = request;
      const command = decodeCommand(request.command);
      return { type: 'command', command, ...(requestId !== null && { requestId }) };
    }
    case 'query':
      if (request.isStructured) return transactionRequest(request.query, request.stale);
      return { type: 'get', key: request.query, stale: request.stale };
    case 'subscribe':
      return decodeWatch(request.query);
    default:
      throw new DecodeError(`the key-value store has no request ${request.type}`);
  }
}

function transactionRequest(bytes: Uint8Array, stale = false): Request {
  return { type: 'transaction', transaction: decodeTransaction(bytes), stale };
}

/** Throws a DecodeError. */
export function toStoreAnswer(answer: NodeAnswer): StoreAnswer;
export function toStoreAnswer(answer: NodeAnswer | Failure): Answer;
export function toStoreAnswer(answer: NodeAnswer | Failure): Answer {
  if (isFailure(answer)) return answer;
  switch (answer.type) {
    case 'result': {
      const type = results[answer.result[0] ?? results.length];
      const known = type === undefined ? answerOf(unpackList(answer.result)) : { type };
      if (known === null) throw new DecodeError('the result of a command is unknown');
      return known;
    }
    case 'reply':
      return decodeReply(answer.reply);
    default:
      throw new DecodeError(`the key-value store has no answer ${answer.type}`);
  }
}

/** The reply to a query: `undefined` is a missing key. */
export function encodeValue(value: Uint8Array | undefined): Uint8Array {
  if (value === undefined) return Uint8Array.of(missingKey);
  const reply = new Uint8Array(1 + value.length);
  reply[0] = presentKey;
  reply.set(value, 1);
  return reply;
}

function decodeReply(reply: Uint8Array): StoreAnswer {
  const [kind] = reply;
  if (kind === missingKey) return { type: 'missing' };
  // The reply is a copy already, so the value may alias it.
  if (kind === presentKey) return { type: 'value', value: reply.subarray(1) };
  return answerOf(unpackList(reply)) ?? decodeWatchAnswer(reply);
}

function encodeWatch({ key, isPrefix, from, offset, isScan }: WatchRequest): Uint8Array {
  const rest = isScan ? [0, true] : offset ? [offset] : [];
  return new Uint8Array(packTemporary([key, isPrefix, from, ...rest]));
}

/** Throws a DecodeError. */
export function decodeWatch(query: Uint8Array): WatchRequest {
  const [key, isPrefix, from = null, offset, isScan] = unpackList(query);
  const isValid = key instanceof Uint8Array && typeof isPrefix === 'boolean';
  if (!isValid || (from !== null && !isIndex(from)) || validateKey(key) !== null) {
    throw new DecodeError('the request to watch keys is invalid');
  }
  if (isScan === true) return { type: 'watch', key, isPrefix, from, isScan };
  return { type: 'watch', key, isPrefix, from, ...(isIndex(offset) && { offset }) };
}

const kinds = { watching: 1, changes: 2, current: 3 } as const;

export function encodeWatchAnswer(answer: WatchAnswer): Uint8Array {
  const { type, index } = answer;
  const fields: unknown[] = [kinds[type], index];
  if (type === 'current') fields.push(answer.isLast);
  const changes = type === 'changes' ? answer.changes : type === 'current' ? answer.values : [];
  for (const { key, value } of changes) fields.push(key, value);
  return new Uint8Array(packTemporary(fields));
}

/** Throws a DecodeError. */
export function decodeWatchAnswer(reply: Uint8Array): WatchAnswer {
  const [kind, index, ...fields] = unpackList(reply);
  if (isIndex(index)) {
    if (kind === kinds.watching) return { type: 'watching', index };
    if (kind === kinds.changes) return { type: 'changes', index, changes: changesOf(fields) };
    const [isLast, ...values] = fields;
    if (kind === kinds.current && typeof isLast === 'boolean') {
      return { type: 'current', index, isLast, values: changesOf(values) };
    }
  }
  throw new DecodeError('the reply has an unknown kind or invalid fields');
}

function isIndex(value: unknown): value is LogIndex {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
