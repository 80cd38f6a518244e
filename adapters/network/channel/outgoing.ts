/** Sends frames on the channels, and limits how many a peer has not read yet. */
import type { Observable, SchedulerLike } from 'rxjs';
import {
  defer,
  filter,
  from,
  ignoreElements,
  merge,
  mergeMap,
  of,
  Subject,
  take,
  tap,
  throwError,
  timeout,
  timer,
} from 'rxjs';
import type { Message } from '../../../lib/message.js';
import type { NodeId } from '../../../lib/position.js';
import type { NetworkEvent, UnsentReason } from '../network.js';
import { encodeNote } from '../tried-note.js';
import type { Content, Envelope } from './frames.js';
import { clusterIdOffset, frameVersion } from './frames.js';
import type { Channel, ChannelSettings, PeerChannel } from './options.js';

export class ChannelSender {
  /** Emits the peer whenever a part from it or to it has arrived. */
  readonly progress$ = new Subject<NodeId>();
  /** That of the latest message. */
  private clusterId: number | undefined;
  /** That of the latest call, until a message has a later term. */
  private note = { term: 0, text: '' };
  /** The channel to all nodes. */
  private shared: PeerChannel | null = null;
  private readonly channels = new Map<NodeId, PeerChannel>();
  private readonly windows = new Map<NodeId, PeerWindow>();
  private readonly answer$ = new Subject<{ readonly from: NodeId; readonly ask: number }>();
  /** It starts at random, so that answers to an earlier run do not match. */
  private lastAsk: number;

  constructor(
    protected readonly settings: ChannelSettings<unknown, unknown>,
    protected readonly report: (event: NetworkEvent) => void,
  ) {
    this.lastAsk = Math.floor(settings.random() * 2 ** 40);
  }

  /** Uses the channel from now on, and announces on it that this node has started. */
  add(added: PeerChannel): void {
    const { channel, peer } = added;
    if (peer === null) this.shared = added;
    else this.channels.set(peer, added);
    // What was sent on the channel before will not be answered.
    for (const to of this.windows.keys()) if (this.channelTo(to) === channel) this.reset(to);
    this.post(channel, [], { type: 'hello' });
  }

  /** Call it before the message is sent: the envelope carries some of its fields. */
  onMessage(message: Message): void {
    const { term } = message;
    this.clusterId = message.clusterId;
    if (message.type === 'appendEntriesCall') this.note = { term, text: encodeNote(message) };
    else if (term > this.note.term) this.note = { term, text: '' };
  }

  nextAsk(): number {
    return (this.lastAsk += 1);
  }

  /**
   * Sends a message to each peer, or drops and reports it. On a BroadcastChannel it is posted once.
   */
  send(to: readonly NodeId[], bytes: Uint8Array): void {
    const shared: NodeId[] = [];
    let isSharedAsking = false;
    for (const peer of to) {
      const admission = this.admit(peer, bytes);
      if (admission === null) continue;
      const isAsking = admission === 'ask';
      if (this.channels.has(peer)) {
        this.postMessage([peer], bytes, isAsking);
      } else {
        shared.push(peer);
        isSharedAsking ||= isAsking;
      }
    }
    if (shared.length > 0) this.postMessage(shared, bytes, isSharedAsking);
  }

  /** Posts even if the window is full. Returns false without an open channel to the peer. */
  postTo(to: NodeId, content: Content): boolean {
    const channel = this.channelTo(to);
    return channel !== null && this.post(channel, [to], content);
  }

  /** Posts at each of `timesMs`. Completes at the answer, or errors after `timeoutMs`. */
  ask(
    to: NodeId,
    contentOf: (ask: number) => Content,
    timeoutMs: number,
    timesMs: readonly number[],
  ): Observable<never> {
    const { scheduler } = this.settings;
    return defer(() => {
      const ask = this.nextAsk();
      const posted$ = from(timesMs).pipe(
        mergeMap((ms) => (ms === 0 ? of(ms) : timer(ms, scheduler))),
        tap(() => this.postTo(to, contentOf(ask))),
        ignoreElements(),
      );
      const onTimeout = () => throwError(() => new Error('no answer in time'));
      const ours$ = this.answer$.pipe(filter((answer) => answer.from === to && answer.ask === ask));
      return merge(ours$, posted$).pipe(
        timeout({ first: timeoutMs, scheduler, with: onTimeout }),
        take(1),
        ignoreElements(),
      );
    });
  }

  hasRoomFor(to: NodeId): boolean {
    return this.windows.get(to)?.isFull(0) !== true;
  }

  isRemote(to: NodeId): boolean {
    return to !== this.settings.id && (this.channels.get(to) ?? this.shared)?.isRemote === true;
  }

  onAnswer(from: NodeId, ask: number): void {
    this.windows.get(from)?.onAnswer(ask);
    this.answer$.next({ from, ask });
  }

  /** The peer has restarted. */
  reset(peer: NodeId): void {
    this.windows.delete(peer);
  }

  /** Returns false if the channel is closed. */
  post(channel: Channel, to: readonly NodeId[], content: Content): boolean {
    const { cluster, id } = this.settings;
    const hasNote = this.note.text !== '' && ['message', 'part'].includes(content.type);
    const envelope: Envelope = {
      rxraft: frameVersion,
      cluster,
      from: id,
      to: hasNote ? [...to, this.note.text] : to,
      ...(this.clusterId !== undefined && { voters: this.clusterId + clusterIdOffset }),
    };
    try {
      channel.postMessage({ ...envelope, ...content });
      return true;
    } catch {
      return false;
    }
  }

  private postMessage(to: readonly NodeId[], bytes: Uint8Array, isAsking: boolean): void {
    const [first = ''] = to;
    const channel = this.channelTo(first);
    const ask = isAsking ? this.nextAsk() : null;
    if (channel === null || !this.post(channel, to, { type: 'message', bytes, ask })) {
      for (const each of to) this.unsent(each, 'disconnected');
      return;
    }
    for (const each of to) this.windowOf(each).onSent(bytes.length, ask);
  }

  private admit(to: NodeId, bytes: Uint8Array): 'send' | 'ask' | null {
    const { id, maxFrameBytes } = this.settings;
    if (to === id) return this.unsent(to, 'toSelf');
    if (this.channelTo(to) === null) return this.unsent(to, 'unknownPeer');
    if (bytes.length > maxFrameBytes) return this.unsent(to, 'tooLarge');
    return this.windowOf(to).admit(bytes.length) ?? this.unsent(to, 'overloaded');
  }

  private channelTo(to: NodeId): Channel | null {
    return (this.channels.get(to) ?? this.shared)?.channel ?? null;
  }

  private windowOf(to: NodeId): PeerWindow {
    const known = this.windows.get(to);
    if (known !== undefined) return known;
    const window = new PeerWindow(this.settings);
    this.windows.set(to, window);
    return window;
  }

  private unsent(to: NodeId, reason: UnsentReason): null {
    this.report({ type: 'unsent', to, reason });
    return null;
  }
}

interface WindowSettings {
  readonly maxBufferedBytes: number;
  readonly maxBufferedFrames: number;
  readonly probeMs: { readonly minimum: number; readonly maximum: number };
  readonly scheduler: SchedulerLike;
}

/** Consecutive frames. The last one asked for an answer, or `ask` is null and more will follow. */
interface Group {
  frames: number;
  bytes: number;
  ask: number | null;
}

/**
 * The frames that one peer has not answered. The browser buffers what is posted to a busy or frozen
 * page, without a limit and without showing how much. So every quarter of the window, a frame asks
 * for an answer, and when the window is full, messages are dropped.
 */
class PeerWindow {
  private readonly groups: Group[] = [];
  private frames = 0;
  private bytes = 0;
  private probeAt = 0;
  private retryDelayMs = 0;

  constructor(private readonly settings: WindowSettings) {}

  /** Whether a frame may be sent, and asks for an answer; null if the window is full. */
  admit(bytes: number): 'send' | 'ask' | null {
    const { maxBufferedBytes, maxBufferedFrames } = this.settings;
    if (this.isFull(bytes) && this.frames > 0) return this.isProbeDue() ? 'ask' : null;
    const last = this.groups.at(-1);
    const open = last?.ask === null ? last : { frames: 0, bytes: 0 };
    const isQuarter =
      (open.frames + 1) * 4 >= maxBufferedFrames || (open.bytes + bytes) * 4 >= maxBufferedBytes;
    return isQuarter ? 'ask' : 'send';
  }

  isFull(bytes: number): boolean {
    const { maxBufferedBytes, maxBufferedFrames } = this.settings;
    return this.frames >= maxBufferedFrames || this.bytes + bytes > maxBufferedBytes;
  }

  onSent(bytes: number, ask: number | null): void {
    const last = this.groups.at(-1);
    this.frames += 1;
    this.bytes += bytes;
    if (last?.ask !== null) {
      this.groups.push({ frames: 1, bytes, ask });
      return;
    }
    last.frames += 1;
    last.bytes += bytes;
    last.ask = ask;
  }

  /** The peer has read everything up to the frame with this number. */
  onAnswer(ask: number): void {
    const at = this.groups.findIndex((each) => each.ask === ask);
    for (const { frames, bytes } of this.groups.splice(0, at + 1)) {
      this.frames -= frames;
      this.bytes -= bytes;
    }
    if (at >= 0) this.retryDelayMs = 0;
  }

  /** When the window is full, one message is sent after each delay, and the delays double. */
  private isProbeDue(): boolean {
    const { probeMs, scheduler } = this.settings;
    const now = scheduler.now();
    if (this.retryDelayMs > 0 && now < this.probeAt) return false;
    const isFirst = this.retryDelayMs === 0;
    this.retryDelayMs = isFirst
      ? probeMs.minimum
      : Math.min(this.retryDelayMs * 2, probeMs.maximum);
    this.probeAt = now + this.retryDelayMs;
    return !isFirst;
  }
}
