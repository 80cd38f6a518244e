/**
 * Raft messages as bytes: a short header of scalars, and after it the entries of an append, or the
 * voters of an exclusion notice.
 *
 *     | header length: 2 bytes | header: MessagePack | entries |
 *
 * The header is one flat list, `[kind, from, term, …]`. A decoded message is built from its fields,
 * so no key comes from another node.
 */
import { isInstance } from '../../lib/brand.js';
import { neverPriority } from '../../lib/config.js';
import { validateNodeId } from '../../lib/cluster-config.js';
import type { LogEntries } from '../../lib/entries.js';
import { lastIndex, termAt, truncate } from '../../lib/entries.js';
import type { AppendEntriesCall, Message } from '../../lib/message.js';
import type { LogIndex, NodeId, Term } from '../../lib/position.js';
import { entriesOfFields, fieldsOf, fieldsOfEntries, naturalOf, positionOf } from './entries.js';
import { DecodeError, pack, packTemporary, unpackList } from './message-pack.js';
import type { Keep } from './recent-bytes.js';
import { encodedCommands, recentBytes } from './recent-bytes.js';
import type { Codec } from './values.js';

const kindOf = {
  requestVoteCall: 1,
  requestVoteReply: 2,
  appendEntriesCall: 3,
  appendEntriesReply: 4,
  removalNotice: 5,
  preVoteCall: 6,
  preVoteReply: 7,
  timeoutNow: 8,
  exclusionNotice: 9,
} as const satisfies { [T in Message['type']]: number };

/** Enough for a node id of 64 characters and the numbers of any kind of message. */
const maxHeaderBytes = 512;

/** Added to the kind if the header has a `clusterId`, which then follows the term. */
const withClusterId = 64;

const noEntries = new Uint8Array(0);

/**
 * The codec of messages, given the codec of their commands. `decode` throws a DecodeError unless
 * the message has exactly the fields of its kind, with terms and indexes as safe integers from 0
 * and valid node ids and entries. It does not check whether the fields fit each other or this
 * node's log: the consensus core does.
 *
 * A call keeps its `triedAfter` and `initialDigest` only if it has a `clusterId`. A cluster without
 * one may have members that can't decode them.
 *
 * `allocate` returns the array for an encoded message. `encode` overwrites all of its bytes.
 *
 * @example
 * ```ts
 * import { messageCodec, valueCodec } from 'rxraft/codec';
 *
 * const codec = messageCodec(valueCodec<readonly number[]>());
 * const bytes = codec.encode({ type: 'timeoutNow', from: 'a', term: 3 });
 * console.log(codec.decode(bytes).term); // 3
 * ```
 */
export function messageCodec<C>(
  commands: Codec<C>,
  allocate = (length: number): Uint8Array => new Uint8Array(length),
): Codec<Message<C>> {
  return {
    encode(message) {
      const header = pack(headerOf(message));
      const entries =
        message.type === 'appendEntriesCall'
          ? packToSend(message.entries, commands)
          : message.type === 'exclusionNotice'
            ? pack(message.voters)
            : noEntries;
      const bytes = allocate(2 + header.length + entries.length);
      bytes[0] = header.length >>> 8;
      bytes[1] = header.length & 0xff;
      bytes.set(header, 2);
      bytes.set(entries, 2 + header.length);
      return bytes;
    },
    // The caller may read the next frame into the same buffer.
    decode: (bytes) => decodeMessage(bytes, commands, (part) => new Uint8Array(part)),
  };
}

/** Throws as `decode` of `messageCodec` does. */
export function decodeMessage<C>(bytes: Uint8Array, commands: Codec<C>, keep: Keep): Message<C> {
  const end = 2 + (((bytes[0] ?? 0) << 8) | (bytes[1] ?? 0));
  if (end === 2 || end > 2 + maxHeaderBytes || bytes.length < end) {
    throw new DecodeError('a message without a valid header');
  }
  const fields = unpackList(bytes.subarray(2, end));
  const [kind, from, term, clusterId, ...own] = fields;
  const rest = bytes.subarray(end);
  if (typeof kind !== 'number' || kind < withClusterId)
    return messageOf(fields, rest, commands, keep);
  const message = messageOf([kind - withClusterId, from, term, ...own], rest, commands, keep);
  return Object.assign(message, { clusterId: naturalOf(clusterId) });
}

function packToSend<C>(entries: LogEntries<C>, commands: Codec<C>): Uint8Array {
  const fields = fieldsOfEntries(entries, commands);
  recentBytes.get(commands)?.add(entries, encodedCommands(fields));
  return packTemporary(fields);
}

function unpackReceived<C>(bytes: Uint8Array, commands: Codec<C>, keep: Keep): LogEntries<C> {
  const recent = recentBytes.get(commands);
  const fields = unpackList(recent ? keep(bytes) : bytes);
  const entries = entriesOfFields(fields, commands);
  recent?.add(entries, encodedCommands(fields));
  return entries;
}

function headerOf(message: Message): readonly (string | number | boolean)[] {
  const { from, term, clusterId } = message;
  const kind = kindOf[message.type];
  const common =
    clusterId === undefined ? [kind, from, term] : [kind + withClusterId, from, term, clusterId];
  switch (message.type) {
    case 'preVoteCall': {
      const { round, lastPosition } = message;
      return [...common, round, lastPosition.term, lastPosition.index];
    }
    case 'preVoteReply':
      return [...common, message.round, ...copyMarkOf(message)];
    case 'requestVoteCall': {
      const { isTransfer, lastPosition } = message;
      return [...common, isTransfer, lastPosition.term, lastPosition.index];
    }
    case 'requestVoteReply':
      return [...common, message.voteGranted, ...copyMarkOf(message)];
    case 'appendEntriesCall':
      return [...common, message.round, message.commitIndex, ...triedListOf(message)];
    case 'appendEntriesReply': {
      const { round, generation, priority, refused, lastPosition } = message;
      const { term: lastTerm, index } = lastPosition;
      return [...common, round, generation, priority, refused, lastTerm, index];
    }
    case 'removalNotice':
      return [...common, message.position.term, message.position.index];
    case 'exclusionNotice': {
      const { reason, lastPosition } = message;
      return [...common, reason === 'emptied', lastPosition.term, lastPosition.index];
    }
    case 'timeoutNow':
      return common;
  }
}

function messageOf<C>(
  fields: readonly unknown[],
  rest: Uint8Array,
  commands: Codec<C>,
  keep: Keep,
): Message<C> {
  const [kind, sender, senderTerm, ...own] = fields;
  const from = nodeIdOf(sender);
  const term = naturalOf(senderTerm);
  if (kind !== kindOf.appendEntriesCall && kind !== kindOf.exclusionNotice && rest.length > 0) {
    throw new DecodeError(`${rest.length} bytes after the message`);
  }
  switch (kind) {
    case kindOf.preVoteCall: {
      const [round, indexTerm, index] = fieldsOf(own, 3);
      const lastPosition = positionOf(indexTerm, index);
      return { type: 'preVoteCall', from, term, round: naturalOf(round), lastPosition };
    }
    case kindOf.preVoteReply: {
      const [round, mark] = voteFieldsOf(own);
      return { type: 'preVoteReply', from, term, round: naturalOf(round), ...mark };
    }
    case kindOf.requestVoteCall: {
      const [transfer, indexTerm, index] = fieldsOf(own, 3);
      const isTransfer = booleanOf(transfer);
      const lastPosition = positionOf(indexTerm, index);
      return { type: 'requestVoteCall', from, term, isTransfer, lastPosition };
    }
    case kindOf.requestVoteReply: {
      const [granted, mark] = voteFieldsOf(own);
      return { type: 'requestVoteReply', from, term, voteGranted: booleanOf(granted), ...mark };
    }
    case kindOf.appendEntriesCall: {
      const numbers = fieldsOf(own, Math.max(2, Math.min(own.length, 4))).map(naturalOf);
      const [round, commitIndex, triedAfter, initialDigest] = numbers as [
        number,
        number,
        ...number[],
      ];
      return {
        type: 'appendEntriesCall',
        from,
        term,
        round,
        commitIndex,
        entries: unpackReceived(rest, commands, keep),
        ...(triedAfter !== undefined && { triedAfter }),
        ...(initialDigest !== undefined && { initialDigest }),
      };
    }
    case kindOf.appendEntriesReply: {
      const [round, generation, priority, refused, indexTerm, index] = fieldsOf(own, 6);
      return {
        type: 'appendEntriesReply',
        from,
        term,
        round: naturalOf(round),
        generation: naturalOf(generation),
        priority: priority === neverPriority ? neverPriority : naturalOf(priority),
        refused: booleanOf(refused),
        lastPosition: positionOf(indexTerm, index),
      };
    }
    case kindOf.removalNotice: {
      const [indexTerm, index] = fieldsOf(own, 2);
      return { type: 'removalNotice', from, term, position: positionOf(indexTerm, index) };
    }
    case kindOf.exclusionNotice: {
      const [isEmptied, indexTerm, index] = fieldsOf(own, 3);
      const reason = booleanOf(isEmptied) ? 'emptied' : 'otherCluster';
      const voters = unpackList(rest).map(nodeIdOf);
      const lastPosition = positionOf(indexTerm, index);
      return { type: 'exclusionNotice', from, term, reason, voters, lastPosition };
    }
    case kindOf.timeoutNow:
      fieldsOf(own, 0);
      return { type: 'timeoutNow', from, term };
    default:
      throw new DecodeError('a message of an unknown kind');
  }
}

function triedListOf({ clusterId, triedAfter, initialDigest }: AppendEntriesCall): number[] {
  if (clusterId === undefined || triedAfter === undefined) return [];
  return initialDigest === undefined ? [triedAfter] : [triedAfter, initialDigest];
}

/** A further field, so that a node that lacks the rule for copies drops the vote. */
function copyMarkOf({ isCopy }: { readonly isCopy?: boolean }): readonly string[] {
  return isCopy ? ['copy'] : [];
}

function voteFieldsOf(own: readonly unknown[]): [unknown, { readonly isCopy?: true }] {
  return own[1] === 'copy' ? [fieldsOf(own, 2)[0], { isCopy: true }] : [fieldsOf(own, 1)[0], {}];
}

function booleanOf(value: unknown): boolean {
  if (typeof value === 'boolean') return value;
  throw new DecodeError('expected true or false');
}

function nodeIdOf(value: unknown): NodeId {
  if (validateNodeId(value) === null) return value as NodeId;
  throw new DecodeError('expected a node id');
}

/* Splitting a message into frames. */

/**
 * An uncommitted entry does not fit into a frame, so it can never be replicated. The node ends with
 * this error, so that another node is elected leader without the entry.
 */
export class EntryTooLarge extends Error {
  override readonly name = 'EntryTooLarge';

  constructor(
    readonly index: LogIndex,
    readonly bytes: number,
    readonly limit: number,
  ) {
    super(
      `the entry at index ${index} needs a frame of ${bytes} bytes, maxFrameBytes is ${limit}: ` +
        'lower maxCommandBytes of the state machine, correct its sizeOf, or raise maxFrameBytes ' +
        'on all nodes',
    );
  }

  /** @internal */
  static 'rxraft.brand'(): string {
    return 'EntryTooLarge';
  }

  /** @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }
}

/**
 * The frames of a message, in order. An append that exceeds `maxFrameBytes` becomes several calls
 * of the same round, each of which starts where the previous one ends; the follower replies to
 * each. A single committed entry that is too large is returned as it is: the connection reports it
 * as unsent. If the entry is not committed, an EntryTooLarge is thrown.
 */
export function framesOf<C>(
  message: Message<C>,
  codec: Codec<Message<C>>,
  maxFrameBytes: number,
): readonly Uint8Array[] {
  const bytes = codec.encode(message);
  if (bytes.length <= maxFrameBytes || message.type !== 'appendEntriesCall') return [bytes];
  const { entries, commitIndex } = message;
  if (entries.length > 1) {
    const parts = Math.min(entries.length, Math.ceil((bytes.length / maxFrameBytes) * 1.25));
    return splitAfter(entries, Math.ceil(entries.length / parts)).flatMap((part) =>
      framesOf({ ...message, entries: part }, codec, maxFrameBytes),
    );
  }
  const index = lastIndex(entries);
  if (index > commitIndex) throw new EntryTooLarge(index, bytes.length, maxFrameBytes);
  return [bytes];
}

/** Parts of at most `count` entries. */
function splitAfter<C>(entries: LogEntries<C>, count: number): LogEntries<C>[] {
  const parts: LogEntries<C>[] = [];
  let rest = entries;
  while (rest.length > count) {
    parts.push(truncate(rest, count));
    rest = skip(rest, count);
  }
  return [...parts, rest];
}

/** Without the first `count` entries. */
function skip<C>(entries: LogEntries<C>, count: number): LogEntries<C> {
  const index = entries.prevPosition.index + count;
  const commands = entries.commands?.slice(count) ?? null;
  return {
    prevPosition: { term: termAt(entries, index) as Term, index },
    length: entries.length - count,
    terms: entries.terms.filter((run) => run.index > index),
    configs: entries.configs.filter((each) => each.index > index),
    commands: commands?.some((command) => command !== undefined) ? commands : null,
  };
}
