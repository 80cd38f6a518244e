/**
 * Stands between the channel and the node, and knows who is online. It adds the history to each
 * frame, and drops the frames of other histories. Members also send announcements through it, with
 * which they ask to join or to leave.
 */
import type { Observable } from 'rxjs';
import { map, Subject } from 'rxjs';
import * as v from 'valibot';
import { ConfigError } from '../../lib/config.js';
import type { NodeId } from '../../lib/position.js';
import { frameVersion } from '../network/channel/frames.js';
import type { Channel, Listener, PeerChannel } from '../network/channel/options.js';
import { isAbout } from './about.js';
import type { Identity } from './identity.js';
import { idPattern } from './identity.js';
import { awayTicks, lagTicks, maxAboutBytes, maxMembers, offlineTicks } from './limits.js';

const id = v.pipe(
  v.string(),
  v.check((text) => idPattern.test(text)),
);
const envelopeSchema = v.looseObject({ cluster: v.string(), from: id, history: v.nullable(id) });
const announcementSchema = v.looseObject({
  about: v.pipe(v.string(), v.maxLength(maxAboutBytes), v.check(isAbout)),
  isLeaving: v.boolean(),
  isLeader: v.boolean(),
  lacksMajority: v.boolean(),
  appliedIndex: v.number(),
  lastPosition: v.looseObject({ term: v.number(), index: v.number() }),
  /** The newest version of its reducer, and the fingerprint of its `initialState`. */
  version: v.number(),
  initial: v.number(),
  /** A leader lists the members, except during a change of them. */
  members: v.nullable(v.pipe(v.array(id), v.maxLength(maxMembers))),
});

export type Announcement = v.InferOutput<typeof announcementSchema>;
export type Program = Pick<Announcement, 'version' | 'initial'>;

/** Whether the two members would compute different states from the same log. */
export function startsElsewhere(one: Program, other: Program): boolean {
  return one.version === other.version && one.initial !== other.initial;
}

interface Peer {
  readonly history: string | null;
  readonly announcement: Announcement;
  /** The tick of its last frame. */
  readonly seenAt: number;
}

/** Leaves room for pages that are refused, or belong to another history. */
const maxPeers = 8 * maxMembers;

export class Presence {
  /** Emits after each tick, and each announcement of another member. */
  readonly changed$ = new Subject<void>();
  private readonly peers = new Map<NodeId, Peer>();
  private ticks = 0;
  /** The applied index of this member at the last ticks, the oldest first. */
  private applied: readonly number[] = [];
  private channel: Channel | undefined;
  private toNode: Listener | undefined;

  constructor(
    private readonly name: string,
    private readonly identity: Identity,
    private readonly own: () => Announcement,
  ) {}

  /** The last announcements of this member, and of the online members and newcomers. */
  get online(): ReadonlyMap<NodeId, Announcement> {
    const online = new Map([[this.identity.id, this.own()]]);
    for (const [id, peer] of this.peers) {
      if (this.isRecent(peer) && !this.isRival(peer.history)) online.set(id, peer.announcement);
    }
    return online;
  }

  /** Until then, a member may only seem offline, because this one has just started. */
  get hasListened(): boolean {
    return this.ticks >= offlineTicks;
  }

  get hasRival(): boolean {
    return [...this.peers.values()].some(
      (peer) => this.isRecent(peer) && this.isRival(peer.history),
    );
  }

  /** Whether the member has been silent for long, or has gone to another history. */
  isAway(id: NodeId): boolean {
    const peer = this.peers.get(id);
    return peer === undefined ? this.ticks > awayTicks : this.isRival(peer.history);
  }

  /** A member that keeps up with this one has announced at least this applied index. */
  get recentIndex(): number {
    return this.applied[0] ?? 0;
  }

  announce(): void {
    const envelope = { cluster: this.name, from: this.identity.id, type: 'announcement' };
    try {
      this.channel?.postMessage({ ...envelope, ...this.own() });
    } catch {
      // The connection is lost. The next one begins with an announcement.
    }
  }

  onTick(): void {
    this.ticks += 1;
    this.applied = [...this.applied, this.own().appliedIndex].slice(-lagTicks);
    for (const [from, { seenAt }] of this.peers) {
      if (this.ticks - seenAt <= awayTicks) continue;
      this.peers.delete(from);
      // As after a restart of that peer, the network frees what it holds for it.
      const hello = { rxraft: frameVersion, cluster: this.name, from, to: [], type: 'hello' };
      this.toNode?.({ data: hello });
    }
    this.announce();
    this.changed$.next();
  }

  /** The channels for the node. */
  around(channels: Observable<PeerChannel>): Observable<PeerChannel> {
    return channels.pipe(
      map((each) => {
        if (each.peer === null) return { ...each, channel: this.wrap(each.channel) };
        throw new ConfigError('channels', 'a room needs one channel to all members: omit peer');
      }),
    );
  }

  private wrap(inner: Channel): Channel {
    const onMessage: Listener = ({ data }) => this.onFrame(data);
    return (this.channel = {
      postMessage: (frame: object) =>
        inner.postMessage({ ...frame, history: this.identity.history }),
      addEventListener: (type, listener) => {
        if (type !== 'message') return;
        this.toNode = listener;
        inner.addEventListener(type, onMessage);
      },
      removeEventListener: (type) => {
        if (type === 'message') inner.removeEventListener(type, onMessage);
      },
      start: () => {
        inner.start?.();
        this.announce();
      },
    });
  }

  private onFrame(data: unknown): void {
    const { identity, peers } = this;
    if (!v.is(envelopeSchema, data) || data.cluster !== this.name) return;
    const { history, ...frame } = data;
    const { from, type, to } = frame;
    if (from === identity.id) return;
    const isAnnouncement = type === 'announcement' && v.is(announcementSchema, frame);
    const announcement = isAnnouncement ? frame : peers.get(from)?.announcement;
    if (announcement !== undefined && (peers.has(from) || peers.size < maxPeers)) {
      peers.set(from, { history, announcement, seenAt: this.ticks });
    }
    if (isAnnouncement) return this.changed$.next();
    if (type === 'hello') this.announce();
    // A newcomer belongs to the first room that adds it.
    if (Array.isArray(to) && to.includes(identity.id)) identity.history ??= history;
    if (history !== null && history === identity.history) this.toNode?.({ data: frame });
  }

  private isRecent({ seenAt }: Peer): boolean {
    return this.ticks - seenAt <= offlineTicks;
  }

  private isRival(history: string | null): boolean {
    const own = this.identity.history;
    return history !== null && own !== null && history !== own;
  }
}
