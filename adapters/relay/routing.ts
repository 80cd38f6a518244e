/**
 * Keeps a frame from the nodes that it is not for. With 32 members, the 31 replies to one call
 * would otherwise arrive 961 times. In doubt, a client gets the frame.
 */
import type { SchedulerLike } from 'rxjs';
import * as v from 'valibot';
import type { FrameText } from '../network/channel/text-frames.js';
import { PieceReader } from '../network/channel/text-frames.js';

/**
 * A member of a room takes any frame as a sign that its sender is online. So after this time, a
 * sender's next frame goes to all clients. It is a quarter of a room's tick.
 */
const toAllEveryMs = 250;

/** A hello has an empty `to`, and an announcement of a room has none. Both are for all nodes. */
const addressSchema = v.object({ from: v.string(), to: v.optional(v.array(v.string()), []) });

/** What the frames of one client have shown. */
export class Route {
  /** The sender of its frames. Undefined before the first frame, and null if there are several. */
  private node: string | null | undefined;
  private sentToAllAt = -Infinity;

  constructor(private readonly scheduler: SchedulerLike) {}

  /** Takes a text that this client has sent. Returns the nodes that need it, or null for all. */
  receiversOf(text: FrameText | null): readonly string[] | null {
    const address = decodeAddress(text);
    if (address === null) return null;
    const { from, to } = address;
    this.node = this.node === undefined || this.node === from ? from : null;
    const now = this.scheduler.now();
    const isDue = Math.abs(now - this.sentToAllAt) >= toAllEveryMs;
    // A second node with the sender's id must notice the sender.
    if (to.length > 0 && this.node !== null && !isDue) return [...to, from];
    this.sentToAllAt = now;
    return null;
  }

  isAmong(receivers: readonly string[] | null): boolean {
    return receivers === null || typeof this.node !== 'string' || receivers.includes(this.node);
  }
}

/** Null unless the text is a whole frame of a node. */
function decodeAddress(text: FrameText | null): v.InferOutput<typeof addressSchema> | null {
  if (text?.kind !== 'piece') return null;
  try {
    return v.parse(addressSchema, new PieceReader().read(text));
  } catch {
    return null;
  }
}
