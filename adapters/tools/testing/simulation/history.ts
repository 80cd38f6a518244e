/** The events of one run: always as a digest, and as text only when a violation is reported. */
import type { ClusterConfig, LogPosition, Message, Snapshot } from '../../../../lib/index.js';
import { lastIndex } from '../../../../lib/index.js';
import type { SimulatedAction, SimulatedInput } from '../invariants/checker.js';
import type { VirtualTime } from './node-time.js';

/** One event of a run. */
export interface HistoryLine {
  readonly timeMs: number;
  /** Null: the event concerns the whole cluster. */
  readonly node: string | null;
  /** One letter, for the diagram. */
  readonly mark: string;
  readonly text: string;
}

type HistoryEvent = Omit<HistoryLine, 'text'> & { readonly describe: () => string };

export class History {
  readonly digest = new Digest();
  private readonly events: HistoryEvent[] = [];

  constructor(
    private readonly time: VirtualTime,
    /** False keeps only the digest, which is much faster. */
    private readonly keepsEvents: boolean,
  ) {}

  /** `describe` is called later, or never: it must not depend on mutable state. */
  add(node: string | null, mark: string, describe: () => string): void {
    const timeMs = this.time.now;
    this.digest.add(Math.round(timeMs * 1000));
    this.digest.add(mark.charCodeAt(0));
    if (this.keepsEvents) this.events.push({ timeMs, node, mark, describe });
  }

  get lines(): HistoryLine[] {
    return this.events.map(({ describe, ...event }) => ({ ...event, text: describe() }));
  }
}

/** A 64-bit hash of all events of a run. Integers only: it is equal on every engine. */
export class Digest {
  private first = 0x811c9dc5;
  private second = 0x1b873593;

  /** Adds the lower 32 bits of an integer. */
  add(value: number): void {
    this.first = Math.imul(this.first ^ value, 0x01000193);
    this.first ^= this.first >>> 13;
    this.second = Math.imul(this.second ^ value, 0x85ebca6b);
    this.second ^= this.second >>> 16;
  }

  addBytes(bytes: Uint8Array): void {
    let { first } = this;
    for (const byte of bytes) first = Math.imul(first ^ byte, 0x01000193);
    this.first = first;
    this.add(bytes.length);
  }

  /** 16 hexadecimal digits. */
  get text(): string {
    const hex = (part: number): string => (part >>> 0).toString(16).padStart(8, '0');
    return hex(this.first) + hex(this.second);
  }
}

/** A 32-bit hash. */
export function hashBytes(bytes: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (const byte of bytes) hash = Math.imul(hash ^ byte, 0x01000193);
  return hash ^ (hash >>> 15);
}

function describePosition({ term, index }: LogPosition): string {
  return `index ${index} of term ${term}`;
}

export function describeConfig({ voters, newVoters, nonVoters }: ClusterConfig): string {
  const joint = newVoters.length > 0 ? ` → ${newVoters.join()}` : '';
  const others = nonVoters.length > 0 ? `, non-voters ${nonVoters.join()}` : '';
  return `{${voters.join()}${joint}${others}}`;
}

export function describeMessage(message: Message<Uint8Array>): string {
  const start = `receives ${message.type} from ${message.from} in term ${message.term}`;
  switch (message.type) {
    case 'preVoteCall':
      return `${start}, last entry ${describePosition(message.lastPosition)}`;
    case 'preVoteReply':
      return `${start}: granted`;
    case 'requestVoteCall': {
      const purpose = message.isTransfer ? ' for a transfer' : '';
      return `${start}${purpose}, last entry ${describePosition(message.lastPosition)}`;
    }
    case 'requestVoteReply':
      return `${start}: ${message.voteGranted ? 'granted' : 'not granted'}`;
    case 'appendEntriesCall': {
      const { entries, commitIndex, round } = message;
      const first = entries.prevPosition.index + 1;
      const range = entries.length === 0 ? 'none' : `${first} to ${lastIndex(entries)}`;
      const previous = describePosition(entries.prevPosition);
      return `${start}, round ${round}: entries ${range} after ${previous}, commit ${commitIndex}`;
    }
    case 'appendEntriesReply': {
      const result = message.refused ? 'refused, try' : 'matches up to';
      const last = describePosition(message.lastPosition);
      return `${start}, round ${message.round}: ${result} ${last}`;
    }
    case 'exclusionNotice':
      return `${start}: ${message.reason}`;
    case 'removalNotice':
      return `${start}: removed by ${describePosition(message.position)}`;
    case 'timeoutNow':
      return start;
  }
}

export function describeSnapshot(from: string, term: number, { position }: Snapshot): string {
  return `receives a snapshot up to ${describePosition(position)} from ${from} in term ${term}`;
}

type Event = readonly [mark: string, describe: () => string];

/** The event of an input, or null. The network adds those of messages. */
export function eventOfInput(input: SimulatedInput): Event | null {
  switch (input.type) {
    case 'timedOut':
      return ['t', () => 'times out'];
    case 'persisted':
      return ['w', () => `has written up to ${input.sequence}`];
    case 'snapshotTaken':
      return ['s', () => `takes a snapshot at ${input.index}`];
    default:
      return null;
  }
}

export function eventOfAction(action: SimulatedAction): Event | null {
  switch (action.type) {
    case 'roleChanged': {
      const { role, currentTerm, leaderId } = action;
      const mark = { follower: 'F', candidate: 'C', leader: 'L' }[role];
      const leader = leaderId === null ? '' : `, leader ${leaderId}`;
      return [mark, () => `${role} in term ${currentTerm}${leader}`];
    }
    case 'configChanged':
      return ['M', () => `configuration ${describeConfig(action.config)} at ${action.index}`];
    case 'committed':
      return ['c', () => `commits up to ${action.commitIndex}`];
    default:
      return null;
  }
}
