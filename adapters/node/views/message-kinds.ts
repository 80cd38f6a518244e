/** The kinds of messages, with their names and shapes. The colour is that of the term. */
import { lastIndex } from '../../../lib/index.js';
import type { Message } from '../../../lib/index.js';

export type MessageKind =
  | 'preVoteCall'
  | 'preVoteGranted'
  | 'voteCall'
  | 'voteGranted'
  | 'voteDenied'
  | 'append'
  | 'heartbeat'
  | 'acknowledged'
  | 'refused'
  | 'snapshot'
  | 'removal'
  | 'timeoutNow';

export interface SnapshotMessage {
  readonly type: 'snapshot';
  readonly from: string;
  readonly term: number;
}

export interface MessageSummary {
  readonly kind: MessageKind;
  readonly term: number;
  /** The number of log entries. */
  readonly entries: number;
  /** The last index that the message contains or acknowledges. */
  readonly index: number;
  /** A live node reports similar messages together. Default 1. */
  readonly count?: number;
}

export function summaryOf(
  message: Message | SnapshotMessage,
): MessageSummary & { readonly round: number } {
  const { term } = message;
  switch (message.type) {
    case 'preVoteCall': {
      const { lastPosition, round } = message;
      return { kind: 'preVoteCall', term, round, entries: 0, index: lastPosition.index };
    }
    case 'preVoteReply':
      return { kind: 'preVoteGranted', term, round: message.round, entries: 0, index: 0 };
    case 'requestVoteCall': {
      const { index } = message.lastPosition;
      return { kind: 'voteCall', term, round: 0, entries: 0, index };
    }
    case 'requestVoteReply': {
      const kind = message.voteGranted ? 'voteGranted' : 'voteDenied';
      return { kind, term, round: 0, entries: 0, index: 0 };
    }
    case 'appendEntriesCall': {
      const { entries, round } = message;
      const kind = entries.length > 0 ? 'append' : 'heartbeat';
      return { kind, term, round, entries: entries.length, index: lastIndex(entries) };
    }
    case 'appendEntriesReply': {
      const kind = message.refused ? 'refused' : 'acknowledged';
      const { index } = message.lastPosition;
      return { kind, term, round: message.round, entries: 0, index };
    }
    case 'removalNotice':
      return { kind: 'removal', term, round: 0, entries: 0, index: message.position.index };
    case 'exclusionNotice':
      return { kind: 'removal', term, round: 0, entries: 0, index: message.lastPosition.index };
    case 'snapshot':
    case 'timeoutNow':
      return { kind: message.type, term, round: 0, entries: 0, index: 0 };
  }
}

interface Kind {
  readonly name: string;
  /** A path around the current point, in relative commands. */
  readonly shape: string;
  /** Frequent and of little interest: the diagram has only a faint line for it. */
  readonly isRoutine?: true;
}

const circle = 'm-3.5 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0z';
const square = 'm-7-4q0-3 3-3h8q3 0 3 3v8q0 3-3 3h-8q-3 0-3-3z';

/** In the order of the legend. */
export const kinds: Readonly<Record<MessageKind, Kind>> = {
  voteCall: { name: 'asks for a vote', shape: 'm0-8 8 8-8 8-8-8z' },
  voteGranted: { name: 'votes', shape: 'm0-8 8 14h-16z' },
  voteDenied: { name: 'does not vote', shape: 'm0 8 8-14h-16z' },
  append: { name: 'sends entries', shape: square },
  refused: { name: 'has other entries', shape: 'm-5-5h10v10h-10zm0 10 10-10' },
  snapshot: { name: 'sends a snapshot', shape: 'm0-9 8 5v8l-8 5-8-5v-8z' },
  timeoutNow: { name: 'take over', shape: 'm8 0-14 8v-16z' },
  removal: { name: 'you are removed', shape: 'm-8-4h16v8h-16z' },
  heartbeat: { name: 'still leads', shape: circle, isRoutine: true },
  acknowledged: { name: 'has it', shape: circle, isRoutine: true },
  preVoteCall: { name: 'would you vote for me?', shape: 'm0-6 6 6-6 6-6-6z', isRoutine: true },
  preVoteGranted: { name: 'would vote', shape: 'm0-6 6 11h-12z', isRoutine: true },
};

export const kindNames = Object.keys(kinds) as readonly MessageKind[];

export function describe({ kind, term, index, entries, count = 1 }: MessageSummary): string {
  const details: Partial<Record<MessageKind, string>> = {
    append: `, ${entries === 1 ? 'entry' : `${entries} entries up to`} ${index}`,
    acknowledged: `, on disk up to entry ${index}`,
    voteCall: `, its log ends at entry ${index}`,
    refused: `, logs match up to entry ${index} at most`,
  };
  return `${count > 1 ? `${count} × ` : ''}${kinds[kind].name}, term ${term}${details[kind] ?? ''}`;
}
