/**
 * Warns on the console when a fault of a network repeats and blocks progress. Raft tries again
 * without end, so a network without `onEvent` would otherwise stall in silence. A fault is said
 * once for each peer, and a silence once for each outage. This sets no timer: Raft keeps sending.
 */
import type { OperatorFunction, SchedulerLike } from 'rxjs';
import { pipe, tap, VirtualTimeScheduler } from 'rxjs';
import type { NetworkAction } from '../../lib/action.js';
import type { NetworkInput } from '../../lib/input.js';
import type { Message } from '../../lib/message.js';
import type { LogIndex, NodeId } from '../../lib/position.js';
import { isInDiagram } from '../clock/turn-scheduler.js';
import { stripControlChars } from '../codec/text.js';
import { errorMessage } from '../errors.js';
import type { NetworkEvent } from './network.js';

/** A fault counts as lasting if it occurs this often while the follower gets no new entry. */
const repetitions = 3;

const silenceMs = 10_000;

/** A snapshot can take some seconds, and a follower refuses each heartbeat meanwhile. */
const refusing = { ms: 20_000, calls: 20 };

/** On a shared channel, each frame can name another sender. */
const maxPeers = 64;

interface FaultSettings {
  readonly id: NodeId;
  readonly scheduler: SchedulerLike;
  readonly onEvent?: Reports['onEvent'] | undefined;
}

/** Where a network reports to. */
export interface Reports {
  readonly onEvent: (event: NetworkEvent) => void;
  /** A snapshot can't be encoded or is too large, so each later try would fail too. */
  readonly onUnsendable?: (error: unknown) => void;
}

type Network<C, S> = OperatorFunction<NetworkAction<C, S>, NetworkInput<C, S>>;

/**
 * Returns the network that `create` makes. A program with `onEvent` reports faults itself.
 * `silenceCauses` says what to check if no peer answers on this kind of network.
 */
export function withWarnings<C, S>(
  settings: FaultSettings,
  silenceCauses: string,
  create: (reports: Reports) => Network<C, S>,
): Network<C, S> {
  if (settings.onEvent !== undefined) return create({ onEvent: settings.onEvent });
  const faults = new LastingFaults(settings, silenceCauses);
  const network = create({
    onEvent: (event) => faults.onEvent(event),
    onUnsendable: (error) => faults.onUnsendable(error),
  });
  const watched = pipe(
    tap<NetworkAction<C, S>>((action) => {
      if (action.type === 'installSnapshot') return;
      faults.onSent(action.type === 'sendMessage' ? [action.to] : action.to, action.message);
    }),
    network,
    tap((input) => {
      if (input.type === 'received') faults.onReceived(input.message);
    }),
  );
  // Keeps the `streams` of the network.
  return Object.assign(watched, network);
}

/** The replication between this node and one peer, since the follower's log has last grown. */
interface Replication {
  readonly index: LogIndex;
  /** The calls that the follower has refused, and the time of the first. */
  refusals: number;
  refusedAt: number;
  faults: number;
  /** The first frame that this node has dropped. */
  drop?: { readonly at: number; readonly text: string };
}

class LastingFaults {
  private readonly peers = new Map<NodeId, Replication>();
  /** The receivers of this node's messages, since a message has last arrived. */
  private readonly unanswered = new Set<NodeId>();
  private silentMs = 0;
  private sentAt = 0;
  private lastCause: string | null = null;
  private isUnsendable = false;
  /** The peers that a warning has named, apart from a silence. */
  private readonly named = new Set<NodeId>();

  constructor(
    private readonly settings: FaultSettings,
    private readonly silenceCauses: string,
  ) {}

  onUnsendable(error: unknown): void {
    if (this.isUnsendable) return;
    this.isUnsendable = true;
    console.warn(
      `rxraft: ${this.settings.id} can't send its snapshot (${errorMessage(error)}), so a node ` +
        'stays behind. See the options snapshots and maxSnapshotBytes of its network',
    );
  }

  onSent(to: readonly NodeId[], message: Message): void {
    const now = this.settings.scheduler.now();
    const before = this.silentMs;
    // A pause of this process is no silence of the peers.
    if (this.unanswered.size > 0) this.silentMs += Math.min(now - this.sentAt, silenceMs / 2);
    this.sentAt = now;
    for (const peer of to) {
      if (this.unanswered.size < maxPeers) this.unanswered.add(peer);
      this.onMessage(peer, message);
    }
    if (before >= silenceMs || this.silentMs < silenceMs) return;
    const peers = [...this.unanswered].join(' or ');
    this.warn(
      `has had no answer from ${peers} for 10 seconds${this.causeText}. ${this.silenceCauses}`,
    );
  }

  onReceived(message: Message): void {
    this.endSilence();
    this.onMessage(message.from, message);
  }

  onEvent(event: NetworkEvent): void {
    if (event.type === 'disconnected') {
      this.lastCause = `${event.to} at ${event.address}: ${event.cause}`;
    } else if (event.type === 'transferFailed' && !this.isUnsendable) {
      const text = `can't get its snapshot to ${event.to} (${printable(event.cause)})`;
      this.onFault(event.to, `${text}, so that node stays behind. ${transferCauses}`);
    } else if (event.type === 'dropped') {
      const fault = `drops what ${event.from} sends (${printable(event.cause)}), and stays behind`;
      const text = `${fault}. ${dropCauses[event.reason]}`;
      this.endSilence();
      this.replicationWith(event.from).drop ??= { at: this.settings.scheduler.now(), text };
      this.onFault(event.from, text);
    } else if (event.type === 'refused') {
      this.lastCause = `it has refused ${event.from ?? 'a sender'}: ${event.reason}`;
      if (event.reason === 'malformed') this.onUnreadable();
    }
  }

  /** Other traffic on a shared channel is unreadable too. It counts only while entries are lost. */
  private onUnreadable(): void {
    for (const [peer, { refusals }] of this.peers) {
      if (refusals === 0) continue;
      const text = `gets unreadable frames, and no entries pass between it and ${peer}`;
      this.onFault(peer, `${text}. The channel must pass on each text unchanged and in order`);
    }
  }

  private get causeText(): string {
    return this.lastCause === null ? '' : ` (${printable(this.lastCause)})`;
  }

  private endSilence(): void {
    if (this.unanswered.size > 0) this.unanswered.clear();
    this.silentMs = 0;
  }

  private onMessage(peer: NodeId, message: Message): void {
    if (message.type !== 'appendEntriesReply') return;
    const known = this.replicationWith(peer);
    const { refused, lastPosition } = message;
    if (!refused && lastPosition.index > known.index) this.restart(peer, lastPosition.index);
    if (!refused) return;
    const now = this.settings.scheduler.now();
    known.refusals += 1;
    if (known.refusals === 1) known.refusedAt = now;
    // A channel repeats a dropped snapshot only after `stallTimeoutMs`, so refusals count as well.
    const { drop } = known;
    if (drop && now - drop.at >= silenceMs) this.warnOnce(peer, drop.text);
    const isStuck = known.refusals >= refusing.calls && now - known.refusedAt >= refusing.ms;
    if (!isStuck || message.from === peer) return;
    const text =
      `has asked ${peer} for missing entries for 20 seconds. Unless ${peer} is sending a large ` +
      `snapshot or reports a fault, this node's messages don't arrive${this.causeText}`;
    this.warnOnce(peer, `${text}. ${this.silenceCauses}`);
  }

  private onFault(peer: NodeId, text: string): void {
    const known = this.replicationWith(peer);
    known.faults += 1;
    if (known.faults >= repetitions) this.warnOnce(peer, text);
  }

  private warnOnce(peer: NodeId, text: string): void {
    if (this.named.has(peer) || this.named.size >= maxPeers) return;
    this.named.add(peer);
    this.warn(text);
  }

  private replicationWith(peer: NodeId): Replication {
    return this.peers.get(peer) ?? this.restart(peer, 0);
  }

  private restart(peer: NodeId, index: LogIndex): Replication {
    const replication = { index, refusals: 0, refusedAt: 0, faults: 0 };
    if (this.peers.size >= maxPeers && !this.peers.has(peer)) this.peers.clear();
    this.peers.set(peer, replication);
    if (index > 0) this.lastCause = null;
    return replication;
  }

  /** A diagram shows its faults on purpose. */
  private warn(text: string): void {
    const { id, scheduler } = this.settings;
    if (isInDiagram() || scheduler instanceof VirtualTimeScheduler) return;
    console.warn(`rxraft: ${id} ${text}`);
  }
}

const transferCauses =
  'All nodes need the same options snapshots and maxSnapshotBytes, and room on their disks';

const dropCauses = {
  malformed:
    'All nodes need the same codecs as commands and snapshots, and the same maxSnapshotBytes. ' +
    'Their decode gets a Uint8Array, not a Buffer',
  tooLarge: 'That is too large: all nodes need the same maxFrameBytes and maxSnapshotBytes',
  notStored: 'Check the codec snapshots of this node, and its disk',
  foreignSender: 'Give raft and its network the same id',
};

/** A cause can quote what a peer has sent. */
function printable(cause: string): string {
  return stripControlChars(cause.slice(0, 300));
}
