/**
 * Keeps long or many frames from delaying heartbeats on a remote channel. All peers share that
 * link, so the log for one late node would otherwise depose each leader. Entries and requests
 * beyond the speed of the link wait in a queue per peer, and all other messages overtake them.
 */
import { Subscription } from 'rxjs';
import { emptyEntries } from '../../../lib/entries.js';
import type { AppendEntriesCall, Message } from '../../../lib/message.js';
import type { NodeId } from '../../../lib/position.js';
import type { Codec } from '../../codec/values.js';
import type { NetworkEvent } from '../network.js';
import type { Content } from './frames.js';
import type { ChannelSettings } from './options.js';
import { ChannelSender } from './outgoing.js';
import { maxFramesPerTransfer, partBytes, PartWriter, targetDelayMs } from './parts.js';

/** What a frame needs on the link and in the queue, beside its bytes. */
const envelopeBytes = 128;

export class PacedSender<C> extends ChannelSender {
  private readonly queues = new Map<NodeId, PeerQueue>();

  constructor(
    settings: ChannelSettings<C, unknown>,
    report: (event: NetworkEvent) => void,
    private readonly codec: Codec<Message<C>>,
  ) {
    super(settings, report);
  }

  /** `bytes` has the message, or some of its entries. */
  sendMessage(to: readonly NodeId[], bytes: Uint8Array, message: Message<C>): void {
    this.send(
      to.filter((peer) => !this.delays(peer, bytes, message)),
      bytes,
    );
  }

  /** Returns false if the frame is certainly lost. */
  sendInOrder(to: NodeId, content: Extract<Content, { readonly type: 'stream' }>): boolean {
    const queue = this.queueTo(to);
    const size = (content.bytes?.length ?? 0) + envelopeBytes;
    // The ping that opens a stream overtakes nothing of it.
    const isOpening = content.sequence === 0 && size === envelopeBytes;
    if (queue === null || isOpening || queue.letsPass(size)) return this.postTo(to, content);
    return queue.add({ content, size });
  }

  override reset(peer: NodeId): void {
    super.reset(peer);
    this.queues.get(peer)?.clear();
    this.queues.delete(peer);
  }

  close(): void {
    for (const queue of this.queues.values()) queue.clear();
  }

  /** Returns false if the message is to be sent now, as it is. */
  private delays(to: NodeId, bytes: Uint8Array, call: Message<C>): boolean {
    const queue = this.queueTo(to);
    if (queue === null || bytes.length > this.settings.maxFrameBytes) return false;
    if (queue.firstCall && isObsolete(queue.firstCall, call)) queue.clear();
    if (call.type !== 'appendEntriesCall') return false;
    if (call.entries.length > 0) {
      const size = bytes.length + envelopeBytes;
      if (queue.letsPass(size)) return false;
      const isAdded = queue.add({ content: { type: 'message', bytes, ask: null }, size, call });
      if (!isAdded) this.report({ type: 'unsent', to, reason: 'overloaded' });
    } else if (queue.firstCall === undefined) return false;
    // The peer would refuse a heartbeat after entries that it lacks, and get them twice.
    const entries = emptyEntries((queue.firstCall ?? call).entries.prevPosition);
    this.send([to], this.codec.encode({ ...call, entries }));
    return true;
  }

  private queueTo(to: NodeId): PeerQueue | null {
    if (!this.isRemote(to)) return null;
    const { settings, queues } = this;
    const queue = queues.get(to) ?? new PeerQueue(new PartWriter(to, this, settings), settings);
    queues.set(to, queue);
    return queue;
  }
}

/** Whether the peer would refuse the waiting call: its term is over, or the leader went back. */
function isObsolete(waiting: AppendEntriesCall, next: Message): boolean {
  if (next.term !== waiting.term) return true;
  const { index } = waiting.entries.prevPosition;
  return next.type === 'appendEntriesCall' && next.entries.prevPosition.index < index;
}

interface Waiting {
  readonly content: Content;
  readonly size: number;
  readonly call?: AppendEntriesCall;
}

class PeerQueue {
  /** The first ones are being transferred. */
  private waiting: Waiting[] = [];
  private bytes = 0;
  private transfer = Subscription.EMPTY;
  private passed = { since: -Infinity, bytes: 0 };

  constructor(
    private readonly writer: PartWriter,
    private readonly settings: ChannelSettings<unknown, unknown>,
  ) {}

  get firstCall(): AppendEntriesCall | undefined {
    return this.waiting.find(({ call }) => call !== undefined)?.call;
  }

  /** Counts a frame that need not wait. Unconfirmed, those may use half of the measured speed. */
  letsPass(size: number): boolean {
    const now = this.settings.scheduler.now();
    if (Math.abs(now - this.passed.since) > 2 * targetDelayMs)
      this.passed = { since: now, bytes: 0 };
    if (this.waiting.length > 0 || this.passed.bytes + size > this.writer.length) return false;
    this.passed.bytes += size;
    return true;
  }

  /** Returns false if the queue is full. */
  add(frame: Waiting): boolean {
    if (this.bytes > 0 && this.bytes + frame.size > this.settings.maxBufferedBytes) return false;
    this.bytes += frame.size;
    if (this.waiting.push(frame) === 1) this.transferNext();
    return true;
  }

  clear(): void {
    this.transfer.unsubscribe();
    this.waiting = [];
    this.bytes = 0;
  }

  private transferNext(): void {
    const frames: Content[] = [];
    let bytes = 0;
    for (const { content, size } of this.waiting.slice(0, maxFramesPerTransfer)) {
      if (bytes > 0 && bytes + size > partBytes.maximum) break;
      frames.push(content);
      bytes += size;
    }
    this.transfer = this.writer.transfer('queue', frames).subscribe({
      error: () => this.clear(),
      complete: () => {
        this.waiting.splice(0, frames.length);
        this.bytes -= bytes;
        // The peer has also read the frames that passed earlier, so they no longer fill the link.
        this.passed.bytes = 0;
        if (this.waiting.length > 0) this.transferNext();
      },
    });
  }
}
