/**
 * The frames that nodes post on channels. Each names its cluster, sender and receivers. Messages
 * and snapshots are encoded by the same codecs as on a WebSocket. A channel delivers frames in
 * order, and may lose some.
 */
import * as v from 'valibot';
import { validateNodeId } from '../../../lib/cluster-config.js';
import type { NodeId, Term } from '../../../lib/position.js';
import type { HandshakeFault } from '../network.js';
import { maxNameLength } from '../network.js';

/** Increment it when a kind of frame changes. Older nodes refuse only the kinds they lack. */
export const frameVersion = 2;

/** The most receivers of one frame, far above the number of members. */
const maxReceivers = 1024;

export interface Envelope {
  readonly rxraft: typeof frameVersion;
  readonly cluster: string;
  readonly from: NodeId;
  /** The last item may be a note of `tried-note.ts`, for the calls in this frame. */
  readonly to: readonly NodeId[];
  /** The sender's `clusterId` plus `clusterIdOffset`. A lower number is not used. */
  readonly voters?: number;
}

export const clusterIdOffset = 2 ** 52;

/** `ask` is a number that the receiver returns in an `answer`, when it has read the frame. */
export type Content =
  /** The sender has started: what was sent to it before is lost. `to` is empty. */
  | { readonly type: 'hello' }
  | { readonly type: 'message'; readonly bytes: Uint8Array; readonly ask: number | null }
  /** A whole snapshot. It is only answered if it is valid. */
  | {
      readonly type: 'snapshot';
      readonly term: Term;
      readonly bytes: Uint8Array;
      readonly ask: number;
    }
  /** The bytes from `offset` of the transfer `id`: a packed list of contents, `length` long. */
  | {
      readonly type: 'part';
      readonly lane: 'queue' | 'snapshot';
      readonly id: number;
      readonly offset: number;
      readonly length: number;
      readonly bytes: Uint8Array;
      readonly ask: number;
    }
  /** A frame of a stream, counted from 0 in each direction. Null closes the stream. */
  | {
      readonly type: 'stream';
      readonly id: number;
      /** The sender has opened the stream, and has chosen its id. */
      readonly isOpener: boolean;
      readonly sequence: number;
      readonly bytes: Uint8Array | null;
    }
  /** Checks that the receiver is running. */
  | { readonly type: 'ask'; readonly ask: number }
  | { readonly type: 'answer'; readonly ask: number };

export type Frame = Envelope & Content;

export const natural = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const nodeId = v.pipe(
  v.string(),
  v.check((id) => validateNodeId(id) === null),
);
const bytes = v.instance(Uint8Array);
const envelope = {
  rxraft: v.literal(frameVersion),
  cluster: v.pipe(v.string(), v.maxLength(maxNameLength)),
  from: nodeId,
  to: v.pipe(v.array(nodeId), v.maxLength(maxReceivers)),
  voters: v.exactOptional(natural),
};
const frameSchema = v.variant('type', [
  v.strictObject({ ...envelope, type: v.literal('hello') }),
  v.strictObject({ ...envelope, type: v.literal('message'), bytes, ask: v.nullable(natural) }),
  v.strictObject({ ...envelope, type: v.literal('snapshot'), term: natural, bytes, ask: natural }),
  v.strictObject({
    ...envelope,
    type: v.literal('part'),
    lane: v.picklist(['queue', 'snapshot']),
    id: natural,
    offset: natural,
    length: natural,
    bytes,
    ask: natural,
  }),
  v.strictObject({
    ...envelope,
    type: v.literal('stream'),
    id: natural,
    isOpener: v.boolean(),
    sequence: natural,
    bytes: v.nullable(bytes),
  }),
  v.strictObject({ ...envelope, type: v.literal('ask'), ask: natural }),
  v.strictObject({ ...envelope, type: v.literal('answer'), ask: natural }),
]);
const versioned = v.looseObject({ rxraft: v.number() });

/** Returns the frame, or why the data is not one. */
export function frameOf(data: unknown): Frame | Extract<HandshakeFault, 'malformed' | 'version'> {
  const parsed = v.safeParse(frameSchema, data);
  if (parsed.success) return parsed.output;
  return v.is(versioned, data) && data.rxraft !== frameVersion ? 'version' : 'malformed';
}

/**
 * Returns why this node does not take a frame, or null. 'elsewhere' is not a fault: on a
 * BroadcastChannel, every node receives the frames for the others. `peer` is null there.
 */
export function validateFrame(
  { cluster, from, to, type }: Frame,
  own: { readonly cluster: string; readonly id: NodeId },
  peer: NodeId | null,
): HandshakeFault | 'elsewhere' | null {
  if (cluster !== own.cluster) return 'cluster';
  if (from === own.id || (peer !== null && from !== peer)) return 'sender';
  if (type === 'hello' || to.includes(own.id)) return null;
  return peer === null ? 'elsewhere' : 'receiver';
}
