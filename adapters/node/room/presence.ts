/**
 * Stands between the channel and the node, and knows who is online. It adds the history to each
 * frame, and drops the frames of other histories. Members also send announcements through it, with
 * which they ask to join or to leave.
 */
import { map, Observable, Subject } from 'rxjs';
import * as v from 'valibot';
import { ConfigError, origin } from '../../../lib/index.js';
import type { NodeId } from '../../../lib/index.js';
import { frameVersion } from '../../network/internal.js';
import type { Channel, Listener, PeerChannel } from '../../network/internal.js';
import { isAbout } from './about.js';
import type { Identity } from './identity.js';
import { areRelated, idPattern } from './identity.js';
import {
  awayTicks,
  idleTicks,
  lagTicks,
  maxAboutBytes,
  maxMembers,
  offlineTicks,
} from './limits.js';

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
  /** A leader gives no vote to a member that announces 0. */
  appliedIndex: v.number(),
  /** Missing counts as true. */
  mayVote: v.optional(v.boolean()),
  /** It has left, and so is no rival: it changes sides by itself. */
  hasLeft: v.optional(v.boolean()),
  /** It has `create` and an empty store, and still looks for the room. */
  isFounding: v.optional(v.boolean()),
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

/** A new id for this member, in another history. */
export interface Newcomer {
  readonly id: NodeId;
  readonly history: string;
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
  /** The tick at which the link was made. Null while it is down. */
  private connectedAt: number | null = null;
  /** The last announcement and the online peers, and the tick at which either has changed. */
  private news = { text: '', at: 0 };
  private hasSent = false;
  private application: { readonly as: Newcomer; readonly onAdded: () => void } | null = null;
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

  /** For some ticks, nothing has changed: the log, the role, or who is online. */
  get isIdle(): boolean {
    return this.ticks - this.news.at >= offlineTicks && this.newsText === this.news.text;
  }

  get isConnected(): boolean {
    return this.connectedAt !== null;
  }

  /** After a restart of the relay, the other members also need time to connect again. */
  get isConnectionSettled(): boolean {
    return this.isConnectedFor(offlineTicks);
  }

  isConnectedFor(ticks: number): boolean {
    return this.connectedAt !== null && this.ticks - this.connectedAt >= ticks;
  }

  /** An online page belongs to a room, or is about to found one and has the lower id. */
  get seesRoom(): boolean {
    return [...this.peers].some(([id, peer]) => {
      const { hasLeft, isFounding } = peer.announcement;
      const hasRoom = peer.history === null ? isFounding && id < this.identity.id : !hasLeft;
      return hasRoom && this.isRecent(peer);
    });
  }

  /** A member that has left has no rival in a history that continues its own. */
  get hasRival(): boolean {
    const { hasLeft, history } = this.identity;
    return this.rivals.some((peer) => !hasLeft || !areRelated(peer.history, history));
  }

  /** An online page has a newer reducer, in this history or another. */
  get isOutdated(): boolean {
    const { version } = this.own();
    return [...this.peers.values()].some(
      (peer) => this.isRecent(peer) && peer.announcement.version > version,
    );
  }

  /**
   * The history that this member could join, or null. It has an online leader, whose log this
   * program can apply. One that is related to this member's history comes first.
   */
  get target(): string | null {
    const own = this.own();
    const histories = this.rivals
      .filter(({ announcement: each }) => each.isLeader && each.version <= own.version)
      .filter(({ announcement }) => !startsElsewhere(announcement, own))
      .map(({ history }) => history);
    return (
      histories.find((each) => areRelated(each, this.identity.history)) ?? histories[0] ?? null
    );
  }

  get isApplying(): boolean {
    return this.application !== null;
  }

  /** Also announces this member as that newcomer. Emits when a leader has added the newcomer. */
  applyAs(newcomer: Newcomer): Observable<Newcomer> {
    return new Observable((subscriber) => {
      this.application = { as: newcomer, onAdded: () => subscriber.next(newcomer) };
      this.announce();
      return () => (this.application = null);
    });
  }

  onLink(isConnected: boolean): void {
    this.connectedAt = isConnected ? (this.connectedAt ?? this.ticks) : null;
    this.changed$.next();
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
    const { id, history } = this.identity;
    const own = this.own();
    this.post(id, history, own);
    if (this.application === null) return;
    const { as } = this.application;
    const empty = { appliedIndex: 0, lastPosition: { ...origin }, members: null };
    this.post(as.id, as.history, { ...own, ...empty, isLeader: false, lacksMajority: false });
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
    if (this.isAnnouncementDue()) this.announce();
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

  /**
   * Each frame shows that its sender is online. So a member that sends others repeats only news,
   * for a few ticks, because a frame may be lost.
   */
  private isAnnouncementDue(): boolean {
    const text = this.newsText;
    if (text !== this.news.text) this.news = { text, at: this.ticks };
    const isSilent = !this.hasSent;
    this.hasSent = false;
    const isRepeated = (this.ticks - this.news.at) % idleTicks === 0;
    return isSilent || isRepeated || this.isApplying || !this.isIdle;
  }

  private get newsText(): string {
    const online = [...this.peers].filter(([, peer]) => this.isRecent(peer)).map(([id]) => id);
    return JSON.stringify([this.own(), online]);
  }

  private post(from: NodeId, history: string | null, announcement: Announcement): void {
    const envelope = { cluster: this.name, from, history, type: 'announcement' };
    try {
      this.channel?.postMessage({ ...envelope, ...announcement });
    } catch {
      // The connection is lost. The next one begins with an announcement.
    }
  }

  private wrap(inner: Channel): Channel {
    const onMessage: Listener = ({ data }) => this.onFrame(data);
    this.channel = inner;
    return {
      postMessage: (frame: object) => {
        this.hasSent = true;
        inner.postMessage({ ...frame, history: this.identity.history });
      },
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
    };
  }

  private onFrame(data: unknown): void {
    const { identity, peers, application } = this;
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
    if (type === 'hello') {
      this.news = { text: '', at: this.ticks };
      this.announce();
    }
    const isFor = (id: NodeId): boolean => Array.isArray(to) && to.includes(id);
    if (application !== null && isFor(application.as.id)) return application.onAdded();
    // A newcomer belongs to the first room that adds it.
    if (isFor(identity.id)) identity.history ??= history;
    if (history !== null && history === identity.history) this.toNode?.({ data: frame });
  }

  private get rivals(): readonly Peer[] {
    return [...this.peers.values()].filter(
      (peer) => this.isRecent(peer) && this.isRival(peer.history) && !peer.announcement.hasLeft,
    );
  }

  private isRecent({ seenAt }: Peer): boolean {
    return this.ticks - seenAt <= offlineTicks;
  }

  private isRival(history: string | null): boolean {
    const own = this.identity.history;
    return history !== null && own !== null && history !== own;
  }
}
