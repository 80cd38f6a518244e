/**
 * Summaries of bounded size for the dashboard: messages, load, the end of the log, and the progress
 * of the followers.
 */
import type { StorageAction } from '../../../lib/action.js';
import type { Recovered } from '../../../lib/config.js';
import type { LogEntries } from '../../../lib/entries.js';
import { entryAt, lastIndex, lastPosition, termAt } from '../../../lib/entries.js';
import type { AppendEntriesCall, AppendEntriesReply } from '../../../lib/message.js';
import type { LogIndex, LogPosition, NodeGeneration, NodeId, Term } from '../../../lib/position.js';
import { origin } from '../../../lib/position.js';
import type { Batch } from '../../replica/operators/unloading.js';
import type { MessageSummary } from '../../views/message-kinds.js';
import type { Load, LogCell, LogTail, MessagesSeen, PeerProgress } from './protocol.js';

/** Maximum number of groups per frame; more are only counted. */
const maxGroups = 128;

type Group = { -readonly [K in keyof MessagesSeen]: MessagesSeen[K] };

/** Groups the messages of a frame by kind, term and peers. */
export class MessageGroups {
  private readonly groups = new Map<string, Group>();
  private omitted = 0;

  add(
    type: 'sent' | 'received',
    at: number,
    peers: readonly NodeId[],
    summary: MessageSummary & { readonly round: number },
  ): void {
    const { kind, term, round, entries, index } = summary;
    const key = `${type} ${kind} ${term} ${peers.join()}`;
    const group = this.groups.get(key);
    if (group !== undefined) {
      group.count += 1;
      group.rounds = [group.rounds[0], round];
      group.entries += entries;
      group.index = index;
    } else if (this.groups.size < maxGroups) {
      const rounds = [round, round] as const;
      this.groups.set(key, { type, at, kind, peers, term, count: 1, rounds, entries, index });
    } else {
      this.omitted += 1;
    }
  }

  take(): { readonly events: readonly MessagesSeen[]; readonly omitted: number } {
    const events = [...this.groups.values()];
    const { omitted } = this;
    this.groups.clear();
    this.omitted = 0;
    return { events, omitted };
  }
}

/** Response times that are kept between two status frames. */
const maxSamples = 512;

export const noLoad: Load = Object.freeze({
  ...{ elapsedMs: 0, answered: 0, failed: 0 },
  ...{ medianMs: null, p99Ms: null },
});

/** Counts requests, and samples their response times. */
export class LoadMeter {
  private answered = 0;
  private failed = 0;
  private readonly samples = new Float64Array(maxSamples);
  private since = performance.now();

  add(elapsedMs: number, isFailed: boolean): void {
    // Reservoir sampling: every request has the same probability to be in the sample.
    const at = this.answered < maxSamples ? this.answered : this.randomInteger(this.answered);
    if (at < maxSamples) this.samples[at] = elapsedMs;
    this.answered += 1;
    if (isFailed) this.failed += 1;
  }

  /** Returns the load since the last call. */
  take(): Load {
    const { answered, failed } = this;
    const now = performance.now();
    const elapsedMs = now - this.since;
    const sorted = this.samples.slice(0, Math.min(answered, maxSamples)).sort();
    const at = (part: number): number | null => {
      const value = sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))];
      return value === undefined ? null : rounded(value);
    };
    this.answered = this.failed = 0;
    this.since = now;
    return { elapsedMs: rounded(elapsedMs), answered, failed, medianMs: at(0.5), p99Ms: at(0.99) };
  }

  private randomInteger(below: number): number {
    return Math.floor(Math.random() * (below + 1));
  }
}

function rounded(ms: number): number {
  return Math.round(ms * 100) / 100;
}

const maxCells = 24;

/** The latest entries of the log. Cheap enough to maintain without a subscriber. */
export class RecentLog {
  private last: LogPosition = origin;
  private snapshot: LogIndex = 0;
  private cells: LogCell[] = [];

  constructor({ snapshot, entries }: Pick<Recovered<Batch>, 'snapshot' | 'entries'>) {
    if (snapshot !== null) this.startAt(snapshot.position);
    if (entries !== null) this.replaceAfter(entries);
  }

  get tail(): LogTail {
    return { last: this.last, snapshot: this.snapshot, entries: this.cells };
  }

  /** Applies the snapshot first, in the same order as the storage. */
  onPersist({ snapshot, entries }: StorageAction<Batch>): void {
    if (snapshot !== null) {
      const { position } = snapshot;
      if (position.index > this.last.index || this.contradicts(position)) this.startAt(position);
      this.snapshot = position.index;
    }
    if (entries !== null) this.replaceAfter(entries);
  }

  private contradicts({ index, term }: LogPosition): boolean {
    return this.cells.some((cell) => cell.index === index && cell.term !== term);
  }

  private startAt(position: LogPosition): void {
    this.cells = [];
    this.last = position;
    this.snapshot = position.index;
  }

  private replaceAfter(entries: LogEntries<Batch>): void {
    const { index } = entries.prevPosition;
    while ((this.cells.at(-1)?.index ?? 0) > index) this.cells.pop();
    this.last = lastPosition(entries);
    const end = lastIndex(entries);
    const start = Math.max(index, end - maxCells);
    // Drop cells that are not adjacent to the new entries.
    if (this.cells.at(-1)?.index !== start) this.cells = [];
    for (let at = start + 1; at <= end; at += 1) this.cells.push(cellOf(entries, at));
    while (this.cells.length > maxCells) this.cells.shift();
  }
}

function cellOf(entries: LogEntries<Batch>, index: LogIndex): LogCell {
  const entry = entryAt(entries, index);
  const bytes = entry?.type === 'command' ? (entry.command?.length ?? 0) : 0;
  return { index, term: termAt(entries, index) ?? 0, type: entry?.type ?? 'command', bytes };
}

interface Peer {
  term: Term;
  matchIndex: LogIndex;
  nextIndex: LogIndex;
  generation: NodeGeneration | null;
}

/** Derives `matchIndex` and `nextIndex` of the followers (Figure 2) from the leader's messages. */
export class Progress {
  private readonly byId = new Map<NodeId, Peer>();

  get peers(): readonly PeerProgress[] {
    return [...this.byId]
      .map(([id, { matchIndex, nextIndex }]) => ({ id, matchIndex, nextIndex }))
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  onCall(to: readonly NodeId[], { term, entries }: AppendEntriesCall): void {
    const nextIndex = lastIndex(entries) + 1;
    for (const id of to) {
      const peer = this.byId.get(id);
      if (peer?.term === term) peer.nextIndex = nextIndex;
      else this.byId.set(id, { term, matchIndex: 0, nextIndex, generation: null });
    }
  }

  onReply({ from, term, refused, generation, lastPosition }: AppendEntriesReply): void {
    const peer = this.byId.get(from);
    if (peer?.term !== term) return;
    // The follower has restarted and must acknowledge its log again.
    if (peer.generation !== generation) peer.matchIndex = 0;
    peer.generation = generation;
    if (refused) return;
    peer.matchIndex = Math.max(peer.matchIndex, lastPosition.index);
    peer.nextIndex = Math.max(peer.nextIndex, peer.matchIndex + 1);
  }

  clear(): void {
    this.byId.clear();
  }
}
