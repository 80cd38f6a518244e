/**
 * Transfers frames in parts, on a channel that may be slow. Heartbeats share the link, so a
 * transfer has one part in flight, whose length follows the speed of the link.
 */
import type { Observable, SchedulerLike } from 'rxjs';
import { defer, EMPTY, of, repeat, tap } from 'rxjs';
import type { NodeId } from '../../../lib/position.js';
import { joinBytes } from '../../codec/containers.js';
import { pack, unpackList } from '../../codec/message-pack.js';
import type { Content, Envelope } from './frames.js';
import type { ChannelSender } from './outgoing.js';

type Part = Extract<Content, { readonly type: 'part' }>;

export const partBytes = { minimum: 4 << 10, unmeasured: 16 << 10, maximum: 256 << 10 } as const;
export const maxFramesPerTransfer = 1024;

/** Parts grow until they take this much longer than the fastest one: far below an election. */
export const targetDelayMs = 100;
const growth = 1.5;

/** The speed of a link can change, so a measurement counts only this long. */
const measuredMs = 1000;

/** When to send a part, in milliseconds, until it is answered. */
const triesMs = [0, 1000, 3000, 7000, 15_000];

/** Sends to one peer. */
export class PartWriter {
  private measured: { readonly length: number; readonly at: number } = {
    length: partBytes.minimum,
    at: 0,
  };
  private fastestMs = Infinity;

  constructor(
    private readonly to: NodeId,
    private readonly sender: ChannelSender,
    private readonly settings: {
      readonly scheduler: SchedulerLike;
      readonly stallTimeoutMs: number;
    },
  ) {}

  /** The length of the next part. */
  get length(): number {
    const { length, at } = this.measured;
    const isRecent = this.settings.scheduler.now() - at < measuredMs;
    return isRecent ? length : Math.min(length, partBytes.unmeasured);
  }

  /** Completes when the peer has answered the last part. Errors if it does not answer. */
  transfer(lane: Part['lane'], frames: readonly Content[]): Observable<never> {
    const { scheduler, stallTimeoutMs } = this.settings;
    const all = pack(frames);
    const head = { type: 'part', lane, id: this.sender.nextAsk(), length: all.length } as const;
    let offset = 0;
    return defer(() => {
      const part = { ...head, offset, bytes: all.subarray(offset, offset + this.length) };
      const sentAt = scheduler.now();
      offset += part.bytes.length;
      return this.sender
        .ask(this.to, (ask) => ({ ...part, ask }), stallTimeoutMs, triesMs)
        .pipe(tap({ complete: () => this.adapt(part.bytes.length, scheduler.now() - sentAt) }));
    }).pipe(repeat({ delay: () => (offset < all.length ? of(0) : EMPTY) }));
  }

  private adapt(sent: number, ms: number): void {
    const { minimum, maximum } = partBytes;
    // The shortest parts measure the latency again, because it can grow.
    this.fastestMs = this.length === minimum ? ms : Math.min(this.fastestMs, ms);
    const isFast = ms - this.fastestMs < targetDelayMs;
    const next = isFast ? Math.max(this.length, sent * growth) : this.length / growth;
    const length = Math.max(minimum, Math.min(maximum, Math.floor(next)));
    this.measured = { length, at: this.settings.scheduler.now() };
    this.sender.progress$.next(this.to);
  }
}

interface Transfer {
  readonly id: number;
  readonly parts: Uint8Array[];
  offset: number;
  heldBytes: number;
}

const maxTransfers = 64;
const transferLimits = { depth: 2, maxValues: 16 * maxFramesPerTransfer };

/** Collects one transfer per sender and lane. At its limits, it drops the one idle the longest. */
export class PartReader {
  private readonly transfers = new Map<string, Transfer>();

  constructor(private readonly maxBytes: number) {}

  /** Returns the frames at the last part. Ignores a part out of turn. Throws a DecodeError. */
  read({ from, lane, id, offset, length, bytes }: Envelope & Part): readonly unknown[] {
    const key = `${lane} ${from}`;
    const known = this.transfers.get(key);
    const transfer: Transfer =
      known?.id === id ? known : { id, parts: [], offset: 0, heldBytes: 0 };
    if (offset !== transfer.offset) return [];
    transfer.parts.push(bytes);
    transfer.offset += bytes.length;
    const isLast = transfer.offset >= length;
    transfer.heldBytes = isLast
      ? 0
      : transfer.heldBytes + Math.max(bytes.length, partBytes.minimum);
    this.transfers.delete(key);
    this.transfers.set(key, transfer);
    this.trim();
    return isLast ? unpackList(joinBytes(transfer.parts.splice(0)), transferLimits) : [];
  }

  private trim(): void {
    let held = [...this.transfers.values()].reduce((sum, each) => sum + each.heldBytes, 0);
    for (const [key, { heldBytes }] of this.transfers) {
      if (held <= this.maxBytes && this.transfers.size <= maxTransfers) return;
      held -= heldBytes;
      this.transfers.delete(key);
    }
  }
}
