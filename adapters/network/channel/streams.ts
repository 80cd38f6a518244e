/**
 * Streams of bytes between two nodes, beside the messages of Raft. Replicas forward requests on
 * them. Frames are numbered, so a stream delivers all of them in order, or ends.
 */
import type { Observable } from 'rxjs';
import { filter, Subject } from 'rxjs';
import type { NodeId } from '../../../lib/position.js';
import type { Content } from './frames.js';
import type { PacedSender } from './pacing.js';

export interface PeerStream {
  /** Completes when either side closes the stream, or when a later frame shows a loss. */
  readonly received$: Observable<Uint8Array>;
  /** Emits while long frames pass to or from the peer. Those of this stream may wait for them. */
  readonly progress$: Observable<unknown>;
  send(bytes: Uint8Array): void;
  close(): void;
}

export interface PeerStreams {
  /** Emits each stream that a peer opens, before its first frame. */
  readonly accepted$: Observable<PeerStream>;
  /** How long a new stream may need for its connection, in milliseconds. */
  readonly dialMs: number;
  /**
   * Null while the network does not run, or the peer does not read. `outdated`: the release that
   * the peer runs has no streams on this network.
   */
  open(to: NodeId): PeerStream | 'outdated' | null;
}

export type StreamFrame = Extract<Content, { readonly type: 'stream' }>;

interface Sender extends Pick<PacedSender<unknown>, 'hasRoomFor' | 'nextAsk'> {
  readonly progress$: Observable<NodeId>;
  /** Returns false if the frame was dropped. */
  sendInOrder(to: NodeId, frame: StreamFrame): boolean;
}

/** A peer that crashes does not close its streams. Beyond this number, the oldest is closed. */
const maxStreams = 256;

export class ChannelStreams implements PeerStreams {
  readonly accepted$ = new Subject<PeerStream>();
  readonly dialMs = 0;
  private readonly streams = new Map<string, Stream>();
  private sender: Sender | null = null;

  /** Uses this run of the network, until the returned function is called. */
  attach(sender: Sender): () => void {
    this.sender = sender;
    return () => {
      if (this.sender !== sender) return;
      this.sender = null;
      for (const stream of this.streams.values()) stream.close();
    };
  }

  open(to: NodeId): PeerStream | null {
    const { sender } = this;
    return sender?.hasRoomFor(to) ? this.create(sender, to, sender.nextAsk(), true) : null;
  }

  onFrame(from: NodeId, frame: StreamFrame): void {
    const known = this.streams.get(keyOf(from, frame.id, !frame.isOpener));
    if (known !== undefined) return known.onFrame(frame);
    if (this.sender === null || !frame.isOpener || frame.bytes === null) return;
    const stream = this.create(this.sender, from, frame.id, false);
    this.accepted$.next(stream);
    stream.onFrame(frame);
  }

  private create(sender: Sender, peer: NodeId, id: number, isOpener: boolean): Stream {
    const key = keyOf(peer, id, isOpener);
    const progress$ = sender.progress$.pipe(filter((each) => each === peer));
    const stream = new Stream(progress$, (sequence, bytes) =>
      sender.sendInOrder(peer, { type: 'stream', id, isOpener, sequence, bytes }),
    );
    stream.received$.subscribe({ complete: () => this.streams.delete(key) });
    const [oldest] = this.streams.values();
    this.streams.set(key, stream);
    if (this.streams.size > maxStreams) oldest?.close();
    return stream;
  }
}

function keyOf(peer: NodeId, id: number, isOpener: boolean): string {
  return `${isOpener} ${id} ${peer}`;
}

class Stream implements PeerStream {
  readonly received$ = new Subject<Uint8Array>();
  private sent = 0;
  private received = 0;
  private isOpen = true;

  constructor(
    readonly progress$: Observable<unknown>,
    private readonly post: (sequence: number, bytes: Uint8Array | null) => boolean,
  ) {}

  send(bytes: Uint8Array): void {
    // The copy leaves out the rest of a shared buffer, which `postMessage` would clone.
    if (this.isOpen && !this.post(this.sent++, new Uint8Array(bytes))) this.end();
  }

  close(): void {
    if (this.isOpen) this.post(this.sent, null);
    this.end();
  }

  onFrame({ sequence, bytes }: StreamFrame): void {
    if (bytes === null) this.end();
    else if (sequence > this.received) this.close();
    else if (sequence === this.received) {
      this.received += 1;
      this.received$.next(bytes);
    }
  }

  private end(): void {
    this.isOpen = false;
    this.received$.complete();
  }
}
