/** The texts of a recorded turn: its inputs as JSON, and a summary of its actions. */
import type { Action, StorageAction } from '../../lib/action.js';
import type { LogEntries } from '../../lib/entries.js';
import { lastIndex } from '../../lib/entries.js';
import type { ClockGap, Input, Trial } from '../../lib/input.js';
import type { AppendEntriesCall, AppendEntriesReply, Message } from '../../lib/message.js';
import type { LogPosition } from '../../lib/position.js';
import type { TextWriter } from './text-writer.js';
import { textOf } from './text-writer.js';

/** Commands are their sizes in bytes. Snapshots have no data. */
export type RecordedInput = Input<number, null>;

type SizeOf<C> = (command: C) => number;

/** Writes a `RecordedInput`. Frequent inputs have templates, which is faster. */
export function writeInput<C>(json: TextWriter, input: Input<C>, sizeOf: SizeOf<C>): void {
  switch (input.type) {
    case 'persisted':
      if (input.skippedSnapshot !== undefined) break;
      return json.add`{"type":"persisted","sequence":${input.sequence}}`;
    case 'readRequested':
      return json.add`{"type":"readRequested","reads":${input.reads}}`;
    case 'proposed':
      json.add`{"type":"proposed","proposal":${input.proposal},"commands":`;
      writeSizes(json, input.commands, sizeOf);
      if (input.trial !== undefined) writeTrial(json, input.trial);
      return json.add`}`;
    case 'received': {
      const { message } = input;
      if (message.type === 'appendEntriesReply' && !message.refused)
        return writeReply(json, message);
      if (message.type !== 'appendEntriesCall') break;
      const { terms, configs } = message.entries;
      if (terms.length + configs.length === 0) return writeCall(json, message, sizeOf);
      break;
    }
    default:
  }
  json.add([JSON.stringify(withoutValues(input, sizeOf))]);
}

function writeTrial(json: TextWriter, { position, follows }: Trial): void {
  json.add`,"trial":{"position":{"term":${position.term},"index":${position.index}}`;
  if (follows === undefined) json.add`}`;
  else json.add`,"follows":${follows}}`;
}

function writeReply(json: TextWriter, reply: AppendEntriesReply): void {
  const { from, term, round, generation, lastPosition: last } = reply;
  // As in the core: an encoding of the user may leave it out.
  const priority = reply.priority ?? 1;
  json.add`{"type":"received","message":{"type":"appendEntriesReply","from":"${from}",\
"term":${term},"round":${round},"generation":${generation},"priority":${priority},\
"refused":false,"lastPosition":{"term":${last.term},"index":${last.index}}`;
  endMessage(json, reply);
}

function endMessage(json: TextWriter, { clusterId }: Message): void {
  if (clusterId === undefined) json.add`}}`;
  else json.add`,"clusterId":${clusterId}}}`;
}

function writeCall<C>(json: TextWriter, call: AppendEntriesCall<C>, sizeOf: SizeOf<C>): void {
  const { from, term, round, commitIndex, triedAfter, initialDigest } = call;
  const { prevPosition: prev, length, commands } = call.entries;
  json.add`{"type":"received","message":{"type":"appendEntriesCall","from":"${from}",\
"term":${term},"round":${round},"commitIndex":${commitIndex},"entries":{"terms":[],"configs":[],\
"prevPosition":{"term":${prev.term},"index":${prev.index}},"length":${length},"commands":`;
  writeSizes(json, commands, sizeOf);
  json.add`}`;
  if (triedAfter !== undefined) json.add`,"triedAfter":${triedAfter}`;
  if (initialDigest !== undefined) json.add`,"initialDigest":${initialDigest}`;
  endMessage(json, call);
}

function writeSizes<C>(
  json: TextWriter,
  commands: LogEntries<C>['commands'],
  sizeOf: SizeOf<C>,
): void {
  if (commands === null) json.add`null`;
  else if (commands.length === 1 && commands[0] !== undefined) json.add`[${sizeOf(commands[0])}]`;
  else json.add([JSON.stringify(sizesOf(commands, sizeOf))]);
}

function withoutValues<C>(input: Input<C>, sizeOf: SizeOf<C>): Input {
  switch (input.type) {
    case 'received': {
      const { message } = input;
      if (message.type !== 'appendEntriesCall') return { type: 'received', message };
      const entries = withSizes(message.entries, sizeOf);
      return { type: 'received', message: { ...message, entries } };
    }
    case 'snapshotReceived':
      return { ...input, snapshot: { ...input.snapshot, data: null } };
    case 'snapshotTaken':
      return { ...input, data: null };
    case 'minimumElapsed':
      return Object.assign({ minimums: (input as ClockGap).minimums }, input);
    default:
      return input;
  }
}

export function withSizes<C>(entries: LogEntries<C>, sizeOf: SizeOf<C>): LogEntries<number> {
  return { ...entries, commands: entries.commands && sizesOf(entries.commands, sizeOf) };
}

function sizesOf<C>(
  commands: readonly (C | undefined)[],
  sizeOf: SizeOf<C>,
): (number | undefined)[] {
  return commands.map((command) => (command === undefined ? undefined : sizeOf(command)));
}

/** A short text of the actions of a turn, with all numbers that matter to other nodes. */
export function summaryOf(actions: readonly Action[]): string {
  return textOf((text) => writeSummary(text, actions));
}

/** A short text of a message, with all its fields but the commands. */
export function textOfMessage(message: Message): string {
  return textOf((text) => writeMessage(text, message));
}

export function writeSummary(text: TextWriter, actions: readonly Action[]): void {
  for (const action of actions) {
    if (action !== actions[0]) text.add`, `;
    writeAction(text, action);
  }
}

function writeAction(text: TextWriter, action: Action): void {
  switch (action.type) {
    case 'setElectionTimeout':
      return text.add`start timer`;
    case 'roleChanged': {
      const { role, currentTerm, leaderId } = action;
      return text.add`${role} in term ${currentTerm}, leader ${leaderId ?? 'unknown'}`;
    }
    case 'sendMessage':
    case 'broadcastMessage':
      text.add`send `;
      writeMessage(text, action.message);
      if (action.type === 'sendMessage') return text.add` to ${action.to}`;
      text.add` to`;
      for (const id of action.to) text.add` ${id}`;
      return;
    case 'installSnapshot':
      return text.add`send snapshot ${action.snapshot.position.index} to ${action.to}`;
    case 'persist':
      return writePersist(text, action);
    case 'apply':
      return text.add`apply ${action.entries.prevPosition.index + 1}-${lastIndex(action.entries)}`;
    case 'restore':
      return text.add`restore ${action.snapshot.position.index}`;
    case 'accepted':
      return text.add`accept at ${action.firstPosition.index}`;
    case 'rejected':
      return text.add`reject: ${action.reason}`;
    case 'transferred':
      return text.add`transferred to ${action.leaderId}`;
    case 'readReady':
      return text.add`answer ${action.reads.length} reads at ${action.index}`;
    case 'readRefused':
      return text.add`refuse ${action.reads.length} reads: ${action.reason}`;
    case 'committed':
      return text.add`commit ${action.commitIndex}`;
    case 'configChanged':
      return text.add`members ${action.config.voters.join(' ')} at ${action.index}`;
    case 'dropped':
      return text.add`drop from ${action.from ?? 'unknown'}: ${action.reason}`;
    case 'logReported':
    case 'statusChanged':
      // `raft` adds these to the actions of a node, so no recorded turn has them.
      return;
  }
}

function writePersist(text: TextWriter, action: StorageAction): void {
  const { sequence, hardState, entries, snapshot } = action;
  text.add`write ${sequence}:`;
  if (hardState) text.add` vote ${hardState.currentTerm} ${hardState.votedFor ?? 'none'}`;
  if (entries) text.add` entries ${entries.prevPosition.index + 1}-${lastIndex(entries)}`;
  if (snapshot) text.add` snapshot ${snapshot.position.index}`;
}

function writeMessage(text: TextWriter, message: Message): void {
  const { type, term } = message;
  switch (message.type) {
    case 'appendEntriesCall': {
      const { round, entries, commitIndex } = message;
      const { prevPosition: prev } = entries;
      return text.add`appendEntriesCall ${term}.${round} ${prev.index + 1}-${lastIndex(entries)} \
after ${prev.index}/${prev.term} c${commitIndex}`;
    }
    case 'appendEntriesReply': {
      const { round, refused, lastPosition: last } = message;
      const outcome = refused ? 'refused' : 'up to';
      return text.add`appendEntriesReply ${term}.${round} ${outcome} ${last.index}/${last.term}`;
    }
    case 'preVoteCall':
      return text.add`${type} ${term} last ${textOfPosition(message.lastPosition)}`;
    case 'requestVoteCall': {
      const transfer = message.isTransfer ? ' transfer' : '';
      return text.add`${type} ${term}${transfer} last ${textOfPosition(message.lastPosition)}`;
    }
    case 'requestVoteReply':
      return text.add`${type} ${term} ${message.voteGranted ? 'yes' : 'no'}`;
    case 'removalNotice':
      return text.add`${type} ${term} at ${textOfPosition(message.position)}`;
    case 'exclusionNotice':
      return text.add`${type} ${term} ${message.reason}`;
    default:
      return text.add`${type} ${term}`;
  }
}

const textOfPosition = ({ term, index }: LogPosition): string => `${index}/${term}`;
