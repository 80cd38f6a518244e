/**
 * Frames as short ASCII texts, which pass through JSON, relays and WebRTC data channels unchanged.
 *
 *     rxraft1 SENDER ping                           is another node connected?
 *     rxraft1 SENDER pong RECEIVER                  the answer to the ping of RECEIVER
 *     rxraft1 SENDER piece INDEX COUNT CRC BASE64   a piece of a frame in MessagePack
 *
 * SENDER is a random name of one connection, or `relay` in the pong with which `rxraft/relay`
 * answers each ping. CRC is the checksum of the whole frame.
 */
import { crc32 } from '../../codec/checksum.js';
import { joinBytes } from '../../codec/containers.js';
import { DecodeError, pack, unpack } from '../../codec/message-pack.js';

const format = 'rxraft1';

export const relaySender = 'relay';

/** In Base64 with its head, a piece stays below the 16 KiB that each data channel takes. */
const pieceBytes = 12_000;
const maxTextLength = 16 << 10;

/** For the incomplete frames of all senders: about 64 MiB. Beyond it, the oldest is dropped. */
const maxPieces = 5600;

/** A frame has a few fields, and a list of receivers. */
const frameLimits = { depth: 2, maxValues: 2048 };

export interface FrameText {
  readonly sender: string;
  readonly kind: 'ping' | 'pong' | 'piece';
  readonly fields: readonly string[];
}

export function encodeText({ sender, kind, fields }: FrameText): string {
  return [format, sender, kind, ...fields].join(' ');
}

const utf8 = new TextDecoder();

/** Also takes the text as bytes, or in the quotes of JSON. Null: it is something else. */
export function decodeText(data: unknown): FrameText | null {
  const isBytes = data instanceof ArrayBuffer || data instanceof Uint8Array;
  const text = isBytes && data.byteLength <= maxTextLength ? utf8.decode(data) : data;
  if (typeof text !== 'string' || text.length > maxTextLength) return null;
  const bare = text.startsWith('"') ? text.slice(1, -1) : text;
  const [first, sender = '', kind, ...fields] = bare.split(' ', 7);
  const isKnown = first === format && (kind === 'ping' || kind === 'pong' || kind === 'piece');
  return isKnown ? { sender, kind, fields } : null;
}

/** The fields of each piece of a frame. */
export function* piecesOf(frame: unknown): Generator<readonly string[]> {
  const bytes = pack(frame);
  const count = Math.ceil(bytes.length / pieceBytes);
  const checksum = crc32(bytes);
  for (let index = 0; index < count; index += 1) {
    const piece = bytes.subarray(index * pieceBytes, (index + 1) * pieceBytes);
    const base64 = btoa(Reflect.apply(String.fromCharCode, null, piece) as string);
    yield [String(index), String(count), String(checksum), base64];
  }
}

/** Joins pieces to frames. The pieces of different senders may alternate. */
export class PieceReader {
  private readonly incomplete = new Map<string, Uint8Array[]>();
  private held = 0;

  /** Returns the frame, or undefined before its last piece. Throws if it was changed. */
  read({ sender, fields: [index, count, checksum, base64 = ''] }: FrameText): unknown {
    const before = this.take(sender);
    const pieces = index === '0' ? [] : before;
    const isLast = Number(index) + 1 === Number(count);
    if (Number(index) !== pieces.length) {
      if (isLast) throw new DecodeError('a piece is missing');
      return undefined;
    }
    pieces.push(bytesOf(base64));
    if (!isLast) return this.keep(sender, pieces);
    const bytes = joinBytes(pieces);
    if (crc32(bytes) !== Number(checksum)) throw new DecodeError('a wrong checksum');
    return unpack(bytes, frameLimits);
  }

  private keep(sender: string, pieces: Uint8Array[]): void {
    this.incomplete.set(sender, pieces);
    this.held += pieces.length;
    for (const oldest of this.incomplete.keys()) {
      if (this.held <= maxPieces) return;
      this.take(oldest);
    }
  }

  private take(sender: string): Uint8Array[] {
    const pieces = this.incomplete.get(sender) ?? [];
    this.incomplete.delete(sender);
    this.held -= pieces.length;
    return pieces;
  }
}

function bytesOf(base64: string): Uint8Array {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}
