/**
 * The handshake between two nodes. The node that dials sends who it is, whom it wants to reach, in
 * which cluster, and for what use. Control frames are text, messages and snapshot chunks are
 * binary.
 *
 *     dials      ["rxraft", 3, cluster, from, to, use, token, voters, lineage?, run?, clusterId?]
 *     accepts    ["rxraft", 3, cluster, id]
 *     rejects    ["refused", reason], and closes
 *
 * The version comes first, so that another version is recognized whatever follows. The path of the
 * connection, `/peer?address=HOST:PORT`, says where others reach the node that dials: it may have
 * moved.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { Socket } from 'node:net';
import * as v from 'valibot';
import { validateNodeId } from '../../../lib/cluster-config.js';
import type { NodeId } from '../../../lib/position.js';
import type { HandshakeFault, Lineage } from '../network.js';
import { maxNameLength } from '../network.js';
import { peerPath } from './connection.js';
import type { LinkSettings } from './options.js';
import type { Run } from '../runs.js';

/**
 * The hello carries the sender's newest version, and the welcome the lower of the two nodes'. So
 * later versions must keep the fields of the hello, and may only add to its end.
 */
export const protocolVersion = 3;

/** It lacks the uses `heartbeats` and `requests`, and the notes of `tried-note.ts`. */
export const oldestProtocolVersion = 2;

/** Each connection has one use, so that a long snapshot never delays a heartbeat. */
export type Use = 'messages' | 'heartbeats' | 'snapshot' | 'requests';

export interface Hello {
  /** The sender's newest version, if that is older than this node's. */
  readonly version?: number;
  readonly cluster: string;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly use: Use;
  readonly token: string;
  /** A digest of the cluster's initial voters, or empty if the sender does not know them. */
  readonly voters: string;
  readonly lineage?: Lineage | undefined;
  readonly run?: Run | undefined;
  /** That of each message on this connection. */
  readonly clusterId?: number | undefined;
}

export const maxControlFrameBytes = 4096;

const name = 'rxraft';
const text = v.pipe(v.string(), v.maxLength(maxNameLength));
const nodeId = v.pipe(
  v.string(),
  v.check((id) => validateNodeId(id) === null),
);
const versioned = v.looseTuple([v.literal(name), v.number()]);
const helloSchema = v.looseTuple([
  v.literal(name),
  v.pipe(v.number(), v.integer()),
  text,
  nodeId,
  nodeId,
  v.picklist(['messages', 'heartbeats', 'snapshot', 'requests']),
  text,
  text,
]);
const natural = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const lineageSchema = v.object({ incarnation: natural, history: v.nullable(text) });
const runSchema = v.object({ id: natural, startedAt: natural, ageMs: natural });
const knownVersion = v.picklist([oldestProtocolVersion, protocolVersion]);
const welcomeSchema = v.strictTuple([v.literal(name), knownVersion, text, nodeId]);
const faults = {
  malformed: 'malformed',
  version: 'version',
  cluster: 'cluster',
  initialVoters: 'initialVoters',
  history: 'history',
  replaced: 'replaced',
  duplicate: 'duplicate',
  receiver: 'receiver',
  sender: 'sender',
  token: 'token',
  certificate: 'certificate',
  late: 'late',
  origin: 'origin',
  overloaded: 'overloaded',
} as const satisfies { [F in HandshakeFault]: F };
const rejectionSchema = v.strictTuple([v.literal('refused'), v.enum(faults)]);

/** The path of a connection to a peer. `own`: where others reach this node, or empty. */
export function announcingPath(own: string): string {
  return own === '' ? peerPath : `${peerPath}?address=${encodeURIComponent(own)}`;
}

/** The address in the path of a connection that a peer has opened. */
export function announcedAddress(url = ''): string | undefined {
  return new URLSearchParams(url.split('?')[1]).get('address') ?? undefined;
}

export function encodeHello(hello: Hello): string {
  const { cluster, from, to, use, token, voters, lineage, run, clusterId } = hello;
  const more = [lineage, run, clusterId];
  while (more.length > 0 && more.at(-1) === undefined) more.pop();
  return JSON.stringify([name, protocolVersion, cluster, from, to, use, token, voters, ...more]);
}

export function decodeHello(frame: Uint8Array, isBinary: boolean): Hello | HandshakeFault {
  const json = decodeControlFrame(frame, isBinary);
  if (versionOf(json) < oldestProtocolVersion) return 'version';
  const parsed = v.safeParse(helloSchema, json);
  if (!parsed.success) return 'malformed';
  const [, version, cluster, from, to, use, token, voters, lineage, run, clusterId] = parsed.output;
  return {
    ...(version < protocolVersion && { version }),
    cluster,
    from,
    to,
    use,
    token,
    voters,
    ...(v.is(lineageSchema, lineage) && { lineage }),
    ...(v.is(runSchema, run) && { run }),
    ...(v.is(natural, clusterId) && { clusterId }),
  };
}

/** Returns why this node rejects the connection, or null. */
export function validateHello(
  hello: Hello,
  { cluster, id, token, voters, peers }: LinkSettings,
): HandshakeFault | null {
  if (hello.cluster !== cluster) return 'cluster';
  if (token !== '' && !isSameSecret(hello.token, token)) return 'token';
  // With other initial voters, the first entry of the log differs: they are two clusters.
  const isOther = hello.voters !== voters && hello.voters !== '' && voters !== '';
  if (isOther) return 'initialVoters';
  if (hello.to !== id) return 'receiver';
  return hello.from === id || peers(hello.from) === undefined ? 'sender' : null;
}

/** Takes the same time for any guess, so that the time does not reveal a part of the secret. */
function isSameSecret(a: string, b: string): boolean {
  const digest = (secret: string): Buffer => createHash('sha256').update(secret).digest();
  return timingSafeEqual(digest(a), digest(b));
}

export function encodeWelcome(cluster: string, id: NodeId, version = protocolVersion): string {
  return JSON.stringify([name, version, cluster, id]);
}

export function encodeRejection(fault: HandshakeFault): string {
  return JSON.stringify(['refused', fault]);
}

/** Returns why the answer to `hello` is not a welcome of that node, or null. */
export function validateWelcome(
  hello: Hello,
  frame: Uint8Array,
  isBinary: boolean,
): HandshakeFault | null {
  const json = decodeControlFrame(frame, isBinary);
  const rejection = v.safeParse(rejectionSchema, json);
  if (rejection.success) return rejection.output[1];
  if (!v.is(knownVersion, versionOf(json))) return 'version';
  const parsed = v.safeParse(welcomeSchema, json);
  if (!parsed.success) return 'malformed';
  const [, , cluster, id] = parsed.output;
  if (cluster !== hello.cluster) return 'cluster';
  return id === hello.to ? null : 'receiver';
}

/** Whether the node that has sent this valid welcome has `oldestProtocolVersion`. */
export function isOldest(welcome: Uint8Array): boolean {
  return versionOf(decodeControlFrame(welcome, false)) === oldestProtocolVersion;
}

/** A frame without a version counts as one of this version, and is then malformed. */
function versionOf(json: unknown): number {
  const parsed = v.safeParse(versioned, json);
  return parsed.success ? parsed.output[1] : protocolVersion;
}

/** The JSON value of a text frame, or undefined if it is not valid. */
export function decodeControlFrame(frame: Uint8Array, isBinary: boolean): unknown {
  if (isBinary || frame.length > maxControlFrameBytes) return undefined;
  try {
    return JSON.parse(new TextDecoder().decode(frame));
  } catch {
    return undefined;
  }
}

/** The longest header of a WebSocket frame. */
const frameHeaderBytes = 14;

/**
 * Calls `onExceeded` once if more bytes arrive than a handshake has. `ws` would buffer a whole
 * frame of
 * `maxPayload` bytes for an unauthenticated connection. Returns a function that ends the limit.
 */
export function limitHandshakeBytes(wire: Socket, onExceeded: () => void): () => void {
  let bytes = 0;
  const onData = (data: Uint8Array): void => {
    bytes += data.length;
    if (bytes <= maxControlFrameBytes + frameHeaderBytes) return;
    stop();
    onExceeded();
  };
  const stop = (): void => {
    // `ws` may call this while it handles the same event, which then still reaches `onData`.
    bytes = -Infinity;
    wire.off('data', onData);
  };
  wire.on('data', onData);
  return stop;
}
