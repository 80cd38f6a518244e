/**
 * The protocol between clients and nodes: an envelope around the fields that an application's
 * `Protocol` makes of its requests and answers.
 *
 *     client    [id, forwarded, …fields]     a request; `forwarded` can name the client
 *     client    [bytes, bytes, …]            a batch of encoded requests
 *     node      [id, 0, …fields]             an answer; answers come in any order
 *     node      [id, 1, reason, text]        refused: certainly not done
 *     node      [id, 2, text]                unknown: done or not done
 *     node      [bytes, bytes, …]            a batch of encoded answers
 *     node      [0, 2, history]              its history, once, if the client asked for it
 *
 * All frames are MessagePack, on WebSockets at the path `/client`. Raft messages use another path
 * and format. The name of the WebSocket subprotocol is the version.
 */
import type { NodeId } from '../../../lib/index.js';
import { packList } from './flat-list.js';
import { DecodeError } from '../../codec/index.js';
import { unpackList } from '../../codec/internal.js';
import { errorMessage, StateFull } from '../../errors.js';
import type { RequestError } from '../../state-machine/state-machine.js';
import {
  CommandFailed,
  NotApplied,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
} from '../../state-machine/state-machine.js';
import type { HistoryCheck } from './followed-history.js';

export const clientPath = '/client';

/** No request has this id. */
export const historyReportId = 0;

/**
 * The query of a client's URL. `cluster`: nodes of other clusters refuse the connection.
 * `history`: the node reports its history, and refuses requests unless it is this one, or empty.
 * A node of 0.8 needs `batches` to send batches of answers, and `backlog` to send commands between
 * the pieces of a snapshot.
 */
export function clientQuery(
  cluster: string | undefined,
  existingQuery = '',
  history?: HistoryCheck,
): string {
  const query = new URLSearchParams(existingQuery);
  query.set('batches', '1');
  query.set('backlog', '1');
  if (cluster !== undefined) query.set('cluster', cluster);
  if (history !== undefined) query.set('history', history.expected ?? '');
  return query.toString();
}

export interface ClientQuery {
  readonly cluster: string | null;
  readonly history: string | null;
}

/** Reads what `clientQuery` has written into a URL. */
export function parseClientQuery(url = ''): ClientQuery {
  const query = new URLSearchParams(url.split('?')[1]);
  return { cluster: query.get('cluster'), history: query.get('history') };
}

/** Requests or answers in one frame. A longer batch of requests closes its connection. */
export const maxBatch = 1024;

/** The requests and answers of an application, and how they are encoded. */
export interface Protocol<Request, Answer extends Typed> {
  /** The name of the WebSocket subprotocol. Change it with every incompatible version. */
  readonly name: string;
  /** A longer frame closes its connection. Must exceed the longest valid request. */
  readonly maxFrameBytes: number;
  /** The same for frames from a node. Default `maxFrameBytes`. */
  readonly maxAnswerBytes?: number;
  /** A request that each node answers by itself, for each client. It shows that the node runs. */
  readonly probe?: Request;
  /** Returns which limit a request exceeds, or null. */
  validate(request: Request): string | null;
  /** True if the request changes nothing. */
  isRead(request: Request): boolean;
  /** True if sending the request twice has the same effect as once. Always true for reads. */
  isRepeatable(request: Request): boolean;
  /** The place of a command among those of its sender. Default: null, it has none. */
  sequenceOf?(request: Request): Sequence | null;
  /** Returns values that MessagePack supports. */
  fieldsOfRequest(request: Request): readonly unknown[];
  /** The request may alias the fields. Throws a DecodeError. */
  requestOf(fields: readonly unknown[]): Request;
  fieldsOfAnswer(answer: Answer): readonly unknown[];
  /** The answer must not alias the fields. Throws a DecodeError. */
  answerOf(fields: readonly unknown[]): Answer;
}

export interface Sequence {
  readonly client: string | number;
  readonly number: number;
  /** The sender has the answers up to this number. */
  readonly answered: number;
}

/** Every answer has a type, which must differ from the types of `Failure`. */
export interface Typed {
  readonly type: string;
}

export interface RpcRequest<Request> {
  /** Unique among the pending requests of a connection. */
  readonly id: number;
  /** The request comes from a node that does not lead. Do not forward it again. */
  readonly forwarded: boolean;
  /** The encoded identity of the client for which a node forwards the request. */
  readonly client?: string | undefined;
  readonly request: Request;
}

export type RefusalReason =
  /** The node does not lead. Only forwarding nodes get this answer. */
  | 'notLeader'
  /** The node found no leader within its time limit, or is loading a snapshot. */
  | 'noLeader'
  /** A limit on pending requests or bytes is reached. */
  | 'overloaded'
  /** The request is too long. */
  | 'tooLarge'
  /** The client has no right to do this. */
  | 'forbidden'
  /** No node could be reached. The client creates this answer itself. */
  | 'unreachable'
  /** The state has reached its limit. */
  | 'full'
  /** The state machine rejected the command, on all nodes alike. */
  | 'failed';

/** How a request can end without an answer of the state machine. */
export type Failure =
  /** Certainly not done, neither now nor later. `failed`: committed, but without effect. */
  | { readonly type: 'refused'; readonly reason: RefusalReason; readonly text: string }
  /** Done, not done, or done later. Read the state to find out. */
  | { readonly type: 'unknown'; readonly text: string };

const reasons = {
  notLeader: 1,
  noLeader: 2,
  overloaded: 3,
  tooLarge: 4,
  unreachable: 5,
  failed: 6,
  full: 7,
  forbidden: 8,
} as const satisfies Record<RefusalReason, number>;

const reasonOf = new Map<unknown, RefusalReason>(
  Object.entries(reasons).map(([reason, code]) => [code, reason as RefusalReason]),
);

/** Requests and batches are flat lists. */
const frameLimits = { depth: 1, maxValues: maxBatch };

export function encodeRequest<Request, Answer extends Typed>(
  protocol: Protocol<Request, Answer>,
  { id, forwarded, client, request }: RpcRequest<Request>,
): Uint8Array {
  return packList([id, client ?? forwarded, ...protocol.fieldsOfRequest(request)]);
}

function decodeRequest<Request, Answer extends Typed>(
  protocol: Protocol<Request, Answer>,
  list: readonly unknown[],
): RpcRequest<Request> {
  const [id, forwarded] = list;
  if (!isId(id)) throw new DecodeError('a request without an id');
  const request = protocol.requestOf(list.slice(2));
  if (typeof forwarded === 'string') return { id, forwarded: true, client: forwarded, request };
  if (typeof forwarded !== 'boolean')
    throw new DecodeError('a request without the field "forwarded"');
  return { id, forwarded, request };
}

/** A decoded request, and its length. */
export interface Received<Request> {
  readonly asked: RpcRequest<Request>;
  readonly bytes: number;
}

/** One frame for 1 to `maxBatch` encoded requests or answers. */
export function encodeBatch(items: readonly Uint8Array[]): Uint8Array {
  const first = items[0];
  return items.length === 1 && first !== undefined ? first : packList(items);
}

/** The length of the header of a MessagePack list or byte string. */
const headerBytes = 5;

/**
 * Splits encoded requests or answers into as few batches as possible. An item above `maxBytes` gets
 * its own batch.
 */
export function batchesOf(items: readonly Uint8Array[], maxBytes: number): Uint8Array[][] {
  const batches: Uint8Array[][] = [];
  let batch: Uint8Array[] = [];
  let length = Infinity;
  for (const item of items) {
    if (batch.length === maxBatch || length + headerBytes + item.length > maxBytes) {
      batch = [];
      batches.push(batch);
      length = headerBytes;
    }
    batch.push(item);
    length += headerBytes + item.length;
  }
  return batches;
}

/**
 * The requests of a frame, in order. They alias the frame. Throws a DecodeError that names the
 * first invalid request; then no request of the frame is valid.
 */
export function decodeRequests<Request, Answer extends Typed>(
  protocol: Protocol<Request, Answer>,
  frame: Uint8Array,
): readonly Received<Request>[] {
  const list = unpackList(frame, frameLimits);
  if (!(list[0] instanceof Uint8Array)) {
    return [{ asked: decodeRequest(protocol, list), bytes: frame.length }];
  }
  const { length } = list;
  return list.map((bytes, at) => {
    try {
      if (!(bytes instanceof Uint8Array)) throw new DecodeError('not the bytes of a request');
      return {
        asked: decodeRequest(protocol, unpackList(bytes, frameLimits)),
        bytes: bytes.length,
      };
    } catch (cause) {
      const text = `request ${at + 1} of ${length}: ${errorMessage(cause)}`;
      throw new DecodeError(text, { cause });
    }
  });
}

export function encodeAnswer<Request, Answer extends Typed>(
  protocol: Protocol<Request, Answer>,
  id: number,
  answer: Answer | Failure,
): Uint8Array {
  if (isFailure(answer)) {
    return answer.type === 'refused'
      ? packList([id, 1, reasons[answer.reason], answer.text])
      : packList([id, 2, answer.text]);
  }
  return packList([id, 0, ...protocol.fieldsOfAnswer(answer)]);
}

export interface RpcAnswer<Answer> {
  /** The id of the request. */
  readonly id: number;
  readonly answer: Answer | Failure;
}

/** The answers of a frame, in order. Throws a DecodeError. */
export function decodeAnswers<Request, Answer extends Typed>(
  protocol: Protocol<Request, Answer>,
  frame: Uint8Array,
): readonly RpcAnswer<Answer>[] {
  const list = unpackList(frame);
  if (!(list[0] instanceof Uint8Array)) return [answerOf(protocol, list)];
  return list.map((bytes) => {
    if (bytes instanceof Uint8Array) return decodeAnswer(protocol, bytes);
    throw new DecodeError('a batch has an item that is not the bytes of an answer');
  });
}

/** Throws a DecodeError. */
export function decodeAnswer<Request, Answer extends Typed>(
  protocol: Protocol<Request, Answer>,
  bytes: Uint8Array,
): RpcAnswer<Answer> {
  return answerOf(protocol, unpackList(bytes));
}

function answerOf<Request, Answer extends Typed>(
  protocol: Protocol<Request, Answer>,
  [id, kind, ...fields]: readonly unknown[],
): RpcAnswer<Answer> {
  if (!isId(id)) throw new DecodeError('an answer without an id');
  if (kind === 0) return { id, answer: protocol.answerOf(fields) };
  const [first, second] = fields;
  const reason = reasonOf.get(first);
  if (kind === 1 && reason !== undefined && typeof second === 'string') {
    return { id, answer: { type: 'refused', reason, text: second } };
  }
  if (kind === 2 && typeof first === 'string')
    return { id, answer: { type: 'unknown', text: first } };
  throw new DecodeError('an answer of an unknown kind');
}

export function isFailure(answer: Typed): answer is Failure {
  return answer.type === 'refused' || answer.type === 'unknown';
}

/** The answer if it is a refusal as overloaded, otherwise null. */
export function overloadIn(answer: Typed): Failure | null {
  const isRefused = isFailure(answer) && answer.type === 'refused';
  return isRefused && answer.reason === 'overloaded' ? answer : null;
}

/** Part of the protocol: clients recognize this text. */
const dropped = 'was dropped: the client has not read earlier answers';

export function answerDropped(bytes: number): Failure {
  return { type: 'unknown', text: `the answer of ${bytes} bytes ${dropped}` };
}

/** A read whose answer was dropped needs room, not another node. */
export function outcomeOfRead<Answer extends Typed>(answer: Answer | Failure): Answer | Failure {
  if (!isFailure(answer) || !answer.text.endsWith(dropped)) return answer;
  return { type: 'refused', reason: 'overloaded', text: answer.text };
}

/** The state machine has decided, so the answer holds even if an earlier try was done. */
export function isCertain(answer: Typed): boolean {
  return !isFailure(answer) || (answer.type === 'refused' && answer.reason === 'failed');
}

function isId(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** The error with which a promise rejects. `leaderId`: the leader that the caller knows. */
export function failureError(failure: Failure, leaderId: NodeId | null): RequestError {
  const { text } = failure;
  if (failure.type === 'unknown') return new OutcomeUnknown(text);
  switch (failure.reason) {
    case 'notLeader':
    case 'noLeader':
      return new NotLeader(leaderId);
    case 'overloaded':
      return new Overloaded(text.replace(/^limit reached: /, ''));
    case 'full':
      return new StateFull(text);
    case 'failed':
      return new CommandFailed(text);
    case 'tooLarge':
    case 'forbidden':
    case 'unreachable':
      return new NotApplied(text);
  }
}
